import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { Server } from 'node:net';
import { ConnectionError } from '../../grpc/errors.js';

/**
 * The child process is killed after this many milliseconds. The `timeout` option is not used,
 * because its timer would keep the thread alive if no process could be started.
 */
const LIMIT_MS = 30_000;

/**
 * Gives this thread its own descriptor for a socket that another thread listens on. A shared
 * descriptor would be closed twice, and by the second time its number may belong to a log file.
 * Node has no `dup`, but a descriptor received from another process is a copy, so the socket makes
 * a round trip through a child process that lives for about 50 ms.
 *
 * `take` gets the copy before it has accepted anything. Resolves when the process has exited.
 * Rejects with the system's error if no process can be started, and with ConnectionError if
 * `descriptor` is not listening on `port`, for example after its thread has died.
 */
export async function copyListeningSocket(
  descriptor: number,
  port: number,
  take: (copy: Server) => Promise<void>,
): Promise<void> {
  const child = forkWith(descriptor, [`${port}`]);
  const taken: Promise<void>[] = [];
  child.once('message', (_message, copy) => {
    if (!(copy instanceof Server)) return;
    const taking = take(copy);
    taking.catch(() => copy.close()); // the error is rethrown below
    taken.push(taking);
  });
  await once(child, 'close');
  if (taken.length === 0) throw new ConnectionError(`the socket of port ${port} was not copied`);
  await Promise.all(taken);
}

/** The same for a copy that accepts nothing yet. The socket gets this backlog. */
export async function copyIdleSocket(
  descriptor: number,
  port: number,
  backlog: number,
): Promise<{ readonly fd: number; close(): void }> {
  const child = forkWith(descriptor, [`${port}`, `${backlog}`]);
  let copy: unknown;
  child.once('message', (_message, handle) => {
    copy = handle;
  });
  await once(child, 'close');
  if (!copy) throw new ConnectionError(`the socket of port ${port} was not copied`);
  return copy as { readonly fd: number; close(): void };
}

function forkWith(descriptor: number, args: readonly string[]): ChildProcess {
  const { NODE_OPTIONS: _ofThisProgram, ...env } = process.env;
  return fork(new URL('./socket-copy-process.js', import.meta.url), args, {
    ...{ env, execArgv: [], signal: AbortSignal.timeout(LIMIT_MS), killSignal: 'SIGKILL' },
    stdio: ['ignore', 'ignore', 'ignore', descriptor, 'ipc'],
  });
}
