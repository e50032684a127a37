/** The leader's decisions on how to try a command out, and on what its trial has shown. */
import type { WriteLimits } from './write-meter.js';

const [KIB, MIB, GIB] = [2 ** 10, 2 ** 20, 2 ** 30];
/** A changed row may cost a page of its table and one of an index, in two files each. */
const ROW_BYTES = 16 * KIB;
/** No drive fills temporary files faster. */
const BYTES_PER_MS = 2 * MIB;
const QUICK_MS = 50;
/** After its trials have taken `SPENT_MS`, a command may do without for `UNTRIED_MS`. */
const SPENT_MS = 100;
const UNTRIED_MS = 10_000;
/** An open-ended command is tried beside others only while it is called this often. */
const FREQUENT_MS = 1000;
/** A trial that may have cost the leadership is remembered for this many times its length. */
const SLOW_FACTOR = 20;
/** A deletion adds to a search index, and so may one of its triggers. */
export const DELETION_BYTES = 256 * KIB;

/** With less room, a command must delete something, since its log entry takes space too. */
const LAST_BYTES = 4 * MIB;

export interface Sizes {
  /** What the fullest disk can spare. */
  readonly roomBytes: number;
  readonly databaseBytes: number;
}

/**
 * - `untried`: the command is logged at once, and only the limit in its entry holds it back.
 * - `quick`: it is tried while others are in flight, and the trial ends early if it is large.
 * - `alone`: other commands wait, and the members expect the leader to be blocked.
 */
export type TrialKind = 'untried' | 'quick' | 'alone';

const within = (least: number, value: number, most: number): number =>
  Math.max(least, Math.min(most, value));

/** What a quick trial may write and take. So little fits without a measurement. */
export function quickLimitsOf(roomBytes: number): { bytes: number; rows: number; ms: number } {
  return {
    bytes: within(16 * KIB, roomBytes / 32, 16 * MIB),
    rows: within(16, roomBytes / 2 / ROW_BYTES, 20_000),
    ms: within(2, roomBytes / BYTES_PER_MS, QUICK_MS),
  };
}

/**
 * The limit for an entry that was not tried alone. Changing every page takes twice the database.
 * A new value is stored in a table and its indexes, each in the write-ahead log and in the file.
 */
export function entryLimitOf({ roomBytes, databaseBytes }: Sizes): number {
  return Math.max((roomBytes - 2 * databaseBytes) / 8, 2 * quickLimitsOf(roomBytes).bytes);
}

/** What the leader has seen of the command of one name. */
export class CommandRecord {
  #isOpenEnded = false;
  #wasQuick = false;
  #triedAtMs = 0;
  #aloneUntilMs = Number.NEGATIVE_INFINITY;
  #untriedUntilMs = Number.NEGATIVE_INFINITY;
  #spentMs = 0;

  kindAt(nowMs: number, { roomBytes, databaseBytes }: Sizes): TrialKind {
    const isAmple = roomBytes >= GIB + 3 * databaseBytes;
    if (isAmple && !this.#isOpenEnded && nowMs < this.#untriedUntilMs) return 'untried';
    return this.#wasQuick && nowMs >= this.#aloneUntilMs ? 'quick' : 'alone';
  }

  quickLimitsAt(nowMs: number, roomBytes: number): WriteLimits {
    const allowsOpenEnded = this.#isOpenEnded && nowMs - this.#triedAtMs < FREQUENT_MS;
    const { bytes, rows } = quickLimitsOf(roomBytes);
    return { bytes, rows, allowsOpenEnded };
  }

  /** A trial has ended at `nowMs`. */
  tried(nowMs: number, tookMs: number, wasQuick: boolean): void {
    this.#wasQuick = wasQuick;
    this.#triedAtMs = nowMs;
    this.#spentMs = wasQuick ? this.#spentMs + tookMs : 0;
    if (this.#spentMs < SPENT_MS) return;
    this.#spentMs = 0;
    this.#untriedUntilMs = nowMs + UNTRIED_MS;
  }

  /** A trial that was not announced has taken so long that it may have caused an election. */
  sawBlocking(nowMs: number, tookMs: number): void {
    this.#aloneUntilMs = nowMs + SLOW_FACTOR * tookMs;
  }

  /** The command has run a statement whose writes cannot be counted before they are on the disk. */
  sawOpenEnded(): void {
    this.#isOpenEnded = true;
  }

  /** An entry has exceeded its limit, which is an estimate. The next call is measured. */
  sawExcess(): void {
    this.#wasQuick = false;
    this.#untriedUntilMs = Number.NEGATIVE_INFINITY;
  }
}

/** What a command has done in its trial. */
export interface Usage {
  readonly grownBytes: number;
  readonly hasInserted: boolean;
  readonly hasDeleted: boolean;
  readonly hasThrown: boolean;
}

/** A small row often fits into the last page, so an insertion counts as growth by itself. */
export function isGrowth(usage: Usage, roomBytes: number): boolean {
  const { grownBytes, hasInserted, hasDeleted, hasThrown } = usage;
  if (roomBytes < LAST_BYTES && (hasThrown || !hasDeleted)) return true;
  if (hasThrown) return false;
  if (!hasDeleted) return hasInserted || grownBytes > 0;
  return grownBytes > (hasInserted ? 0 : DELETION_BYTES);
}
