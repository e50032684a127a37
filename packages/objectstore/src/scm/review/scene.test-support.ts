/** One container on a few nodes at one moment, for the tests of single decisions. */

import assert from 'node:assert/strict';
import { NULL_LOGGER } from 'kontiki';
import type { ShardSet } from '../../model/pieces.js';
import type { PipelineReport, ReplicaReport } from '../../rpc/api/heartbeat-api.js';
import { Cluster } from '../cluster.js';
import { DEFAULT_SCM_SETTINGS } from '../settings.js';
import { committedRows } from '../state/committed-rows.test-support.js';
import type { ClusterRow, ContainerRow, NodeRow } from '../state/rows.js';
import type { Holder, NodeState } from '../state/state.js';
import { type Holders, holdersOf } from './holders.js';

export const NOW_MS = 10_000_000;
export const FREE_BYTES = 1e9;
/** The shards 10, 11 and 12. */
export const SET: ShardSet = { k: 2, m: 1, firstId: 10 };
export const CODED = { layout: SET };

/** A node. By default it runs, and has a closed replica with one block of 100 bytes. */
export interface Member extends Partial<ReplicaReport> {
  /** It has no replica. */
  readonly isBare?: true;
  /** The reports of further replicas or shards on it. */
  readonly more?: readonly Partial<ReplicaReport>[];
  /** The id that it is copying. */
  readonly copies?: number;
  /** Its report of the container's pipeline. */
  readonly pipeline?: Partial<PipelineReport>;
  readonly row?: Partial<NodeRow>;
  readonly node?: Partial<NodeState>;
}

export const BARE: Member = { isBare: true };
export const CORRUPT: Member = { isCorrupt: true };
export const SILENT: Member = { node: { liveness: 'silent' } };
export const STALE: Member = { node: { liveness: 'stale' } };
export const DEAD: Member = { node: { liveness: 'dead' } };
export const UNREPORTED: Member = { isBare: true, node: { hasReported: false } };
export const LEAVING: Member = { row: { service: 'decommissioning' } };
export const PAUSED: Member = { row: { maintenance: { untilMs: 1e9, durationMs: 1e9 } } };
export const WRITING: Member = { state: 'open', pipeline: {} };

/** The report of the shard at `position` of a set. */
export function shard(position: number, change: Member = {}, set = SET): Member {
  const report = { containerId: set.firstId + position, shard: { ...set, ownerId: 1 } };
  return { ...report, usedBytes: 50, wholeBytes: 100, diskId: 'd', ...change };
}

/** The three shards of `SET`, each with its change. */
export const shards = (...changes: Member[]): Member[] =>
  [0, 1, 2].map((position) => shard(position, changes[position]));

export interface Setting extends Partial<ContainerRow> {
  /** By default, the cluster wants three replicas. */
  readonly cluster?: Partial<ClusterRow>;
  /** How many of the first nodes are the members of the container's pipeline, if that exists. */
  readonly members?: number;
}

export type Scene = Holders & { readonly view: Cluster };

const REPLICA: ReplicaReport = {
  containerId: 1,
  state: 'closed',
  commitSequenceId: 10,
  usedBytes: 100,
  blockCount: 1,
  deletionSequence: 0,
};
const DISK = { id: 'd', path: '/d', capacityBytes: 2e9, usedBytes: 0, freeBytes: FREE_BYTES };

/**
 * A node with the disks 0, 1 and so on, each on the drive of its letter. Capitals are read-only.
 */
export function onDrives(letters: string): Member {
  const disks = [...letters].map((letter, n) => {
    const device = letter.toLowerCase();
    const state = letter === device ? ('healthy' as const) : ('read-only' as const);
    const freeBytes = state === 'healthy' ? FREE_BYTES : 0;
    return { ...DISK, id: `${n}`, path: `/${n}`, device, state, freeBytes };
  });
  return { node: { disks, freeBytes: Math.max(...disks.map(({ freeBytes }) => freeBytes)) } };
}

const refAt = (position: number) => {
  const id = String.fromCharCode(97 + position);
  return { id, address: `${id}:1` };
};

/** The container has the id 1, and is closed by default. The nodes are a, b, c and so on. */
export function scene(nodes: readonly Member[], setting: Setting = {}): Scene {
  const { cluster: clusterRow, members = 0, ...change } = setting;
  const row: ContainerRow = {
    id: 1,
    state: 'closed',
    pipelineId: 'p',
    memberCount: 3,
    droppedDeletion: 0,
    lastDeletion: 0,
    pendingBlocks: 0,
    ...change,
  };
  const refs = Array.from({ length: members }, (_, position) => refAt(position));
  const stored = {
    cluster: { replicas: 3, nextContainerId: 100, nextLocalId: 1, ...clusterRow },
    nodes: [],
    removed: [],
    pipelines: members === 0 ? [] : [{ id: 'p', members: refs, state: 'open' } as const],
    containers: [row],
    tombstones: [],
  };
  const cluster = new Cluster(stored, {
    settings: DEFAULT_SCM_SETTINGS,
    random: { nextUint32: () => 0, bytes: (length) => new Uint8Array(length) },
    logger: NULL_LOGGER,
    wallTimeMs: () => 0,
    database: committedRows(),
    count: () => undefined,
  });
  for (const [position, member] of nodes.entries()) addNode(cluster, position, member);
  cluster.nowMs = NOW_MS;
  cluster.forgetCensus();
  return { ...holdersOf(cluster, cluster.containers.get(1)!), view: cluster };
}

function addNode(cluster: Cluster, position: number, member: Member): void {
  const { isBare, more = [], copies, pipeline, row, node: state, ...own } = member;
  const node = cluster.createNode({
    ...refAt(position),
    service: 'inService',
    isDead: false,
    ...row,
  });
  const running = { hasReported: true, heardAtMs: NOW_MS, level: 2, knowsShards: true };
  Object.assign(node, running, { freeBytes: FREE_BYTES, disks: [DISK] }, state);
  for (const report of isBare ? more : [own, ...more]) {
    node.replicas.set({ ...REPLICA, ...report });
    if (report.shard !== undefined) cluster.shards.add(1, report.containerId!);
  }
  if (copies !== undefined) cluster.copies.set(node, copies, 0);
  if (pipeline) cluster.pipelines.setReports(node, [{ id: 'p', isLeader: false, ...pipeline }]);
}

/** The ids of nodes as one text, such as `ac`. */
export const named = (all: readonly (NodeState | Pick<Holder, 'node'>)[] = []): string =>
  all.map((one) => ('node' in one ? one.node : one).row.id).join('');

/** Asserts the result of a decision in the scene of each row. A failure shows the row's number. */
export function assertDecisions<Result>(
  decide: (holders: Scene) => Result,
  rows: readonly (readonly [expected: Result, nodes: readonly Member[], setting?: Setting])[],
): void {
  assert.deepEqual(
    rows.map(([, nodes, setting], at) => `${at}: ${JSON.stringify(decide(scene(nodes, setting)))}`),
    rows.map(([expected], at) => `${at}: ${JSON.stringify(expected)}`),
  );
}
