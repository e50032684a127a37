import type { Change } from './gen/store_pb.js';

const MAX_CHANGES = 10_000;
const MAX_BYTES = 16 << 20;
/** Approximate limits of one watch reply. */
const REPLY_CHANGES = 1_000;
const REPLY_BYTES = 1 << 20;
/** Compacted changes are removed from the array in batches of this size. */
const TRIM_AT = 1_000;

export function revisionOf(change: Change): number {
  return change.item?.revision ?? 0;
}

function bytesOf({ item }: Change): number {
  return item === undefined ? 0 : item.key.length + item.value.length;
}

/** The content of a watch reply. */
export interface ChangesAfter {
  readonly changes: Change[];
  /** All matching changes up to this revision are included. */
  readonly revision: number;
}

/**
 * The most recent changes, from which watches resume. Bounded by count and bytes, identically on
 * every server.
 */
export class ChangeHistory {
  #changes: Change[] = [];
  /** Changes before this position are compacted. */
  #first = 0;
  #bytes = 0;
  #compactedRevision: number;

  constructor(compactedRevision = 0) {
    this.#compactedRevision = compactedRevision;
  }

  /** Changes up to this revision are no longer available. */
  get compactedRevision(): number {
    return this.#compactedRevision;
  }

  add(change: Change): void {
    this.#changes.push(change);
    this.#bytes += bytesOf(change);
    while (this.#changes.length - this.#first > MAX_CHANGES || this.#bytes > MAX_BYTES) {
      const oldest = this.#changes[this.#first];
      if (oldest === undefined) break;
      this.#first += 1;
      this.#bytes -= bytesOf(oldest);
      this.#compactedRevision = revisionOf(oldest);
    }
    if (this.#first >= TRIM_AT) {
      this.#changes = this.#changes.slice(this.#first);
      this.#first = 0;
    }
  }

  /** A copy of all retained changes, oldest first. */
  all(): Change[] {
    return this.#changes.slice(this.#first);
  }

  /**
   * Changes after `revision` that `concerns` accepts, oldest first. `lastRevision` is the store's
   * current revision, which is at least `revision`.
   */
  after(revision: number, lastRevision: number, concerns: (key: string) => boolean): ChangesAfter {
    const changes: Change[] = [];
    let bytes = 0;
    for (let i = this.#positionAfter(revision); i < this.#changes.length; i++) {
      const change = this.#changes[i];
      if (change?.item === undefined) continue;
      const last = changes.at(-1);
      const isFull = changes.length >= REPLY_CHANGES || bytes >= REPLY_BYTES;
      // Never split the changes of one write across replies.
      if (isFull && last !== undefined && revisionOf(last) < revisionOf(change)) {
        return { changes, revision: revisionOf(last) };
      }
      if (!concerns(change.item.key)) continue;
      changes.push(change);
      bytes += bytesOf(change);
    }
    return { changes, revision: lastRevision };
  }

  #positionAfter(revision: number): number {
    let low = this.#first;
    let high = this.#changes.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const change = this.#changes[middle];
      if (change !== undefined && revisionOf(change) <= revision) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
