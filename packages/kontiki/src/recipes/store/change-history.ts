import { Deque } from '../../common/deque.js';
import type { Change } from './gen/store_pb.js';
import { memoryLimits } from './memory-limits.js';

const MAX_CHANGES = 10_000;
/** The keys of this many compacted changes are kept, in a quarter of the history's bytes. */
const MAX_COMPACTED = 100_000;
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

interface CompactedChange {
  readonly key: string;
  readonly revision: number;
}

/** The content of a watch reply. */
export interface ChangesAfter {
  readonly changes: Change[];
  /** All matching changes up to this revision are included. */
  readonly revision: number;
}

/**
 * The most recent changes, from which watches resume. Bounded by count and bytes. Of older changes
 * the keys are kept for a while, so that a watch that none of them concerns can go on.
 */
export class ChangeHistory {
  readonly #bytesMax = memoryLimits().historyBytes;
  #changes: (Change | undefined)[] = [];
  /** Changes before this position are compacted. */
  #first = 0;
  #bytes = 0;
  #compactedRevision: number;
  readonly #compacted = new Deque<CompactedChange>();
  #compactedBytes = 0;
  #forgottenRevision: number;

  constructor(compactedRevision = 0) {
    this.#compactedRevision = compactedRevision;
    this.#forgottenRevision = compactedRevision;
  }

  /** Changes up to this revision are no longer available. */
  get compactedRevision(): number {
    return this.#compactedRevision;
  }

  /** Of the changes up to this revision, not even the keys are known. */
  get forgottenRevision(): number {
    return this.#forgottenRevision;
  }

  /** The compacted changes after `revision` whose keys are known, oldest first. */
  *compactedAfter(revision: number): Iterable<CompactedChange> {
    for (let i = 0; i < this.#compacted.length; i++) {
      const change = this.#compacted.at(i);
      if (change !== undefined && change.revision > revision) yield change;
    }
  }

  add(change: Change): void {
    this.#changes.push(change);
    this.#bytes += bytesOf(change);
    while (this.#changes.length - this.#first > MAX_CHANGES || this.#bytes > this.#bytesMax) {
      const oldest = this.#changes[this.#first];
      if (oldest === undefined) break;
      this.#changes[this.#first++] = undefined;
      this.#bytes -= bytesOf(oldest);
      this.#compactedRevision = revisionOf(oldest);
      this.#keepKey({ key: oldest.item?.key ?? '', revision: revisionOf(oldest) });
    }
    if (this.#first >= TRIM_AT) {
      this.#changes = this.#changes.slice(this.#first);
      this.#first = 0;
    }
  }

  /** A copy of all retained changes, oldest first. */
  all(): Change[] {
    return this.#changes.filter((change) => change !== undefined);
  }

  #keepKey(change: CompactedChange): void {
    this.#compacted.push(change);
    this.#compactedBytes += change.key.length;
    while (this.#compacted.length > MAX_COMPACTED || this.#compactedBytes > this.#bytesMax / 4) {
      const oldest = this.#compacted.shift();
      if (oldest === undefined) break;
      this.#compactedBytes -= oldest.key.length;
      this.#forgottenRevision = oldest.revision;
    }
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
