/** The leader's picture of the cluster: the stored rows, and what heartbeats have told it. */
import type { Usage } from '../../model/balance.js';
import type { NodeRef } from '../../model/blocks.js';
import type { Redundancy } from '../../model/redundancy.js';
import type { Tolerance } from '../../rpc/api/coding-api.js';
import type {
  DatanodeCommand,
  DiskReport,
  PipelineReport,
  ReplicaReport,
  ReportPage,
} from '../../rpc/api/heartbeat-api.js';
import type { ContainerStatus } from '../../rpc/api/scm-api.js';
import type { Census } from '../nodes/census.js';
import type { NodeReplicas, ReplicaIndex } from '../nodes/replica-index.js';
import type { ShardIndex } from '../nodes/shard-index.js';
import type { PipelineTable } from '../pipelines/pipeline-table.js';
import type { ScmSettings } from '../settings.js';
import type { ContainerTable } from './container-table.js';
import type { ContainerRow, NodeRow, PipelineRow } from './rows.js';

export type Liveness = 'responsive' | 'silent' | 'stale' | 'dead';

type CopyFailure = { count: number; retryAtMs: number; message: string };

export class NodeState {
  row: NodeRow;
  /** Differs between nodes, and grows in the order in which this leader came to know them. */
  readonly ordinal: number;
  /** From its id; see `scatter`. */
  readonly seed: number;
  liveness: Liveness;
  /** This leader has a full report from the node's current process. */
  hasReported = false;
  /** Absent until this leader hears from the node. */
  startId: string | undefined;
  /** The `serial` of the latest heartbeat of that process. */
  serial = 0;
  /** The last heartbeat, or else the start of this leadership. */
  heardAtMs: number;
  /** When the node last started or came back. */
  returnedAtMs: number;
  disks: readonly DiskReport[] = [];
  /** Of its emptiest disk that takes new containers. */
  freeBytes = 0;
  /** Of all its disks. One that is being emptied adds no capacity. */
  usage: Usage = { usedBytes: 0, capacityBytes: 0 };
  /** Set once this leader has seen that it is in maintenance. */
  maintenanceEndsAtMs: number | undefined;
  bytesWritten = 0;
  bytesRead = 0;
  /** It changes through `PipelineTable.setReports`. */
  pipelines: ReadonlyMap<string, PipelineReport> = new Map();
  readonly replicas: NodeReplicas<NodeState>;
  /** Includes each of its replicas whose container the SCM does not have. */
  readonly unknown = new Set<number>();
  /** The ids under which it holds other containers than the SCM's. Nothing touches those. */
  readonly foreign = new Set<number>();
  /** Those of them that the full report in progress has not named yet. */
  unconfirmedForeign = new Set<number>();
  /** Of its latest full report, if that came in pages. */
  lastPage: ReportPage | undefined;
  /** See `Heartbeat.level`. */
  level = 1;
  knowsShards = false;
  /** Since its start, it was seen to have the data that it should hold. */
  hasCaughtUp = false;
  /** The bytes copied so far, by container. It changes through `Copies`. */
  readonly replications = new Map<number, number>();
  readonly replicationFailures = new Map<number, CopyFailure>();
  /** Containers that may have a command for this node. */
  readonly work = new Set<number>();
  /** Containers that it may have to copy, by urgency; moves come last. */
  readonly repairs = Array.from({ length: MOVE_URGENCY + 1 }, () => new Set<number>());

  constructor(row: NodeRow, ordinal: number, nowMs: number, index: ReplicaIndex<NodeState>) {
    this.row = row;
    this.ordinal = ordinal;
    this.seed = Number.parseInt(row.id.slice(0, 8), 16) | 0;
    this.liveness = row.isDead ? 'dead' : 'responsive';
    this.heardAtMs = nowMs;
    this.returnedAtMs = nowMs;
    this.replicas = index.createList(() => this);
  }
}

export interface PipelineState {
  row: PipelineRow;
  /** When it entered its state, as far as this leader knows. */
  sinceMs: number;
  /** The last time that it had a leader, or too few members to elect one. */
  leaderSeenAtMs: number;
  /** Its containers that are open or closing. */
  readonly containerIds: Set<number>;
  /** Those that it had when it began to close. */
  drainingIds: readonly number[];
}

/** A replica or a shard on a node. */
export interface Holder {
  readonly node: NodeState;
  readonly report: ReplicaReport;
}

export interface Order {
  readonly node: NodeState;
  readonly command: DatanodeCommand;
}

/** The holders that stay when the others are deleted, and since when they have been intact. */
export interface Survivors {
  readonly holders: readonly Holder[];
  readonly sinceMs: number;
}

/** See `balancer.ts`. */
export interface Move {
  readonly from: NodeState;
  readonly to: NodeState;
  readonly bytes: number;
  readonly sinceMs: number;
}

export interface CodedCondition {
  /** -1 if it cannot be read now, and infinite if it has no block. */
  readonly survives: Tolerance;
  /** It would survive the loss of any folder, and not that of any node. */
  readonly isCrowded: boolean;
  /** With this many drives, the one node that has its shards could spread them better. */
  readonly spreadsOver: number;
  /** Those without which it could not be read. */
  readonly neededNodes: readonly NodeState[];
  readonly neededZones: readonly string[];
  /** The nodes that build one of its shards, or should repair one. */
  readonly builders: readonly NodeState[];
  readonly wholeBytes: number;
  readonly storedBytes: number;
}

