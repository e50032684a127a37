/** The problems of nodes, of their clocks, and of the groups of the OM and the SCM. Pure. */

import type { NodeRef } from '../../model/blocks.js';
import { type Finding, finding, hasCode } from '../../model/findings.js';
import type { TaskStatus } from '../../model/tasks.js';
import { durationText } from '../../model/text.js';
import { describeDoubt } from '../../rpc/api/clock-doubt.js';
import type { GroupMembers } from '../../rpc/api/group-api.js';
import type { MetadataReport, NodeInspection, ScrubStatus } from '../../rpc/api/node-api.js';
import type { ClockDoubt, OmClock } from '../../rpc/api/om-api.js';
import type { StorageStatus } from '../../rpc/api/scm-api.js';
import type { ResultOf } from '../../rpc/control/service.js';

type Service = 'om' | 'scm';

/** An offset is a wall clock less the monotonic clock of this process. */
export type Clock = ResultOf<OmClock, 'getTime'> & { readonly offsetMs: number };

export interface NodeReply {
  readonly node: NodeRef;
  /** Why it did not reply. */
  readonly failure?: string;
  /** It runs 0.1.0, which cannot be inspected. */
  readonly isOutdated?: boolean;
  readonly offsetMs?: number;
  readonly findings?: NodeInspection['findings'];
  readonly unaccounted?: readonly string[];
  readonly release?: string;
  readonly backupMs?: number;
  readonly backupKeyGeneration?: number;
  readonly zone?: string;
  readonly scrub?: ScrubStatus;
  readonly deadBytes?: number;
  readonly tasks?: readonly TaskStatus[];
  readonly metadata?: MetadataReport;
}

export interface Observations {
  readonly om: GroupMembers | undefined;
  readonly scm: GroupMembers | undefined;
  readonly storage: StorageStatus | undefined;
  readonly clock: Clock | undefined;
  readonly replies: readonly NodeReply[];
}

export function memberFindings(observed: Observations): Finding[] {
  const { clock, replies } = observed;
  const down = new Set(replies.filter(({ failure }) => failure).map(({ node }) => node.address));
  return [
    ...[...down].flatMap((address) => cutOffFindings(replies, address)),
    ...replies.flatMap((reply) => nodeFindings(observed, reply, down)),
    ...sizeFindings(observed),
    ...(clock?.doubt ? [doubtFinding(clock.doubt)] : []),
  ];
}

function doubtFinding(doubt: ClockDoubt): Finding {
  const { what, next } = describeDoubt(doubt);
  return doubt.kind === 'noMajority'
    ? finding('ClocksDisagree', {}, what, next)
    : finding('ClockJumped', { offsetMs: doubt.jumpMs ?? 0 }, what, next);
}

export function votersOf({ members, states }: GroupMembers): readonly NodeRef[] {
  return states?.filter(({ isVoter }) => isVoter) ?? members;
}

function groupsOf({ om, scm }: Observations): (readonly [Service, GroupMembers])[] {
  return [...(om ? [['om', om] as const] : []), ...(scm ? [['scm', scm] as const] : [])];
}

/** Whether a finding of the SCM explains why the datanode does not reply. */
function isReportedAway(storage: StorageStatus | undefined, address: string): boolean {
  return (storage?.findings ?? []).some(
    (one) =>
      hasCode(one, 'NodeSilent', 'NodeNotReported', 'NodeInMaintenance', 'NodeDecommissioned') &&
      one.fields.node === address,
  );
}

/**
 * Both groups have answered without it, and the SCM vouches for its blocks, if it has any
 * (spec: O-96).
 */
function mayBeRemoved(observed: Observations, { id, address }: NodeRef): boolean {
  const { om, scm, storage } = observed;
  if (om === undefined || scm === undefined || storage === undefined) return false;
  if (om.leaderId === id || scm.leaderId === id) return false;
  if (!storage.nodes.some((node) => node.id === id)) return true;
  return storage.findings.some(
    (one) => hasCode(one, 'NodeSilent') && one.fields.node === address && one.fields.isRemovable,
  );
}

function adviceOn(failure: string): string {
  if (failure.includes('altnames')) return 'Give it a certificate that names its address';
  return /EAI_AGAIN|ENOTFOUND/.test(failure)
    ? 'Check the name server: the node may still serve at its last address. Start it if it is down'
    : 'Start it, or check its network and its log';
}

