import { fork } from 'node:child_process';
import { once } from 'node:events';
import { Server } from 'node:net';
import { ConnectionError } from '../../grpc/errors.js';

/**
 * A process that has not ended by then is killed, milliseconds. Not by the option `timeout`: its
 * timer would keep the thread alive when no process could be started.
 */
const LIMIT_MS = 30_000;

/**
 * Gets this thread a descriptor of its own for a socket that another thread listens with. One
 * descriptor for both would be closed by each, and by the second time its number may be that of a
 * file of the log. Node has no `dup`, but what comes from another process is a copy: so the socket
 * makes a round trip through one, which lives for some 50 ms.
 *
 * `take` gets the copy before it has accepted anything. Resolves when the process is gone. Rejects
 * with the system's error when none can be started, and with ConnectionError when `descriptor` does
 * not listen on `port`, as after its thread has died.
 */
export async function copyListeningSocket(
  descriptor: number,
  port: number,
  take: (copy: Server) => Promise<void>,
): Promise<void> {
  const { NODE_OPTIONS: _ofThisProgram, ...env } = process.env;
  const child = fork(new URL('./socket-copy-process.js', import.meta.url), [`${port}`], {
    ...{ env, execArgv: [], signal: AbortSignal.timeout(LIMIT_MS), killSignal: 'SIGKILL' },
    stdio: ['ignore', 'ignore', 'ignore', descriptor, 'ipc'],
  });
  const taken: Promise<void>[] = [];
  child.once('message', (_message, copy) => {
    if (!(copy instanceof Server)) return;
    const taking = take(copy);
    taking.catch(() => copy.close()); // it is told below
    taken.push(taking);
  });
  await once(child, 'close');
  if (taken.length === 0) throw new ConnectionError(`the socket of port ${port} was not copied`);
  await Promise.all(taken);
}
