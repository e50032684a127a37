import { mix } from '#src/common/seeded-random.js';
import { InvalidRecordError } from './errors.js';
import { decodeState, encodeState } from './machine-state.js';
import { decodeRecord, encodeReply } from './records.js';
import { SequenceSet } from './sequence-set.js';

/** The applied writes of one writer. */
export interface AppliedWrites {
  readonly applied: SequenceSet;
  /** The number of writes that were applied again. */
  duplicates: number;
  /** The number of writes that were applied after a later one. */
  disorders: number;
}

/**
 * The part of a state machine that records which records were applied, how often and in what order.
 */
export class Ledger {
  readonly #writers = new Map<number, AppliedWrites>();
  #writes = 0;
  /** Depends on every write and its position. */
  #digest = 0;

  /** The inverse of `encode`. */
  static decode(bytes: Uint8Array): Ledger {
    const { writes, digest, writers } = decodeState(bytes);
    const ledger = new Ledger();
    ledger.#writes = writes;
    ledger.#digest = Number.parseInt(digest, 16);
    for (const [writer, state] of writers) ledger.#writers.set(writer, { ...state });
    return ledger;
  }

  /** Returns the reply. Throws InvalidRecordError for a record that is corrupt. */
  apply(message: Uint8Array): Uint8Array {
    const record = decodeRecord(message);
    if (record === undefined) throw new InvalidRecordError('a write was corrupted in transit');
    let writes = this.#writers.get(record.writer);
    if (writes === undefined) {
      writes = { applied: new SequenceSet(), duplicates: 0, disorders: 0 };
      this.#writers.set(record.writer, writes);
    }
    if (record.sequence < writes.applied.highest) writes.disorders++;
    if (!writes.applied.add(record.sequence)) writes.duplicates++;
    this.#writes++;
    this.#digest = mix(this.#digest, mix(record.writer, record.sequence));
    return encodeReply(record);
  }

  /** Encodes the whole state; see `decodeState`. */
  encode(): Uint8Array {
    return encodeState(this.#writes, this.#digest, this.#writers);
  }
}
