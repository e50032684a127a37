import { fork } from 'node:child_process';
import { once } from 'node:events';
import { Server } from 'node:net';
import { messageOf } from '../../../common/errors.js';
import { ConnectionError } from '../../grpc/errors.js';

/**
 * The child process is killed after this many milliseconds. The `timeout` option is not used,
 * because its timer would keep the thread alive if no process could be started.
 */
const LIMIT_MS = 10_000;

/**
 * Gives this thread its own descriptor for a socket that another thread listens on. A shared
 * descriptor would be closed twice, and by the second time its number may belong to a log file.
 * Node has no `dup`, but a descriptor received from another process is a copy, so the socket makes
 * a round trip through a child process that lives for about 50 ms.
 *
 * `take` gets the copy before it has accepted anything. Resolves when the process has exited.
 * Rejects with ConnectionError if no process can run, or if `descriptor` is not listening on
 * `port`, for example after its thread has died.
 */
export async function copyListeningSocket(
  descriptor: number,
  port: number,
  take: (copy: Server) => Promise<void>,
): Promise<void> {
  let taken: Promise<void> | undefined;
  await runChild(descriptor, [port], (copy) => {
    if (!(copy instanceof Server)) return;
    taken = take(copy);
    taken.catch(() => copy.close()); // the error is rethrown below
  });
  if (taken === undefined) throw notCopied(port);
  await taken;
}

/** The same for a copy that accepts nothing yet. The socket gets this backlog. */
export async function copyIdleSocket(
  descriptor: number,
  port: number,
  backlog: number,
): Promise<{ readonly fd: number; close(): void }> {
  let copy: unknown;
  await runChild(descriptor, [port, backlog], (handle) => {
    copy = handle;
  });
  if (!copy) throw notCopied(port);
  return copy as { readonly fd: number; close(): void };
}

function notCopied(port: number, cause?: unknown): ConnectionError {
  const reason = cause === undefined ? '' : ` (${messageOf(cause)})`;
  return new ConnectionError(
    `a child process could not copy the socket of port ${port}${reason}. Allow child ` +
      'processes, and check the limits on tasks and on open files',
  );
}

/**
 * Node hangs at its startup if a limit on tasks refuses one of V8's threads, and such a child would
 * keep the port after this process was killed. So the child needs as few threads as Node allows.
 * The child gets none of the variables for Node: with `NODE_EXTRA_CA_CERTS`, for example, three
 * quarters of its time would go to certificates.
 */
async function runChild(
  descriptor: number,
  args: readonly [port: number, backlog?: number],
  onCopy: (copy: unknown) => void,
): Promise<void> {
  const env = Object.entries(process.env).filter(([name]) => !name.startsWith('NODE_'));
  try {
    const child = fork(new URL('./socket-copy-process.js', import.meta.url), args.map(String), {
      env: { ...Object.fromEntries(env), UV_THREADPOOL_SIZE: '1' },
      execArgv: ['--v8-pool-size=1'],
      signal: AbortSignal.timeout(LIMIT_MS),
      killSignal: 'SIGKILL',
      stdio: ['ignore', 'ignore', 'ignore', descriptor, 'ipc'],
    });
    child.once('message', (_message, copy) => onCopy(copy));
    await once(child, 'close');
  } catch (error) {
    throw notCopied(args[0], error);
  }
}
