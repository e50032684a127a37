import { createServer } from 'node:net';
import { ListenError } from '../listen-error.js';
import { canHandOver } from './hand-over.js';

/**
 * How connections reach the threads of a server:
 * - `oneThread`: one thread listens and serves them all.
 * - `sharedSocket`: all threads listen on one socket, and the first to wake gets the connection.
 * - `sharedPort`: each thread has its own socket, and the system distributes them randomly.
 * - `handOver`: an `Acceptor` distributes them evenly.
 */
export type Accepting = 'oneThread' | 'sharedSocket' | 'sharedPort' | 'handOver';

/** The best mode for several threads that this Node version supports. */
export function bestAccepting(): Accepting {
  if (canHandOver()) return 'handOver';
  if (canSharePorts()) return 'sharedPort';
  return canShareSockets() ? 'sharedSocket' : 'oneThread';
}

/** Whether a listening socket can be copied while in use. Only Linux is relied on. */
export function canShareSockets(): boolean {
  return process.platform === 'linux';
}

/** A listening socket on which nothing accepts. `Server.listen` takes it as `{ _handle }`. */
export interface SocketHandle {
  readonly fd: number;
  close(): void;
}

/**
 * See `copyListeningSocket`, which is loaded only now, because child processes are slow to load.
 */
export async function copySocketHandle(
  descriptor: number,
  port: number,
  backlog: number,
): Promise<SocketHandle> {
  const { copyIdleSocket } = await import('./worker/socket-copy.js');
  return await copyIdleSocket(descriptor, port, backlog);
}

/** Systems where several sockets of one port share its connections. */
const PLATFORMS: readonly string[] = ['linux', 'freebsd', 'sunos', 'aix'];

/** Whether threads can listen on one port, each with a socket of its own (`reusePort`). */
export function canSharePorts(): boolean {
  return PLATFORMS.includes(process.platform);
}

/**
 * Sockets that share a port do not notice that another process uses it too, so this probes with a
 * socket that does not share. Rejects with ListenError.
 */
export async function assertPortIsFree(host: string | undefined, port: number): Promise<void> {
  const probe = createServer();
  await new Promise<void>((resolve, reject) => {
    probe.once('error', (error) => reject(new ListenError(host, port, error)));
    probe.listen({ port, ...(host === undefined ? {} : { host }) }, resolve);
  });
  await new Promise((resolve) => probe.close(resolve));
}
