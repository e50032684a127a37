import type { SeededRandom } from '../../../common/seeded-random.js';

/** Traffic on a link, which waits while the link is cut. */
export interface LinkWaiter {
  /** Called when the link is restored. */
  onLinkRestored(): void;
}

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
  #cuts = 0;

  constructor(random: SeededRandom, delays: Delays) {
    this.#random = random;
    this.#delays = delays;
  }

  get isCut(): boolean {
    return this.#cuts > 0;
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
    if (this.#cuts > 0) return;
    const waiting = [...this.#waiting];
    this.#waiting.clear();
    for (const waiter of waiting) waiter.onLinkRestored();
  }

  /** Calls the waiter's `onLinkRestored` once the link is restored. */
  wait(waiter: LinkWaiter): void {
    this.#waiting.add(waiter);
  }
}
