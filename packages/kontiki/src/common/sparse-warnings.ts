import type { Logger } from './logger.js';
import type { Clock } from './runtime.js';

/** Minimum interval between two identical warnings. */
const INTERVAL_MS = 10_000;
const KEPT_MAX = 1_000;

/**
 * Rate-limits warnings that a remote party can trigger at will: repeats are logged at debug level.
 */
export class SparseWarnings {
  readonly #logger: Logger;
  readonly #clock: Clock;
  readonly #warnedAtMs = new Map<string, number>();

  constructor(logger: Logger, clock: Clock) {
    this.#logger = logger;
    this.#clock = clock;
  }

  /** Warnings with the same `key` count as repeats; it defaults to the text. */
  warn(text: string, key = text): void {
    const nowMs = this.#clock.nowMs();
    const warnedAtMs = this.#warnedAtMs.get(key);
    const isRepeated = warnedAtMs !== undefined && nowMs - warnedAtMs < INTERVAL_MS;
    if (!isRepeated) {
      if (this.#warnedAtMs.size >= KEPT_MAX) this.#warnedAtMs.clear();
      this.#warnedAtMs.set(key, nowMs);
    }
    this.#logger.log(isRepeated ? 'debug' : 'warn', text);
  }
}
