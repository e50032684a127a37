import { loopSize } from '../../common/loop-size.js';
import type { RowChange } from './rows.js';

/** One log entry holds the changes of this many calls, or about this many rows. */
const MAX_CALLS = loopSize(32, 2);
const MAX_CHANGES = loopSize(5000, 4);

interface Batch {
  readonly changes: (readonly RowChange[])[];
  size: number;
  done: Promise<void>;
}

/** Logs the leader's changes in order. Calls that arrive during one write share the next. */
export class Journal {
  readonly #write: (changes: readonly RowChange[]) => Promise<void>;
  #last: Promise<void> = Promise.resolve();
  #waiting: Batch | undefined;

  constructor(write: (changes: readonly RowChange[]) => Promise<void>) {
    this.#write = write;
  }

  /**
   * Resolves when these changes and all earlier ones are committed. They stay in one entry. After a
   * failure nothing more is written, and every call rejects.
   */
  commit(changes: readonly RowChange[]): Promise<void> {
    if (changes.length === 0) return this.#last;
    let batch = this.#waiting;
    if (batch === undefined || batch.changes.length >= MAX_CALLS || batch.size >= MAX_CHANGES) {
      batch = this.#nextBatch();
    }
    batch.changes.push(changes);
    batch.size += changes.length;
    return batch.done;
  }

  #nextBatch(): Batch {
    const batch: Batch = {
      changes: [],
      size: 0,
      done: this.#last.then(() => {
        if (this.#waiting === batch) this.#waiting = undefined;
        return this.#write(batch.changes.flat());
      }),
    };
    this.#waiting = batch;
    this.#last = batch.done;
    return batch;
  }
}
