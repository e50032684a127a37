/**
 * Compacts the deleted rows that scans keep skipping (spec: O-135). LevelDB skips them one by one,
 * also beyond the end of a range, and may leave them for as long as nothing is written there.
 *
 * A scan is also slow on a cold drive or a busy machine. So its time only leads to a look at how
 * many bytes of tables it has crossed for the rows that it returned.
 */
import type { Semaphore } from 'kontiki/internal';
import { EVERYTHING, withSnapshot } from '../pages.js';
import type { StoredPage, StoredRange } from '../types.js';
import type { NativeRows } from './native-rows.js';

const SLOW_MS = 2;
/** Slow scans take this long together before each look. */
const LOOK_AFTER_MS = 50;
const MIN_DEAD_BYTES = 128 * 1024;
/** A row may have a version on each level. */
const VERSIONS = 4;
/** The pause after a compaction is so many times its duration. */
const PAUSE_RATIO = 10;
const FIRST_BACKOFF_MS = 1000;
const LONGEST_BACKOFF_MS = 600_000;

export class Tombstones {
  /** Nobody waits for a compaction, so the next write reports this. */
  failure: unknown;
  readonly #databases: readonly [rows: NativeRows, witness: NativeRows];
  readonly #betweenBatches: Semaphore;
  #running: Promise<void> | undefined;
  #slowMs = 0;
  #pauseUntilMs = 0;
  #backoffMs = 0;
  #isClosed = false;

  constructor(databases: readonly [NativeRows, NativeRows], betweenBatches: Semaphore) {
    this.#databases = databases;
    this.#betweenBatches = betweenBatches;
  }

  async watch(range: StoredRange, scan: Promise<StoredPage>): Promise<StoredPage> {
    const startMs = performance.now();
    const page = await scan;
    const tookMs = performance.now() - startMs;
    if (tookMs < SLOW_MS || range.isBulk || startMs < this.#pauseUntilMs) return page;
    this.#slowMs += tookMs;
    if (this.#slowMs < LOOK_AFTER_MS || this.#isClosed) return page;
    this.#slowMs = 0;
    this.#running ??= this.#look(range, page)
      .catch((error) => {
        this.failure = error;
      })
      .finally(() => {
        this.#running = undefined;
      });
    return page;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#running;
  }

  async #look({ from, end: given }: StoredRange, { rows, isLast }: StoredPage): Promise<void> {
    const [database] = this.#databases;
    const beyond = { ...EVERYTHING, from: given };
    const reached = isLast
      ? (await withSnapshot(database, (one) => one.scan(beyond, 1))).rows
      : rows;
    const end = reached.at(-1)?.[0] ?? EVERYTHING.end;
    const liveBytes = rows.reduce((sum, [key, record]) => sum + key.length + record.length, 0);
    const isDead = async (): Promise<boolean> =>
      (await database.bytesBetween(from, end)) > MIN_DEAD_BYTES + VERSIONS * liveBytes;
    if (!(await isDead())) return;
    const startMs = performance.now();
    for (const one of this.#databases) {
      if (this.#isClosed) return;
      // It ends the log. After a crash, the witness could not get its last batch from a table.
      const { done } = await this.#betweenBatches.run(() => one.beginCompaction(from, end));
      await done;
    }
    // A snapshot may still need those rows.
    const backoffMs = Math.min(LONGEST_BACKOFF_MS, 2 * this.#backoffMs || FIRST_BACKOFF_MS);
    this.#backoffMs = (await isDead()) ? backoffMs : 0;
    const nowMs = performance.now();
    this.#pauseUntilMs = nowMs + this.#backoffMs + PAUSE_RATIO * (nowMs - startMs);
  }
}
