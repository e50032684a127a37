import { sleep } from '../../common/time.js';
import type { NodeRef } from '../../model/blocks.js';
import { isStoreError, messageOf, problemOf, textDetailOf } from '../../model/errors.js';
import type { Finding } from '../../model/findings.js';
import { finding } from '../../model/findings.js';
import type { TaskStatus } from '../../model/tasks.js';
import { counted } from '../../model/text.js';
import type { GroupMembers } from '../../rpc/api/group-api.js';
import {
  INSPECT_TIMEOUT_MS,
  inspectNode,
  type MetadataReport,
  type ScrubStatus,
} from '../../rpc/api/node-api.js';
import type { OmStatistics } from '../../rpc/api/om-api.js';
import type { WebhookStatus } from '../../rpc/api/protection-api.js';
import type { StorageStatus } from '../../rpc/api/scm-api.js';
import type { SiteStatus } from '../../rpc/api/site-api.js';
import type { CallOptions } from '../../rpc/control/service.js';
import type { ClusterClient } from '../cluster-client.js';
import { backupKeyFindings, keyGenerationOf } from './backup-findings.js';
import { causesFirst } from './causes.js';
import { importFindings } from './import-findings.js';
import { boundByMetadata, type LossOutcome, lossesOf } from './losses.js';
import { type Clock, memberFindings, type NodeReply } from './member-findings.js';
import { policyFindings } from './policy-findings.js';
import { DETACHED, readSite, siteFindings } from './site-findings.js';

export type { Finding, FindingFields } from '../../model/findings.js';

/** A part is absent if its service did not reply; `findings` then says why. */
export interface ClusterStatus {
  /** Names the format of this report and its version. */
  readonly schema: 'kontiki.objectstore.status/1';
  /** Identifies the cluster, and is the same on all its nodes. */
  readonly clusterId: string;
  /** The members of the OM, and what it holds. */
  readonly om?: GroupMembers & OmStatistics;
  /** The members of the SCM. */
  readonly scm?: GroupMembers;
  /** The datanodes and the containers, as the SCM sees them. */
  readonly storage?: StorageStatus;
  /** What each node that replies says of itself. */
  readonly nodes?: readonly NodeSummary[];
  /** When the latest backup of the metadata on the disks of a running node was made. */
  readonly backupMs?: number;
  /** What the loss of any one node would mean now, and that of each zone. */
  readonly losses?: readonly LossOutcome[];
  /** The copy at another site. Absent if the store neither keeps nor follows one. */
  readonly site?: SiteStatus;
  /** Absent if there are none. */
  readonly webhooks?: readonly WebhookStatus[];
  /** All of them: errors first, and among equals those that name a disk. Empty if all is well. */
  readonly findings: readonly Finding[];
}

/** What a running node says of itself. */
export interface NodeSummary extends NodeRef {
  /** Absent if it runs 0.1.0. */
  readonly release?: string;
  /** How far its clock is ahead of the OM's time. */
  readonly clockOffsetMs?: number;
  /** That of its options. */
  readonly zone?: string;
  /** Of its datanode. */
  readonly scrub?: ScrubStatus;
  /** The space that deleted blocks still take in its packs. Absent in 0.3.0 and earlier. */
  readonly deadBytes?: number;
  /** Its background work. Absent in 0.3.0 and earlier. */
  readonly tasks?: readonly TaskStatus[];
  /** Absent if it runs 0.2.0 or earlier, which keeps its metadata in `--dir` alone. */
  readonly metadata?: MetadataReport;
}

export type StatusSource = Pick<
  ClusterClient,
  'om' | 'scm' | 'clusterId' | 'connections' | 'runtime'
>;

const STATUS_TIMEOUT_MS = 6000;
const LATE_EVENT_MS = 60_000;
/** The audits after a restart usually take less, and are then not worth a warning. */
const AUDIT_WAIT_MS = 2000;

const FROZEN = finding(
  'Frozen',
  {},
  'Deletion and expiry are frozen, so no space is freed',
  'After a restore, `kontiki-objectstore fsck` names the lost keys and the leaked blocks. When ' +
    'the incident is over, run `kontiki-objectstore unfreeze`, after which no backup brings ' +
    'deleted keys back',
);

