import type { RaftPeerId } from '../../protocol/ids.js';
import type { DigestVerdict } from '../../protocol/member-report.js';

type Differences = Pick<DigestVerdict, 'outvoted' | 'disputed'>;

/** The leader, and the members that run a later version of the state machine than it does. */
export interface Versions {
  readonly leaderId: RaftPeerId;
  readonly newerIds: readonly RaftPeerId[];
}

const methodOf = (digest: string): string => digest.slice(0, digest.lastIndexOf(':') + 1);

/**
 * Compares the digests of one log position. Only a majority of the voters clears a member or
 * outvotes it. A member that was not compared with one keeps what was known `before`.
 *
 * Members of a newer version form no majority against the leader, because their code may be the
 * cause as well as its disk. The states are then disputed.
 */
export function differencesOf(
  digests: ReadonlyMap<RaftPeerId, string>,
  voters: readonly RaftPeerId[],
  before: Differences | undefined,
  { leaderId, newerIds }: Versions,
): Differences {
  const majority = [...digests.values()].find((digest) => {
    const agreeing = voters.filter((id) => digests.get(id) === digest);
    const isNewer = digests.has(leaderId) && agreeing.every((id) => newerIds.includes(id));
    return agreeing.length > voters.length / 2 && !isNewer;
  });
  const outvoted = new Set(before?.outvoted);
  const disputed = new Set(before?.disputed);
  const trusted = [...digests].filter(([id]) => !outvoted.has(id)).map(([, digest]) => digest);
  for (const [id, digest] of digests) {
    const contradicts = (other: string): boolean =>
      other !== digest && methodOf(other) === methodOf(digest);
    if (digest === majority) {
      outvoted.delete(id);
      disputed.delete(id);
    } else if (majority !== undefined && contradicts(majority)) {
      outvoted.add(id);
      disputed.delete(id);
    } else if (!outvoted.has(id) && trusted.some(contradicts)) disputed.add(id);
  }
  return { outvoted: [...outvoted].sort(), disputed: [...disputed].sort() };
}

/** One member's hash of the outcome of an entry. */
export interface OutcomeVote {
  readonly memberId: RaftPeerId;
  readonly hash: number;
  readonly hasLed: boolean;
}

export interface OutcomeVotes {
  readonly index: number;
  readonly votes: readonly OutcomeVote[];
  /** Whether the members that have not answered are no longer awaited. */
  readonly isLate: boolean;
}

type Findings = Differences & Pick<DigestVerdict, 'outcomes'>;

/**
 * Compares the outcomes of one entry. A member that is outvoted already has no vote, so that two
 * members with the same wrong code cannot outvote the one that has the acknowledged writes. An
 * equal outcome says nothing about the rest of a state, so it ends only a dispute about this entry.
 *
 * A new version must give the commands of the old one their former outcomes. So a majority that
 * only has newer members loses against the leader, whose outcomes clients have been told.
 */
export function findingsOf(
  { index, votes: all, isLate }: OutcomeVotes,
  voters: readonly RaftPeerId[],
  before: Findings,
  { leaderId, newerIds }: Versions,
): Findings {
  const votes = all.filter(({ memberId }) => !before.outvoted.includes(memberId));
  const counted = votes.filter(({ memberId }) => voters.includes(memberId));
  const most = counted.filter(
    ({ hash }) => counted.filter((other) => other.hash === hash).length > voters.length / 2,
  );
  const isNewer = most.length > 0 && most.every(({ memberId }) => newerIds.includes(memberId));
  const majority = votes.find(({ memberId }) => isNewer && memberId === leaderId) ?? most[0];
  const isDisputed =
    (isLate || counted.length === voters.length) && new Set(votes.map(({ hash }) => hash)).size > 1;
  if (majority === undefined && !isDisputed) return before;
  const outvoted = new Set(before.outvoted);
  const disputed = new Set(before.disputed);
  const outcomes = new Map(before.outcomes.map((one) => [one.memberId, one]));
  for (const { memberId, hash, hasLed } of votes) {
    const known = outcomes.get(memberId);
    if (hash !== majority?.hash) {
      (majority === undefined ? disputed : outvoted).add(memberId);
      if (majority !== undefined) disputed.delete(memberId);
      outcomes.set(memberId, {
        memberId,
        index: Math.max(index, known?.index ?? index),
        hasLed: hasLed || known?.hasLed === true,
      });
    } else if (known?.index === index || isNewer) {
      // After the newer members are outvoted, no majority is left that could end a dispute.
      disputed.delete(memberId);
      outcomes.delete(memberId);
    }
  }
  return {
    outvoted: [...outvoted].sort(),
    disputed: [...disputed].sort(),
    outcomes: [...outcomes.values()],
  };
}

export function isLaterVerdict(one: DigestVerdict, other: DigestVerdict | undefined): boolean {
  if (other === undefined) return true;
  return one.index === other.index ? one.serial > other.serial : one.index > other.index;
}
