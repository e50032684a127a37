import { roleName } from '../protocol/peer.js';
import type { Finding } from './finding.js';
import { splitFindings } from './splits.js';
import {
  configurationOf,
  isAccessDenied,
  isServing,
  leaderOf,
  type MemberView,
  type Survey,
} from './survey.js';

/** A follower may lag by this many entries without being reported. */
const LAG_MAX = 1_000;
const COMMIT_MAX_MS = 100;

/** The voters in a member's configuration, as sorted `id=address` pairs. */
function votersOf({ info }: MemberView): string {
  const voters = info?.conf?.cur.voters ?? info?.group.peers ?? [];
  return voters
    .map(({ id, address }) => `${id}=${address}`)
    .sort()
    .join(', ');
}

/**
 * Nothing commits without a majority of the voters. A configuration change needs a majority of both
 * the old and the new voters.
 */
function majorityFinding(survey: Survey): Finding | undefined {
  const serving = survey.members.filter(({ info }) => isServing(info)).map(({ peer }) => peer.id);
  const sets = configurationOf(survey).map(({ voters }) => voters.map(({ id }) => id));
  // No member reported a configuration: assume that all given peers are voters.
  if (sets.length === 0) sets.push(survey.members.map(({ peer }) => peer.id));
  for (const voters of sets) {
    const missing = voters.filter((id) => !serving.includes(id));
    const alive = voters.length - missing.length;
    const needed = Math.floor(voters.length / 2) + 1;
    if (alive >= needed) continue;
    return {
      severity: 'error',
      cause: 'noMajority',
      member: null,
      what:
        `there is no majority: ${alive} of ${voters.length} voters serve the group, ` +
        `${needed} are needed`,
      next: `bring back ${needed - alive} of ${missing.join(', ')}; see the findings below`,
    };
  }
  return undefined;
}

function leaderFinding(survey: Survey): Finding | undefined {
  if (leaderOf(survey) !== undefined) return undefined;
  const roles = survey.members
    .filter(({ info }) => info !== undefined)
    .map(({ peer, info }) => `${peer.id} ${roleName(info?.role.role ?? 2).toLowerCase()}`);
  return {
    severity: 'error',
    cause: 'noLeader',
    member: null,
    what: `there is no leader, so writes cannot commit: ${roles.join(', ') || 'no replies'}`,
    next:
      'fix the other findings; if there are none, try again in a few seconds, and check ' +
      'whether elections are paused (`kontiki sh election resume`)',
  };
}

/** Members that were started with a different peer list than most, or missed a change. */
function peersFindings(survey: Survey): Finding[] {
  const leader = leaderOf(survey);
  const views = survey.members.filter(({ info }) => isServing(info));
  const countOf = (voters: string) => views.filter((view) => votersOf(view) === voters).length;
  // On a tie, the leader's configuration is the reference.
  const [reference] = views.toSorted(
    (a, b) =>
      countOf(votersOf(b)) - countOf(votersOf(a)) || Number(b === leader) - Number(a === leader),
  );
  if (reference === undefined) return [];
  const expected = votersOf(reference);
  return views
    .filter((view) => votersOf(view) !== expected)
    .map((view) => ({
      severity:
        leader === undefined || view.info?.role.leaderInfo !== undefined ? 'error' : 'warning',
      cause: 'mismatchedPeers',
      member: view.peer.id,
      what:
        `${view.peer.id} has a different peer list than ${reference.peer.id}: ` +
        `${votersOf(view)}, not ${expected}`,
      next: `${adviceFor(view)}; a member that only lags catches up by itself`,
    }));
}

/** A member with entries must rejoin: emptying its storage loses its votes and acknowledgements. */
function adviceFor({ peer: { id }, info }: MemberView): string {
  const { lastEntry, lastSnapshot } = info?.logInfo ?? {};
  return lastEntry === undefined && lastSnapshot === undefined
    ? `it has no entries yet: start ${id} with the same --peers on an empty storage directory`
    : `remove ${id} from the group if listed, empty its storage directory, start it with ` +
        '--join, and add it again (`kontiki member remove` and `add`)';
}

