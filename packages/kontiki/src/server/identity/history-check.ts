/**
 * Tells two histories with one group identity apart. They arise when a majority is restored from
 * older copies: it elects a leader that lacks committed entries, and uses their indices, and often
 * their terms, again.
 *
 * Only facts that no delay, reordering or crash can change count as proof: entries that both sides
 * have committed and that cannot be in one log, or two leaders of one term. Current terms are not
 * compared, so it does not matter which side has campaigned more often.
 */
import {
  type Contradiction,
  findContradiction,
  findReusedTerm,
  type Lineage,
  rangesOf,
  type TermRange,
} from '../../protocol/lineage.js';
import type { Admission } from '../../rpc/ratis/server/identity-check.js';
import type { OwnLineage } from './own-lineage.js';

type Own = Pick<OwnLineage, 'head' | 'current'>;

export type HistoryVerdict =
  | { readonly kind: 'compatible' }
  /**
   * The sender's log looks newer, but its uncommitted entries contradict committed ones. It gets
   * no vote and no acknowledgement. In one history it could not have succeeded anyway.
   */
  | { readonly kind: 'lacks-committed' }
  /** `isInForce`: the sender leads, and a majority has stored an entry of its term. */
  | { readonly kind: 'forked'; readonly proof: string; readonly isInForce: boolean };

const COMPATIBLE = { kind: 'compatible' } as const;
const LACKS_COMMITTED = { kind: 'lacks-committed' } as const;

const committedOf = (lineage: Lineage) => rangesOf(lineage, lineage.commitIndex);

function describe({ own, other }: Contradiction): string {
  return (
    `entry ${own.index} of term ${own.term} is committed here, and entry ${other.index} of ` +
    `term ${other.term} there`
  );
}

/** Logs that end in one leadership share everything before it, as in a healthy group. */
export function hasSameHead(own: Pick<Own, 'head'>, other: Lineage): boolean {
  const [mine, theirs] = [own.head, other.leaderships[0]];
  return mine?.term === theirs?.term && mine?.mark === theirs?.mark;
}

/** What proves that another member has another history; undefined if nothing does. */
export function proofOfFork(own: Own, other: Lineage): string | undefined {
  if (hasSameHead(own, other) && own.head?.mark !== '') return undefined;
  const { current } = own;
  const term = findReusedTerm(current, other);
  if (term !== undefined) return `the entries of term ${term} come from different elections`;
  const contradiction = findContradiction(committedOf(current), committedOf(other));
  return contradiction && describe(contradiction);
}

/** Compares the log of a request's sender with the own one. */
export function checkHistory(
  own: Own,
  currentTerm: number,
  request: Admission,
  sender: Lineage | undefined,
): HistoryVerdict {
  if (sender === undefined) return checkPositions(own, currentTerm, request);
  if (hasSameHead(own, sender) && own.head?.mark !== '') return COMPATIBLE;
  const [head] = sender.leaderships;
  if (head === undefined) return COMPATIBLE;
  const { leaderTerm } = request;
  const proof = proofOfFork(own, sender);
  if (proof !== undefined) {
    const isInForce = head.term === leaderTerm && sender.commitIndex >= head.firstIndex;
    return { kind: 'forked', proof, isInForce };
  }
  // The engine refuses a leader of an earlier term and a candidate with an older log by itself.
  const looksNewer =
    leaderTerm === undefined ? head.term > (own.head?.term ?? 0) : leaderTerm >= currentTerm;
  if (!looksNewer) return COMPATIBLE;
  const all = rangesOf(sender, Number.POSITIVE_INFINITY);
  return findContradiction(committedOf(own.current), all) ? LACKS_COMMITTED : COMPATIBLE;
}

/** A leader that announces no lineage shows its log only by the entries that it names. */
function checkPositions(own: Own, currentTerm: number, request: Admission): HistoryVerdict {
  const { leaderTerm, position, lastEntry, commitIndex = -1 } = request;
  if (leaderTerm === undefined) return COMPATIBLE;
  const named = [position, lastEntry].flatMap((entry): TermRange[] => {
    if (entry === undefined || entry.term < 1 || entry.term > leaderTerm) return [];
    return entry.index < 0
      ? []
      : [{ term: entry.term, firstIndex: entry.index, lastIndex: entry.index }];
  });
  const { head } = own;
  const isInHead = ({ term, firstIndex }: TermRange) =>
    term === head?.term && firstIndex >= head.firstIndex;
  if (named.every(isInHead)) return COMPATIBLE;
  const committed = committedOf(own.current);
  const proven = named.filter(({ lastIndex }) => lastIndex <= commitIndex);
  const contradiction = findContradiction(committed, proven);
  if (contradiction !== undefined) {
    return { kind: 'forked', proof: describe(contradiction), isInForce: true };
  }
  const lacks = leaderTerm >= currentTerm && findContradiction(committed, named) !== undefined;
  return lacks ? LACKS_COMMITTED : COMPATIBLE;
}
