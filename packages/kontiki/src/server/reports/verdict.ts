import type { RaftPeerId } from '../../protocol/ids.js';
import type { DigestVerdict } from '../../protocol/member-report.js';

type Differences = Pick<DigestVerdict, 'outvoted' | 'disputed'>;

const methodOf = (digest: string): string => digest.slice(0, digest.lastIndexOf(':') + 1);

/**
 * Compares the digests of one log position. Only a majority of the voters clears a member or
 * outvotes it. A member that was not compared with one keeps what was known `before`.
 */
export function differencesOf(
  digests: ReadonlyMap<RaftPeerId, string>,
  voters: readonly RaftPeerId[],
  before: Differences | undefined,
): Differences {
  const all = [...digests.values()];
  const majority = all.find(
    (digest) => voters.filter((id) => digests.get(id) === digest).length > voters.length / 2,
  );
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

export function isLaterVerdict(one: DigestVerdict, other: DigestVerdict | undefined): boolean {
  if (other === undefined) return true;
  return one.index === other.index ? one.serial > other.serial : one.index > other.index;
}
