/** What a node, its launcher and its hosts share as processes of this machine. */
import { type ChildProcess, type StdioOptions, spawn } from 'node:child_process';
import type { Socket } from 'node:net';
import { fileURLToPath } from 'node:url';

/** Reads of the rows and of their witness leave some for the writes. */
const FILE_THREADS = 12;
const FLAGS = [
  '--v8-pool-size=1',
  '--max-semi-space-size=2',
  '--heap-growing-percent=50',
  '--expose-gc',
];
const MAX_REASON_LENGTH = 300;

export const CHANNEL_FD = 3;

export interface ProcessEvents {
  onSocket(socket: Socket): void;
  /** It has ended, or has not started. */
  onExit(reason: string): void;
}

/** It gets none of the node's streams, which it would keep open for as long as its drive hangs. */
export function spawnProgram(
  name: string,
  channel: 'overlapped' | 'ipc',
  onExit: ProcessEvents['onExit'],
): ChildProcess {
  // A debugger's port and preloaded modules are meant for the node, except the loader of Yarn.
  const { NODE_OPTIONS, NODE_EXTRA_CA_CERTS: _, ...inherited } = process.env;
  const env = {
    ...inherited,
    ...('pnp' in process.versions && { NODE_OPTIONS }),
    UV_THREADPOOL_SIZE: `${channel === 'ipc' ? 1 : FILE_THREADS}`,
    // Otherwise glibc keeps what LevelDB has freed, in an arena for each thread.
    MALLOC_ARENA_MAX: '2',
    // It would also raise this limit, and then keep the buffers of large pages and tables.
    MALLOC_MMAP_THRESHOLD_: '262144',
    ELECTRON_RUN_AS_NODE: '1',
  };
  const stdio: StdioOptions = ['ignore', 'ignore', 'pipe', channel];
  const program = fileURLToPath(new URL(name, import.meta.url));
  const child = spawn(process.execPath, [...FLAGS, program], { env, stdio, windowsHide: true });
  let said: string | undefined;
  child.stderr?.setEncoding('utf8').on('data', (text: string) => {
    said ??= /^\w*Error\b.*|^FATAL.*|Assertion.*/m.exec(text)?.[0].slice(0, MAX_REASON_LENGTH);
  });
  child.on('error', ({ message }) => {
    if (child.pid === undefined) onExit(message);
    else said ??= message;
  });
  // Its last words arrive in the same turn.
  child.on('exit', (code, signal) =>
    setImmediate(() => onExit(said ?? signal ?? `status ${code}`)),
  );
  return child;
}

/** Returns what kills it. */
export function spawnHost({ onSocket, onExit }: ProcessEvents): () => void {
  const child = spawnProgram('host-main.js', 'overlapped', onExit);
  child.on('spawn', () => onSocket(child.stdio[CHANNEL_FD] as Socket));
  return () => void (child.pid !== undefined && child.kill('SIGKILL'));
}

/** A terminal and a service manager signal all processes, and the node needs these as it stops. */
export function ignoreSignals(): void {
  for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(name, () => undefined);
}

/** JSON has no line break. What a killed process has sent of its last message is left out. */
export function readLines(socket: Socket, onLine: (text: string) => void): void {
  let begun = '';
  socket.setEncoding('utf8').on('data', (text: string) => {
    const lines = text.split('\n');
    lines[0] = begun + lines[0];
    begun = lines.pop() as string;
    for (const line of lines) onLine(line);
  });
}