/**
 * A node that is cut off cannot say so to a `status` that runs elsewhere. The faulty links that its
 * peers report show that it runs, because they report none to a node that is down.
 */
function cutOffFindings(replies: readonly NodeReply[], node: string): Finding[] {
  const links = replies
    .flatMap(({ findings = [] }) => findings)
    .filter((one) => hasCode(one, 'LinkFaulty') && one.fields.peer === node);
  if (links.length < 2) return [];
  const what = `${node} runs, but is cut off from the other nodes`;
  const next = 'Repair its network. It then returns by itself';
  return [finding('NodeCutOff', { node }, what, next)];
}

function nodeFindings(observed: Observations, reply: NodeReply, down: Set<string>): Finding[] {
  const { id, address } = reply.node;
  const groups = groupsOf(observed).filter(([, { members }]) =>
    members.some((one) => one.id === id),
  );
  if (reply.failure !== undefined) {
    if (groups.length === 0 && isReportedAway(observed.storage, address)) return [];
    const names = groups.map(([service]) => service.toUpperCase()).join(' and the ');
    const who = groups.length === 0 ? address : `${address}, a member of the ${names},`;
    const ifLost = `If it is permanently lost, run \`kontiki-objectstore node remove ${address}\``;
    const isRemovable = mayBeRemoved(observed, reply.node);
    const next = isRemovable
      ? `Start it, or check its log if it runs. The others have all its data. ${ifLost}`
      : adviceOn(reply.failure);
    const what = `${who} does not answer: ${reply.failure}`;
    return [finding('NodeUnreachable', { node: address, isRemovable }, what, next)];
  }
  const findings: Finding[] = (reply.findings ?? [])
    .filter(({ peer }) => peer === undefined || !down.has(peer))
    .map(({ peer: _peer, blocksStop: _stop, blocksRepair: _repair, ...shown }) => shown);
  if (reply.isOutdated === true) {
    const what = `${address} runs an earlier release, which cannot check its disks and clock`;
    findings.push(finding('NodeOutdated', { node: address }, what, 'Upgrade it'));
  }
  for (const [service, { states }] of groups) {
    const { health = 'healthy', detail } = states?.find((state) => state.id === id) ?? {};
    if (health === 'healthy') continue;
    const how = {
      behind: 'is behind in',
      failed: 'does not serve',
      unreachable: 'is cut off from',
    };
    const next =
      'Wait if it has just started. Otherwise read its log, and check its ports and disk';
    const what = `${address} ${how[health]} the ${service.toUpperCase()}: ${detail}`;
    findings.push(finding('MemberUnhealthy', { node: address, service, health }, what, next));
  }
  return [...findings, ...clockFindings(observed.clock, reply)];
}

function clockFindings(clock: Clock | undefined, { node, offsetMs }: NodeReply): Finding[] {
  if (clock === undefined || offsetMs === undefined || clock.doubt?.kind === 'jump') return [];
  const errorMs = offsetMs - clock.offsetMs;
  if (Math.abs(errorMs) <= clock.toleranceMs) return [];
  const how = `${durationText(Math.abs(errorMs))} ${errorMs > 0 ? 'ahead of' : 'behind'}`;
  const what = `The clock of ${node.address} is ${how} the OM's time`;
  const next = 'Correct the clock that is wrong, for example with NTP';
  return [finding('ClockOff', { node: node.address, offsetMs: Math.round(errorMs) }, what, next)];
}

/** A store of several nodes should survive the loss of any one. */
function sizeFindings(observed: Observations): Finding[] {
  const texts = new Map<string, { services: Service[]; voters: number }>();
  for (const [service, group] of groupsOf(observed)) {
    const voters = votersOf(group);
    const isMeantToGrow = group.members.length > 1 || observed.replies.length > 2;
    if (voters.length > 2 || !isMeantToGrow) continue;
    const text =
      voters.length === 2
        ? 'has two members, and stops when either is down'
        : `has one voter, and stops when ${voters[0]?.address} is down`;
    const services = [...(texts.get(text)?.services ?? []), service];
    texts.set(text, { services, voters: voters.length });
  }
  const next = 'Join nodes with the roles om and scm until three of them run';
  return [...texts].map(([text, fields]) => {
    const [first, second] = fields.services.map((service) => service.toUpperCase());
    const what = `the ${first} ${text}${second ? `, as does the ${second}` : ''}`;
    return finding('TooFewVoters', fields, what, next);
  });
}
