/** Keeps blocks that cannot be read from holding up the others: each attempt takes many seconds. */
import type { Clock } from 'kontiki';
import { blockKeyOf } from '../../om/site/copied.js';
import type { StoredBlock } from '../../om/state/tables.js';

const MAX_REMEMBERED = 50_000;
const MAX_PAUSE_MS = 3_600_000;
/** After this many failures in a row, the other blocks of a container wait too. */
const FAILURES_OF_CONTAINER = 16;

interface Pause {
  readonly untilMs: number;
  readonly count: number;
}

export class Unreadable {
  readonly #clock: Clock;
  readonly #blocks = new Map<string, Pause>();
  readonly #containers = new Map<number, Pause>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  isDue(block: StoredBlock): boolean {
    if (this.#blocks.size === 0) return true;
    const nowMs = this.#clock.nowMs();
    const container = this.#containers.get(block[0]);
    if (container && container.count >= FAILURES_OF_CONTAINER) {
      if (nowMs < container.untilMs) return false;
      this.#containers.delete(block[0]);
    }
    return nowMs >= (this.#blocks.get(blockKeyOf(block))?.untilMs ?? nowMs);
  }

  /** The pause is a multiple of the time that the attempt has cost, and doubles with each. */
  failed(block: StoredBlock, costMs: number): void {
    const nowMs = this.#clock.nowMs();
    if (this.#blocks.size >= MAX_REMEMBERED) this.clear();
    const count = (this.#blocks.get(blockKeyOf(block))?.count ?? 0) + 1;
    const untilMs = nowMs + Math.min(MAX_PAUSE_MS, costMs * 2 ** (count + 1));
    this.#blocks.set(blockKeyOf(block), { count, untilMs });
    const inRow = (this.#containers.get(block[0])?.count ?? 0) + 1;
    this.#containers.set(block[0], { count: inRow, untilMs: nowMs + 4 * costMs });
  }

  succeeded(block: StoredBlock): void {
    if (this.#containers.size > 0) this.#containers.delete(block[0]);
  }

  clear(): void {
    this.#blocks.clear();
    this.#containers.clear();
  }
}