function lagFindings(survey: Survey, others: readonly Finding[]): Finding[] {
  const leader = leaderOf(survey);
  const commit = leader?.info?.logInfo.committed?.index;
  if (leader === undefined || commit === undefined) return [];
  return survey.members.flatMap((member) => {
    const { peer, info } = member;
    const lag = commit - (info?.logInfo.applied?.index ?? -1);
    if (info === undefined || member === leader || lag <= LAG_MAX) return [];
    const { why, next } = lagReason(member, leader, others);
    const what = `${peer.id} is ${lag} entries behind ${leader.peer.id}: ${why}`;
    return [
      { severity: 'warning', cause: 'laggingFollower', member: peer.id, what, next } as const,
    ];
  });
}

function lagReason(member: MemberView, leader: MemberView, others: readonly Finding[]) {
  const { id } = member.peer;
  const unreached = leader.info?.diagnostics?.notes[`peer.${id}`];
  if (unreached !== undefined) {
    return {
      why: `the leader cannot reach it: ${unreached}`,
      next: 'fix the network between them',
    };
  }
  const { committed, applied } = member.info?.logInfo ?? {};
  if ((committed?.index ?? 0) - (applied?.index ?? 0) > LAG_MAX) {
    return {
      why: 'it has the entries, but its state machine applies them slowly',
      next: `check what keeps the process of ${id} busy; a snapshot shortens the replay`,
    };
  }
  const known = others.find((one) => one.member === id && one.cause === 'slowDisk');
  if (known !== undefined) return { why: known.what, next: known.next };
  return {
    why: 'entries or a snapshot are still being transferred',
    next: 'watch LAG in `kontiki status --watch`: if it does not shrink, the network is too slow',
  };
}

/** Reports slow writes on the leader, and names the slowest stage. */
function slowWritesFinding(survey: Survey): Finding | undefined {
  const leader = leaderOf(survey);
  const values = leader?.info?.diagnostics?.values ?? {};
  const mean = (name: string) => {
    const count = values[`${name}.count`] ?? 0;
    return count === 0 ? 0 : (values[`${name}.ms`] ?? 0) / count;
  };
  const [flushed, committed, applied] = [mean('flushed'), mean('committed'), mean('applied')];
  if (leader === undefined || applied <= COMMIT_MAX_MS) return undefined;
  const stages = [
    { ms: flushed, what: 'its own disk', next: 'check the disk of the leader' },
    {
      ms: committed - flushed,
      what: 'the majority of the followers',
      next: 'check the disks and the network of the followers',
    },
    { ms: applied - committed, what: 'the state machine', next: 'profile applyTransaction' },
  ].sort((a, b) => b.ms - a.ms);
  const [first] = stages;
  return {
    severity: 'warning',
    cause: 'slowWrites',
    member: leader.peer.id,
    what:
      `writes take ${applied.toFixed(0)} ms on average, mostly waiting for ${first?.what}: ` +
      `${(first?.ms ?? 0).toFixed(0)} ms`,
    next: first?.next ?? '',
  };
}

/** Problems of the group as a whole. `others` are the findings from `memberFindings`. */
export function groupFindings(survey: Survey, others: readonly Finding[]): Finding[] {
  const splits = splitFindings(survey);
  return [
    ...splits,
    ...(isAccessDenied(survey) ? [] : [majorityFinding(survey), leaderFinding(survey)]),
    // In a split group the peer lists differ too, but the advice for that would be wrong.
    ...(splits.length > 0 ? [] : peersFindings(survey)),
    slowWritesFinding(survey),
    ...lagFindings(survey, others),
  ].filter((finding) => finding !== undefined);
}
