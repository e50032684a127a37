import type { LogEntry } from '../../proto/wire/types.js';
import { RaftPeerRole } from '../../protocol/peer.js';
import { Transaction } from '../apply/transaction-context.js';
import type { PendingWrites } from './pending-write.js';

/**
 * Transaction contexts between append and apply (spec: consensus 6.1, S-5). The leader's own are
 * held by its pending writes. Those of entries with state machine data are created on append, and
 * all others on apply.
 */
export class Transactions {
  readonly #pending: PendingWrites;
  readonly #withData = new Map<number, Transaction>();

  constructor(pending: PendingWrites) {
    this.#pending = pending;
  }

  /** The number of contexts held here. */
  get size(): number {
    return this.#withData.size;
  }

  /** The context for a data write; it is kept until the entry is applied. */
  forWrite(entry: LogEntry): Transaction {
    const known = this.#find(entry);
    if (known !== undefined) return known;
    const transaction = Transaction.ofEntry(RaftPeerRole.FOLLOWER, entry);
    this.#withData.set(entry.index, transaction);
    return transaction;
  }

  /** The context for a data read. A new one is not kept: the entry may already be applied. */
  forRead(entry: LogEntry): Transaction {
    return this.#find(entry) ?? Transaction.ofEntry(RaftPeerRole.FOLLOWER, entry);
  }

  /** The context for the apply; it is no longer kept afterwards. */
  forApply(entry: LogEntry): Transaction {
    const known = this.#find(entry);
    if (known === undefined) return Transaction.ofEntry(RaftPeerRole.FOLLOWER, entry);
    this.#withData.delete(entry.index);
    return known;
  }

  /** Drops the contexts of the truncated entries from `index` on. */
  truncate(index: number): void {
    for (const known of this.#withData.keys()) if (known >= index) this.#withData.delete(known);
  }

  /**
   * Drops the contexts up to `index`, which a snapshot covers and which are never applied (spec:
   * H-26).
   */
  skip(index: number): void {
    for (const known of this.#withData.keys()) if (known <= index) this.#withData.delete(known);
  }

  #find(entry: LogEntry): Transaction | undefined {
    const own = this.#pending.get(entry.term, entry.index);
    if (own !== undefined) return own.transaction;
    const made = this.#withData.get(entry.index);
    return made?.logEntry?.term === entry.term ? made : undefined;
  }
}
