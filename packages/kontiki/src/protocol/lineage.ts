import type { TermIndex } from './term-index.js';

/** Bytes of the mark of a leadership. */
export const MARK_BYTES = 8;
/** The most leaderships that a lineage names. They must fit into an identity claim. */
export const LINEAGE_MAX = 128;

/** The entries that the leader of one term wrote into a log. */
export interface Leadership {
  readonly term: number;
  /** Index of its first entry. In the oldest leadership of a lineage it may be a later entry. */
  readonly firstIndex: number;
  /**
   * Random bytes that the leader drew when it was elected, in hexadecimal; empty if unknown. A
   * majority that is restored from old copies uses terms again, but never marks.
   */
  readonly mark: string;
}

/** The leaderships that a log consists of, also in the part that a snapshot has replaced. */
export interface Lineage {
  /** Newest first, without a gap: each ends directly before the one in front of it. */
  readonly leaderships: readonly Leadership[];
  /** The log is committed at least up to here. */
  readonly commitIndex: number;
}

/** Entries from `firstIndex` to `lastIndex` that a log is known to have in one term. */
export interface TermRange {
  readonly term: number;
  readonly firstIndex: number;
  readonly lastIndex: number;
}

/** An index at which two logs have entries of different terms. */
export interface Contradiction {
  readonly own: TermIndex;
  readonly other: TermIndex;
}

/** What a lineage says about the entries of its log up to `limit`. */
export function rangesOf({ leaderships, commitIndex }: Lineage, limit: number): TermRange[] {
  return leaderships.flatMap(({ term, firstIndex }, position) => {
    const next = leaderships[position - 1];
    const end = next === undefined ? Math.max(firstIndex, commitIndex) : next.firstIndex - 1;
    return firstIndex > limit ? [] : [{ term, firstIndex, lastIndex: Math.min(end, limit) }];
  });
}

/**
 * Two entries that cannot be in one log. Terms never decrease along a log, so an entry contradicts
 * every entry of a higher term at its own or a lower index. That also finds a log that ends before
 * the other's entry, because the entry of its leader's term stands at a lower index.
 */
export function findContradiction(
  own: readonly TermRange[],
  other: readonly TermRange[],
): Contradiction | undefined {
  const first = ({ term, firstIndex }: TermRange) => ({ term, index: firstIndex });
  const last = ({ term, lastIndex }: TermRange) => ({ term, index: lastIndex });
  for (const a of own) {
    for (const b of other) {
      if (a.term < b.term && a.lastIndex >= b.firstIndex) return { own: last(a), other: first(b) };
      if (b.term < a.term && b.lastIndex >= a.firstIndex) return { own: first(a), other: last(b) };
    }
  }
  return undefined;
}

/** A term that had one leader in one lineage and another in the other. */
export function findReusedTerm(own: Lineage, other: Lineage): number | undefined {
  const marks = new Map(own.leaderships.map(({ term, mark }) => [term, mark]));
  const differs = ({ term, mark }: Leadership) => mark !== '' && (marks.get(term) || mark) !== mark;
  return other.leaderships.findLast(differs)?.term;
}
