import type { SeededRandom } from '../../../common/seeded-random.js';

/** What travels over a link, and waits when it is cut. */
export interface Traveller {
  /** The link is whole again. */
  goOn(): void;
}

/** How long messages take. */
export interface Delays {
  /** Least and most of what is usual. */
  readonly usualUs: readonly [number, number];
  /** Of 1,000 messages, those that get lost, and come when they are sent again. */
  readonly lostPerMille: number;
}

/** How much later a lost message comes at most: longer than a leader is waited for. */
const REPEATED_US = 300_000;

/**
 * The way from one machine to another. While it is cut, nothing is lost: TCP repeats what was not
 * acknowledged, so that all comes late, unless an end gives up before.
 */
export class Link {
  /** How much longer the way is now, each of them by so much. */
  readonly slowUs = new Set<{ readonly us: number }>();
  readonly #delays: Delays;
  readonly #random: SeededRandom;
  readonly #waiting = new Set<Traveller>();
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

  /** Cuts may overlap: each is to be mended. */
  cut(): void {
    this.#cuts++;
  }

  mend(): void {
    this.#cuts--;
    if (this.#cuts > 0) return;
    const waiting = [...this.#waiting];
    this.#waiting.clear();
    for (const traveller of waiting) traveller.goOn();
  }

  /** Calls `goOn` once the link is whole. */
  wait(traveller: Traveller): void {
    this.#waiting.add(traveller);
  }
}