/** What the leader remembers of a container whose present encoding is a shard set. */
export interface CodingState {
  condition?: CodedCondition | undefined;
  /** Of a container that this leader has opened: the shards that are not reported yet. */
  unopened?: Map<number, NodeState>;
  /** What its shards held when they last gave a reason for an audit. */
  auditedFingerprint?: number;
}

export function codingOf(container: ContainerState): CodingState {
  container.coding ??= {};
  return container.coding;
}

export interface ContainerState {
  row: ContainerRow;
  /** When it entered its state, as far as this leader knows. */
  sinceMs: number;
  health: ContainerStatus['health'];
  /** While it is under-replicated: the running nodes that have it intact. */
  holders: readonly NodeState[];
  /** See `Condition`. */
  isCorrupt: boolean;
  /** The zone of all its holders, if they share one. */
  soleZone: string | undefined;
  survivors: Survivors | undefined;
  coding: CodingState | undefined;
  /** Changes with each reason for an audit. */
  auditId: number;
  audit: { readonly lostBlocks: number; readonly atMs: number } | undefined;
}

/** What decisions are made from. */
export interface ClusterView {
  readonly settings: ScmSettings;
  /** The time since this leadership began, without pauses of this process. */
  readonly nowMs: number;
  readonly replicas: number;
  readonly policy: Redundancy | undefined;
  /** The space that uploads leave on each node for the conversions that are about to run. */
  readonly reservedBytes: number;
  readonly shards: Pick<ShardIndex, 'has' | 'idsOf' | 'ownerOf'>;
  readonly nodes: ReadonlyMap<string, Readonly<NodeState>>;
  readonly pipelines: Pick<PipelineTable, 'get' | 'values' | 'isReported'>;
  readonly containers: Pick<ContainerTable, 'size' | 'get' | 'has' | 'ids' | 'values'>;
  readonly census: Census;
  readonly index: Pick<ReplicaIndex<NodeState>, 'of' | 'holdersIfEqual'>;
  readonly copies: { targetsOf(containerId: number): readonly NodeState[] };
  readonly moves: ReadonlyMap<number, Move>;
}

export const MAX_REPLICAS = 3;
/** The urgency of the balancer's copies, which is below that of every repair. */
export const MOVE_URGENCY = MAX_REPLICAS + 1;

export const majorityOf = (count: number): number => Math.floor(count / 2) + 1;

export const refOf = ({ row }: NodeState): NodeRef => ({ id: row.id, address: row.address });

export const nodeOf = ({ node }: { readonly node: NodeState }): NodeState => node;

/** Its reports are current, and it will receive commands. */
export const isLive = (node: NodeState): boolean =>
  node.hasReported && node.liveness === 'responsive';

/** It runs, or has been away only briefly. */
export const isHealthy = (node: NodeState): boolean =>
  node.liveness === 'responsive' || node.liveness === 'silent';

/** It may hold replicas that this leader does not know of, and is not written off. */
export const hasYetToReport = (node: NodeState): boolean =>
  !node.hasReported && node.liveness !== 'dead';

export const isInService = (node: NodeState): boolean => node.row.service === 'inService';

export const isServing = (node: NodeState): boolean => isLive(node) && isInService(node);

/** It is in maintenance. */
export const isPaused = (node: NodeState): boolean => node.row.maintenance !== undefined;

export const isFull = (view: ClusterView, node: NodeState): boolean =>
  node.hasReported && node.freeBytes < view.settings.minFreeBytes + view.reservedBytes;

/** Whether a node can start a copy of the replica or shard `id` that takes this much space. */
export function mayCopy(view: ClusterView, node: NodeState, id: number, bytes: number): boolean {
  if (!isServing(node) || node.foreign.has(id) || node.freeBytes < bytes) return false;
  return (node.replicationFailures.get(id)?.retryAtMs ?? 0) <= view.nowMs;
}

/** The members that have not been removed from the cluster. */
export function membersOf(view: ClusterView, pipeline: PipelineState): NodeState[] {
  return pipeline.row.members
    .map(({ id }) => view.nodes.get(id))
    .filter((node) => node !== undefined);
}

export function leaderOf(view: ClusterView, pipeline: PipelineState): NodeState | undefined {
  const leaders = membersOf(view, pipeline).filter(
    (node) => isLive(node) && node.pipelines.get(pipeline.row.id)?.isLeader === true,
  );
  return leaders.sort((a, b) => b.heardAtMs - a.heardAtMs)[0];
}

/** As far as is known, enough members run to commit a write. */
export function hasQuorum(view: ClusterView, pipeline: PipelineState): boolean {
  const running = membersOf(view, pipeline).filter(
    (node) =>
      node.liveness === 'responsive' && (!node.hasReported || node.pipelines.has(pipeline.row.id)),
  );
  return running.length >= majorityOf(pipeline.row.members.length);
}
