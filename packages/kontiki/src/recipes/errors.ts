import { KontikiError } from '../common/errors.js';

/**
 * A store lease ended or could not be renewed in time. A lock or leadership that depended on it may
 * now belong to another client.
 *
 * What to do: stop the work that needed the lease, then acquire the lock again.
 */
export class LeaseLostError extends KontikiError {
  readonly code = 'KONTIKI_LEASE_LOST';
}

/**
 * A transaction would read, write or delete more than fits in one reply. Nothing was changed.
 *
 * What to do: use smaller transactions, or read without values (`keysOnly`).
 */
export class AnswerTooLargeError extends KontikiError {
  readonly code = 'KONTIKI_ANSWER_TOO_LARGE';
}

/**
 * A watch asked for changes that the store has compacted, or never had because the group was
 * restored from a backup or recovered without its majority.
 *
 * What to do: list the items again, and watch from the revision of that list.
 */
export class HistoryCompactedError extends KontikiError {
  readonly code = 'KONTIKI_HISTORY_COMPACTED';
  /** Changes up to this revision are no longer available. */
  readonly compactedRevision: number;

  constructor(compactedRevision: number) {
    super(`changes up to revision ${compactedRevision} are no longer available`);
    this.compactedRevision = compactedRevision;
  }
}

/**
 * A queue redelivered the message to another consumer, because this consumer's lease ended.
 *
 * What to do: undo the work if it must not be done twice, or give consumers a longer `ttlMs`.
 */
export class DeliveryLostError extends KontikiError {
  readonly code = 'KONTIKI_DELIVERY_LOST';
}

/**
 * The store refused a write because it would exceed its quota. Nothing was changed. Reads and
 * deletes go on.
 *
 * What to do: delete items, or give the servers a larger `kontiki.store.quota` or heap.
 */
export class StoreFullError extends KontikiError {
  readonly code = 'KONTIKI_STORE_FULL';
}