export async function readStatus(
  cluster: StatusSource,
  signal: AbortSignal | undefined,
): Promise<ClusterStatus> {
  const [{ status }, ofPolicies, ofImports] = await Promise.all([
    examineCluster(cluster, signal),
    policyFindings(cluster.om, { timeoutMs: STATUS_TIMEOUT_MS, signal }),
    importFindings(cluster.om, { timeoutMs: STATUS_TIMEOUT_MS, signal }),
  ]);
  return { ...status, findings: [...status.findings, ...ofPolicies, ...ofImports] };
}

/** The status, and the replies of the single nodes that it rests on. */
export async function examineCluster(
  cluster: StatusSource,
  signal: AbortSignal | undefined,
): Promise<{ readonly status: ClusterStatus; readonly replies: readonly NodeReply[] }> {
  const { om, scm, clusterId } = cluster;
  const options = { timeoutMs: STATUS_TIMEOUT_MS, signal };
  const fresh = { isFresh: true };
  const [names, blocks] = await Promise.allSettled([
    Promise.all([
      om.call('getMembers', fresh, options),
      om.call('getStatistics', {}, options),
      readClock(cluster, options),
      readWebhooks(cluster, options),
      keyGenerationOf(om, options),
      readSite(om, options),
    ]),
    Promise.all([scm.call('getMembers', fresh, options), readStorage(cluster, options)]),
  ]);
  signal?.throwIfAborted();
  const [omGroup, statistics, clock, webhooks = [], keyGeneration, { site, isDetached } = {}] =
    names.status === 'fulfilled' ? names.value : [];
  const [scmGroup, storage] = blocks.status === 'fulfilled' ? blocks.value : [];
  const all = [
    ...(omGroup?.members ?? []),
    ...(scmGroup?.members ?? []),
    ...(storage?.nodes ?? []),
  ];
  const nodes = new Map(all.map(({ id, address }) => [id, { id, address }]));
  const replies = await Promise.all([...nodes.values()].map((node) => ask(cluster, node, signal)));
  signal?.throwIfAborted();
  const nowMs = cluster.runtime.clock.nowMs() + (clock?.offsetMs ?? 0);
  const findings = [
    ...(names.status === 'rejected' ? [silent('om', names.reason)] : []),
    ...(blocks.status === 'rejected' ? [silent('scm', blocks.reason)] : []),
    ...memberFindings({ om: omGroup, scm: scmGroup, storage, clock, replies }),
    ...(storage?.findings ?? []),
    ...webhooks.flatMap((one) => webhookFindings(one, nowMs)),
    ...(isDetached ? [DETACHED] : siteFindings(site, nowMs)),
    ...backupKeyFindings(keyGeneration, replies),
    ...(statistics?.isFrozen || storage?.isFrozen ? [FROZEN] : []),
  ];
  const losses =
    omGroup && scmGroup && storage && lossesOf({ om: omGroup, scm: scmGroup, storage, replies });
  const status: ClusterStatus = {
    schema: 'kontiki.objectstore.status/1',
    clusterId,
    ...(omGroup && statistics && { om: { ...omGroup, ...statistics } }),
    ...(scmGroup &&
      storage && {
        scm: scmGroup,
        storage: boundByMetadata(storage, [omGroup, scmGroup], replies),
      }),
    ...summaryOf(replies, clock),
    ...(webhooks.length > 0 && { webhooks }),
    ...(site && { site }),
    ...(losses && { losses }),
    findings: causesFirst(findings, storage),
  };
  return { status, replies };
}

