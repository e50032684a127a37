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

/** Entries that a follower may lack in passing. */
const LAG_MAX = 1_000;
const COMMIT_MAX_MS = 100;

/** `id=address` of the voters that a member knows, in order. */
function votersOf({ info }: MemberView): string {
  const voters = info?.conf?.cur.voters ?? info?.group.peers ?? [];
  return voters
    .map(({ id, address }) => `${id}=${address}`)
    .sort()
    .join(', ');
}

/**
 * A majority of the voters must answer, or nothing can be decided; while the configuration changes,
 * one of the old voters and one of the new ones.
 */
function majorityFinding(survey: Survey): Finding | undefined {
  const serving = survey.members.filter(({ info }) => isServing(info)).map(({ peer }) => peer.id);
  const sets = configurationOf(survey).map(({ voters }) => voters.map(({ id }) => id));
  // Nobody tells who votes: all that were given may.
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
      next: `bring back ${needed - alive} of ${missing.join(', ')}; why is below`,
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
    what: `there is no leader, so nothing is written: ${roles.join(', ') || 'nobody answers'}`,
    next:
      'mend what is listed with it; if there is nothing, ask again after some seconds, and see ' +
      'whether elections are paused (`kontiki sh election resume`)',
  };
}

/** Members that were started with other lists than most, or never heard of a change. */
function peersFindings(survey: Survey): Finding[] {
  const leader = leaderOf(survey);
  const views = survey.members.filter(({ info }) => isServing(info));
  const countOf = (voters: string) => views.filter((view) => votersOf(view) === voters).length;
  // Of as many, what the leader knows counts.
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
        `${view.peer.id} knows other members than ${reference.peer.id}: ` +
        `${votersOf(view)}, not ${expected}`,
      next: `${adviceFor(view)}; a member that only lags learns of a change by itself`,
    }));
}

/** A member that begins anew has forgotten its votes and what it acknowledged. */
function adviceFor({ peer: { id }, info }: MemberView): string {
  const { lastEntry, lastSnapshot } = info?.logInfo ?? {};
  return lastEntry === undefined && lastSnapshot === undefined
    ? `it has no entries yet: start ${id} with the same --peers on an empty storage directory`
    : `remove ${id} from the group if that has it, empty its storage directory, start it with ` +
        '--join, and add it again (`kontiki sh peer remove` and `add`)';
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
    return { why: `the leader does not reach it: ${unreached}`, next: 'mend the way between them' };
  }
  const { committed, applied } = member.info?.logInfo ?? {};
  if ((committed?.index ?? 0) - (applied?.index ?? 0) > LAG_MAX) {
    return {
      why: 'it has the entries, but its state machine applies them slowly',
      next: `see what keeps the process of ${id} busy; a snapshot spares others the replay`,
    };
  }
  const known = others.find((one) => one.member === id && one.cause === 'slowDisk');
  if (known !== undefined) return { why: known.what, next: known.next };
  return {
    why: 'entries or a snapshot are still on their way',
    next: 'watch LAG in `kontiki status --watch`: when it does not shrink, the network is too slow',
  };
}

/** Where the leader's writes wait, by the stage that takes the most. */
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
    { ms: flushed, what: 'its own disk', next: 'see the disk of the leader' },
    {
      ms: committed - flushed,
      what: 'the majority of the followers',
      next: 'see disks and network of the followers',
    },
    { ms: applied - committed, what: 'the state machine', next: 'profile applyTransaction' },
  ].sort((a, b) => b.ms - a.ms);
  const [first] = stages;
  return {
    severity: 'warning',
    cause: 'slowWrites',
    member: leader.peer.id,
    what:
      `writes take ${applied.toFixed(0)} ms on the average, most of it for ${first?.what}: ` +
      `${(first?.ms ?? 0).toFixed(0)} ms`,
    next: first?.next ?? '',
  };
}

/** What is wrong with the group as a whole; `others` are the findings of its members. */
export function groupFindings(survey: Survey, others: readonly Finding[]): Finding[] {
  const splits = splitFindings(survey);
  return [
    ...splits,
    ...(isAccessDenied(survey) ? [] : [majorityFinding(survey), leaderFinding(survey)]),
    // Across a split the members differ too, but the advice for that would be wrong.
    ...(splits.length > 0 ? [] : peersFindings(survey)),
    slowWritesFinding(survey),
    ...lagFindings(survey, others),
  ].filter((finding) => finding !== undefined);
}
