/**
 * Ends the process of a node that a hung drive has caught in a way that no deadline can undo, so
 * that its supervisor starts it again from the drives that answer.
 *
 * In a copy that has no host, LevelDB creates its logs under a lock that the main thread takes too.
 * And Node does not exit while one of its file threads is stuck.
 */
import { Worker } from 'node:worker_threads';
import type { Logger } from 'kontiki';
import { isAnyThreadStuck } from 'kontiki/internal';
import { isAnyDriveHung } from '../../drive/drive.js';
import { messageOf } from '../../model/errors.js';

const BEAT_MS = 1000;
/** Beats are counted, and not seconds, so that a pause of the whole process does no harm. */
const MISSED_BEATS = 30;

const STUCK =
  `error: the node has been stuck for ${MISSED_BEATS} s, probably on a drive that hangs. ` +
  'It ends, so that it can be started again\n';

const WATCHER = `
const { workerData: beats } = require('node:worker_threads');
const { writeSync } = require('node:fs');
for (let missed = 0, last = -1; missed < ${MISSED_BEATS}; ) {
  Atomics.wait(beats, 1, 0, ${BEAT_MS});
  const count = Atomics.load(beats, 0);
  missed = count === last ? missed + 1 : 0;
  last = count;
}
try {
  writeSync(2, ${JSON.stringify(STUCK)});
} finally {
  process.kill(process.pid, 'SIGKILL');
}`;

/** For a node that has a second copy of its metadata to start from. */
export function watchMainThread(logger: Logger): void {
  // A debugger stops the main thread on purpose.
  if (process.execArgv.some((flag) => flag.startsWith('--inspect'))) return;
  const beats = new Int32Array(new SharedArrayBuffer(8));
  setInterval(() => Atomics.add(beats, 0, 1), BEAT_MS).unref();
  new Worker(WATCHER, { eval: true, workerData: beats, execArgv: [], env: {} })
    .on('error', (error) => {
      const what = `the node will not end if its main thread is stuck: ${messageOf(error)}`;
      logger.log('warn', `${what}. Restart it when that is corrected`);
    })
    .unref();
}

/** Call it when the node is closed. A service manager takes an end by SIGTERM for a clean one. */
export function endIfHung(): void {
  if (!isAnyDriveHung() && !isAnyThreadStuck()) return;
  process.removeAllListeners('SIGTERM');
  process.kill(process.pid, process.exitCode ? 'SIGKILL' : 'SIGTERM');
}
