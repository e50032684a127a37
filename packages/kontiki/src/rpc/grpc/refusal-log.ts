import type { Socket } from 'node:net';
import type { Logger } from '../../common/logger.js';
import type { Clock } from '../../common/runtime.js';
import { SparseWarnings } from '../../common/sparse-warnings.js';
import { formatAddress } from '../listen-error.js';

export const UNKNOWN_ADDRESS = 'unknown';

/** Host and port of the peer. A socket that is closed no longer tells them. */
export function addressOf(socket: Pick<Partial<Socket>, 'remoteAddress' | 'remotePort'>): string {
  const { remoteAddress, remotePort } = socket;
  if (remoteAddress === undefined || remotePort === undefined) return UNKNOWN_ADDRESS;
  return formatAddress(remoteAddress, remotePort);
}

/** Tells why connections were refused; seldom for the same host and reason. */
export class RefusalLog {
  readonly #warnings: SparseWarnings;

  constructor(logger: Logger, clock: Clock) {
    this.#warnings = new SparseWarnings(logger, clock);
  }

  warn(address: string, reason: string): void {
    const key = `${address.replace(/:\d+$/, '')} ${reason}`;
    this.#warnings.warn(`connection from ${address} refused: ${reason}`, key);
  }
}
