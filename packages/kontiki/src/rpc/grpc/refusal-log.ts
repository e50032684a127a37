import type { Socket } from 'node:net';
import type { Logger } from '../../common/logger.js';
import type { Clock } from '../../common/runtime.js';
import { SparseWarnings } from '../../common/sparse-warnings.js';
import { formatAddress } from '../listen-error.js';

export const UNKNOWN_ADDRESS = 'unknown';

/** The peer's host and port. A closed socket no longer reports them. */
export function addressOf(socket: Pick<Partial<Socket>, 'remoteAddress' | 'remotePort'>): string {
  const { remoteAddress, remotePort } = socket;
  if (remoteAddress === undefined || remotePort === undefined) return UNKNOWN_ADDRESS;
  return formatAddress(remoteAddress, remotePort);
}

/**
 * The TCP socket below a TLS socket. Node does not document it, so callers must tolerate undefined.
 */
export function tcpSocketOf(socket: Socket): Socket | undefined {
  return (socket as { readonly _parent?: Socket | null })._parent ?? undefined;
}

/**
 * Whether a TLS handshake has failed because the peer left without sending a byte. That is how
 * health checks and load balancers test a port, and nothing was refused.
 */
export function isPortProbe(error: Error, socket: Socket): boolean {
  return (error as { code?: string }).code === 'ECONNRESET' && tcpSocketOf(socket)?.bytesRead === 0;
}

/** Logs why connections or calls were refused, rate-limited per host and reason. */
export class RefusalLog {
  readonly #warnings: SparseWarnings;

  constructor(logger: Logger, clock: Clock) {
    this.#warnings = new SparseWarnings(logger, clock);
  }

  warn(address: string, reason: string, what = 'connection'): void {
    const key = `${address.replace(/:\d+$/, '')} ${reason}`;
    this.#warnings.warn(`${what} from ${address} refused: ${reason}`, key);
  }
}
