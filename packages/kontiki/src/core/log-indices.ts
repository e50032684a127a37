import { assert } from '../common/errors.js';
import type { LogView } from './log-view.js';

type Log = Pick<LogView, 'lastIndex' | 'snapshotIndex'>;

/**
 * The commit index, and the flush index up to which the log is durable. Neither passes the end of
 * the log. The commit index never decreases; the flush index does only when entries are removed.
 */
export class LogIndices {
  readonly #log: Log;
  #commitIndex: number;
  #flushIndex: number;

  /** At start the whole log is durable, and whatever the snapshot covers is committed. */
  constructor(log: Log, storedCommitIndex: number) {
    this.#log = log;
    this.#flushIndex = log.lastIndex;
    this.#commitIndex = Math.min(Math.max(storedCommitIndex, log.snapshotIndex), log.lastIndex);
  }

  get commitIndex(): number {
    return this.#commitIndex;
  }

  get flushIndex(): number {
    return this.#flushIndex;
  }

  commitUpTo(index: number): void {
    assert(index > this.#commitIndex, 'the commit index must increase');
    assert(index <= this.#log.lastIndex, 'the commit index must not pass the end of the log');
    this.#commitIndex = index;
  }

  flushedUpTo(index: number): void {
    assert(index > this.#flushIndex, 'the flush index must increase');
    assert(index <= this.#log.lastIndex, 'the flush index must not pass the end of the log');
    this.#flushIndex = index;
  }

  /** The entries from `index` on were removed. */
  truncatedFrom(index: number): void {
    assert(index > this.#commitIndex, `truncation from ${index} removes a committed entry`);
    this.#flushIndex = Math.min(this.#flushIndex, index - 1);
  }

  /** A snapshot covers the log up to `index`. `logRestarted`: the log is now empty. */
  coveredBySnapshot(index: number, logRestarted: boolean): void {
    assert(index <= this.#log.snapshotIndex, `the log knows no snapshot at ${index}`);
    if (logRestarted) this.#flushIndex = index;
    this.#commitIndex = Math.max(this.#commitIndex, index);
  }
}
