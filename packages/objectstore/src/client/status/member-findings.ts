/** The problems of nodes, of their clocks, and of the groups of the OM and the SCM. Pure. */
import type { NodeRef } from '../../model/blocks.js';
import { type Finding, warning } from '../../model/findings.js';
import { durationText } from '../../model/text.js';
import { describeDoubt } from '../../rpc/api/clock-doubt.js';
import type { GroupMembers } from '../../rpc/api/group-api.js';
import type { NodeInspection, ScrubStatus } from '../../rpc/api/node-api.js';
import type { OmClock } from '../../rpc/api/om-api.js';
import type { StorageStatus } from '../../rpc/api/scm-api.js';
import type { ResultOf } from '../../rpc/control/service.js';

/** An offset is a wall clock less the monotonic clock of this process. */
export type Clock = ResultOf<OmClock, 'getTime'> & { readonly offsetMs: number };

export interface NodeReply {
  readonly node: NodeRef;
  /** Why it did not answer. */
  readonly failure?: string;
  /** It runs the first release, which cannot be inspected. */
  readonly isOutdated?: boolean;
  readonly offsetMs?: number;
  readonly findings?: NodeInspection['findings'];
  readonly unaccounted?: readonly string[];
  readonly release?: string;
  readonly backupMs?: number;
  readonly zone?: string;
  readonly scrub?: ScrubStatus;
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
  const doubt = clock?.doubt && describeDoubt(clock.doubt);
  return [
    ...replies.flatMap((reply) => nodeFindings(observed, reply, down)),
    ...sizeFindings(observed),
    ...(doubt ? [warning(doubt.what, doubt.next)] : []),
  ];
}

export function votersOf({ members, states }: GroupMembers): readonly NodeRef[] {
  return states?.filter(({ isVoter }) => isVoter) ?? members;
}

function groupsOf({ om, scm }: Observations): (readonly [name: string, group: GroupMembers])[] {
  return [...(om ? [['OM', om] as const] : []), ...(scm ? [['SCM', scm] as const] : [])];
}

function nodeFindings(observed: Observations, reply: NodeReply, down: Set<string>): Finding[] {
  const { id, address } = reply.node;
  const groups = groupsOf(observed).filter(([, { members }]) =>
    members.some((one) => one.id === id),
  );
  if (reply.failure !== undefined) {
    const isReported = observed.storage?.findings.some(({ what }) =>
      what.startsWith(`${address} `),
    );
    if (groups.length === 0 && isReported === true) return [];
    const names = groups.map(([name]) => name).join(' and the ');
    const who = groups.length === 0 ? address : `${address}, a member of the ${names},`;
    const remove = `kontiki-objectstore node remove ${address}`;
    const next = `Start it. If it is permanently lost, run \`${remove}\``;
    return [warning(`${who} does not answer: ${reply.failure}`, next)];
  }
  const findings = (reply.findings ?? [])
    .filter(({ peer }) => peer === undefined || !down.has(peer))
    .map(({ severity, what, next }) => ({ severity, what, next }));
  if (reply.isOutdated === true) {
    const what = `${address} runs an earlier release, which cannot check its disks and clock`;
    findings.push(warning(what, 'Upgrade it'));
  }
  for (const [name, { states }] of groups) {
    const { health = 'healthy', detail } = states?.find((state) => state.id === id) ?? {};
    if (health === 'healthy') continue;
    const how = {
      behind: 'is behind in',
      failed: 'does not serve',
      unreachable: 'is cut off from',
    };
    const next =
      'Wait if it has just started. Otherwise read its log, and check its ports and disk';
    findings.push(warning(`${address} ${how[health]} the ${name}: ${detail}`, next));
  }
  return [...findings, ...clockFindings(observed.clock, reply)];
}

function clockFindings(clock: Clock | undefined, { node, offsetMs }: NodeReply): Finding[] {
  if (clock === undefined || offsetMs === undefined || clock.doubt?.kind === 'jump') return [];
  const errorMs = offsetMs - clock.offsetMs;
  if (Math.abs(errorMs) <= clock.toleranceMs) return [];
  const how = `${durationText(Math.abs(errorMs))} ${errorMs > 0 ? 'ahead of' : 'behind'}`;
  const what = `The clock of ${node.address} is ${how} the OM's time`;
  return [warning(what, 'Correct the clock that is wrong, for example with NTP')];
}

/** A store of several nodes should survive the loss of any one. */
function sizeFindings(observed: Observations): Finding[] {
  const texts = new Map<string, string[]>();
  for (const [name, group] of groupsOf(observed)) {
    const voters = votersOf(group);
    const isMeantToGrow = group.members.length > 1 || observed.replies.length > 2;
    if (voters.length > 2 || !isMeantToGrow) continue;
    const text =
      voters.length === 2
        ? 'has two members, and stops when either is down'
        : `has one voter, and stops when ${voters[0]?.address} is down`;
    texts.set(text, [...(texts.get(text) ?? []), name]);
  }
  const next = 'Join nodes with the roles om and scm until three of them run';
  return [...texts].map(([text, [first, second]]) =>
    warning(`the ${first} ${text}${second ? `, as does the ${second}` : ''}`, next),
  );
}
