import type { Runtime } from 'kontiki';
import { isStoreError } from '../../model/errors.js';
import type { Connections } from './connections.js';
import { PADDING, PING } from './control-protocol.js';

const PING_TIMEOUT_MS = 4000;
const PING_PAUSE_MS = 250;
const MAX_MEMBERS = 64;

export const isUnreachable = (error: unknown): boolean =>
  isStoreError(error) && error.details['isUnreachable'] === true;

/**
 * The members that a client has failed to reach. No call waits to find out whether one is back:
 * each question about a member sends it a ping in the background, and a reply removes it.
 */
export class UnreachableMembers {
  readonly #connections: Pick<Connections, 'send'>;
  readonly #clock: Runtime['clock'];
  /** When each may get its next ping. */
  readonly #nextPingMs = new Map<string, number>();

  constructor(connections: Pick<Connections, 'send'>, clock: Runtime['clock']) {
    this.#connections = connections;
    this.#clock = clock;
  }

  add(address: string): void {
    if (!this.#nextPingMs.has(address)) this.#nextPingMs.set(address, this.#clock.nowMs());
    const [oldest = address] = this.#nextPingMs.keys();
    if (this.#nextPingMs.size > MAX_MEMBERS) this.#nextPingMs.delete(oldest);
  }

  delete(address: string): void {
    this.#nextPingMs.delete(address);
  }

  has(address: string): boolean {
    const nextPingMs = this.#nextPingMs.get(address);
    if (nextPingMs === undefined) return false;
    if (this.#clock.nowMs() >= nextPingMs) void this.#ping(address);
    return true;
  }

  /** The ping is large, because a link may lose only large packets. */
  async #ping(address: string): Promise<void> {
    this.#nextPingMs.set(address, Number.POSITIVE_INFINITY);
    const request = { ...PING, args: PADDING };
    // Release 0.4.0 refuses the method, which is a reply too.
    const isBack = await this.#connections.send(address, request, PING_TIMEOUT_MS).then(
      () => true,
      (error) => !isUnreachable(error),
    );
    if (isBack) this.#nextPingMs.delete(address);
    else if (this.#nextPingMs.has(address)) {
      this.#nextPingMs.set(address, this.#clock.nowMs() + PING_PAUSE_MS);
    }
  }
}