function summaryOf(replies: readonly NodeReply[], clock: Clock | undefined) {
  const reached = replies.filter(({ failure }) => failure === undefined);
  const nodes = reached.map((reply): NodeSummary => {
    const { node, release, offsetMs, zone, scrub, deadBytes, tasks, metadata } = reply;
    const isKnown = offsetMs !== undefined && clock !== undefined;
    const offset = isKnown && { clockOffsetMs: Math.round(offsetMs - clock.offsetMs) };
    return {
      ...node,
      ...(release && { release }),
      ...offset,
      ...(zone && { zone }),
      ...(scrub && { scrub }),
      ...(deadBytes !== undefined && { deadBytes }),
      ...(tasks && { tasks }),
      ...(metadata && { metadata }),
    };
  });
  const times = reached.flatMap(({ backupMs }) => backupMs ?? []);
  return { nodes, ...(times.length > 0 && { backupMs: Math.max(...times) }) };
}

async function readStorage(
  { scm, runtime }: StatusSource,
  options: CallOptions,
): Promise<StorageStatus> {
  const deadlineMs = runtime.clock.nowMs() + AUDIT_WAIT_MS;
  for (;;) {
    const storage = await scm.call('getStatus', {}, options);
    const isAllThatLacks = (storage.pendingAudits ?? 0) > 0 && storage.findings.length === 1;
    if (!isAllThatLacks || runtime.clock.nowMs() >= deadlineMs) return storage;
    await sleep(runtime, 100, options.signal);
  }
}

async function readWebhooks(
  { om }: StatusSource,
  options: CallOptions,
): Promise<readonly WebhookStatus[]> {
  try {
    return (await om.call('listWebhooks', {}, options)).items;
  } catch (error) {
    // Release 0.1.0 has none.
    if (isStoreError(error, 'NotSupported')) return [];
    throw error;
  }
}

function webhookFindings(webhook: WebhookStatus, nowMs: number): Finding[] {
  const { name, backlog, maxBacklog, dropsWhenFull, oldestMs = nowMs } = webhook;
  const isFull = backlog >= maxBacklog;
  if (!isFull && nowMs - oldestMs < LATE_EVENT_MS) return [];
  const effect = dropsWhenFull
    ? 'further events are dropped'
    : 'changes to its buckets are refused';
  const behind = `The webhook ${name} is ${counted(backlog, 'event')} behind`;
  const what = isFull ? `${behind}, so ${effect}` : behind;
  const next =
    `\`kontiki-objectstore webhook backlog ${name}\` says why. Start the receiver, correct it ` +
    'with `webhook add`, or give up the events that it refuses with `webhook drop`';
  const code = isFull ? 'WebhookFull' : 'WebhookBehind';
  return [finding(code, { webhook: name, events: backlog }, what, next)];
}

/** Undefined if the leader runs 0.1.0. */
async function readClock(
  { om, runtime }: StatusSource,
  options: CallOptions,
): Promise<Clock | undefined> {
  try {
    const time = await om.call('getTime', {}, options);
    return { ...time, offsetMs: time.timeMs - runtime.clock.nowMs() };
  } catch (error) {
    if (isStoreError(error, 'NotSupported')) return undefined;
    throw error;
  }
}

async function ask(
  { connections, clusterId, runtime }: StatusSource,
  node: NodeRef,
  signal: AbortSignal | undefined,
): Promise<NodeReply> {
  try {
    const options = { clusterId, nodeId: node.id, timeoutMs: INSPECT_TIMEOUT_MS, signal };
    const { id, wallTimeMs, ...rest } = await inspectNode(connections, node.address, options);
    if (id !== node.id) return { node, failure: `another node, ${id}, answers at its address` };
    return { node, offsetMs: wallTimeMs - runtime.clock.nowMs(), ...rest };
  } catch (error) {
    if (isStoreError(error, 'NotSupported')) return { node, isOutdated: true };
    // The finding names the node, so the transport's words need not repeat its address.
    const why = textDetailOf(error, 'why') ?? messageOf(error);
    return { node, failure: why.replaceAll(`${node.address}: `, '') };
  }
}

function silent(service: 'om' | 'scm', error: unknown): Finding {
  const next =
    `start the nodes that are down: the ${service.toUpperCase()} needs a majority of its ` +
    'members. If they are permanently lost, run `kontiki-objectstore recover` on one that is left';
  return finding('ServiceUnavailable', { service }, problemOf(error), next);
}
