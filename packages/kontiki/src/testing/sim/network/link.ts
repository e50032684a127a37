import type { SeededRandom } from '../../../common/seeded-random.js';

/** Traffic on a link, which waits while the link is cut. */
export interface LinkWaiter {
  /** Called when the link is restored. */
  onLinkRestored(): void;
}

/** A TCP connection, which all streams of a channel share. */
export class Connection {
  /** The server's. */
  readonly port: number;
  readonly openedUs: number;
  /** The channel's next stream takes a new connection. */
  isLost = false;
  /** A stream has reached the server on it. */
  isEstablished = false;

  constructor(address: string, openedUs: number) {
    this.port = Number(address.slice(address.lastIndexOf(':') + 1));
    this.openedUs = openedUs;
  }
}

/** What crosses a link at once. An attempt to connect has no bytes. */
export interface Traffic {
  readonly connection: Connection;
  /** Whether the traffic goes to the server. */
  readonly isRequest: boolean;
  readonly bytes: number;
}

/** True for traffic that is lost, as by a firewall or a wrong MTU. */
export type Filter = (traffic: Traffic) => boolean;

/** Message latencies. */
export interface Delays {
  /** The range of normal latencies. */
  readonly usualUs: readonly [number, number];
  /** The number of messages per 1,000 that are lost and then retransmitted. */
  readonly lostPerMille: number;
}

/** The maximum retransmission delay, which exceeds the election timeout. */
const REPEATED_US = 300_000;

/**
 * The one-way link between two machines. A cut loses nothing: TCP retransmits unacknowledged data,
 * so everything arrives late unless one end gives up first.
 */
export class Link {
  /** The active extra delays, which add up. */
  readonly slowUs = new Set<{ readonly us: number }>();
  /** What each stream can carry. */
  bytesPerSecond = Number.POSITIVE_INFINITY;
  readonly #delays: Delays;
  readonly #random: SeededRandom;
  readonly #waiting = new Set<LinkWaiter>();
  /** Each with the connections of which it has dropped something. */
  readonly #filters = new Map<Filter, WeakSet<Connection>>();
  #cuts = 0;

  constructor(random: SeededRandom, delays: Delays) {
    this.#random = random;
    this.#delays = delays;
  }

  get isCut(): boolean {
    return this.#cuts > 0;
  }

  /** TCP delivers in order, so what a filter drops holds up all that follows on its connection. */
  holds(traffic: Traffic): boolean {
    for (const [drops, jammed] of this.#filters) {
      if (drops(traffic)) jammed.add(traffic.connection);
      if (jammed.has(traffic.connection)) return true;
    }
    return this.isCut;
  }

  /** Returns the filter's remover. */
  filter(drops: Filter): () => void {
    this.#filters.set(drops, new WeakSet());
    return () => {
      this.#filters.delete(drops);
      this.#wake();
    };
  }

  sendUs(bytes: number): number {
    return Math.floor((1e6 * bytes) / this.bytesPerSecond);
  }

  drawDelayUs(): number {
    const { usualUs, lostPerMille } = this.#delays;
    const [min, max] = usualUs;
    let us = min + this.#random.below(max - min + 1);
    if (lostPerMille > 0 && this.#random.below(1000) < lostPerMille) {
      us += this.#random.below(REPEATED_US);
    }
    for (const slow of this.slowUs) us += slow.us;
    return us;
  }

  /** Cuts may overlap; the link is restored when all of them have ended. */
  cut(): void {
    this.#cuts++;
  }

  restore(): void {
    this.#cuts--;
    this.#wake();
  }

  /** Calls the waiter's `onLinkRestored` once the link is restored, or a filter is removed. */
  wait(waiter: LinkWaiter): void {
    this.#waiting.add(waiter);
  }

  #wake(): void {
    if (this.isCut) return;
    const waiting = [...this.#waiting];
    this.#waiting.clear();
    for (const waiter of waiting) waiter.onLinkRestored();
  }
}
