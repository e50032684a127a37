/** The entry point of a host. */
import { writeSync } from 'node:fs';
import { Socket } from 'node:net';
import { nodeRuntime } from 'kontiki';
import { installedRelease } from '../../common/release.js';
import { machineFileSystem } from '../../rpc/file-system.js';
import { levelEngine } from '../engine/level/level-engine.js';
import { collectGarbageWith } from '../engine/level/native-garbage.js';
import { Host } from './host.js';
import { CHANNEL_FD, ignoreSignals, readLines } from './spawn.js';

/** An exit would wait for the file threads. Every write that was answered is durable. */
function end(error?: unknown): void {
  try {
    if (error instanceof Error) writeSync(2, `${error.stack}\n`);
  } finally {
    process.kill(process.pid, 'SIGKILL');
  }
}

ignoreSignals();
collectGarbageWith(globalThis.gc);
process.title = 'kontiki-host';
process.on('uncaughtException', end);
const socket = new Socket({ fd: CHANNEL_FD }).on('end', end);
const host = new Host({
  runtime: nodeRuntime(),
  fileSystem: machineFileSystem(),
  engine: levelEngine,
  release: installedRelease(),
  post: (text) => socket.write(`${text}\n`),
  onFailure: end,
});
readLines(socket, (text) => host.receive(text));
