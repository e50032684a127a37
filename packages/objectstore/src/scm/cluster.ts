import type { Logger, Random } from 'kontiki';
import { CODED_VERSION, FORMAT } from '../db/format.js';
import { numberKey } from '../db/keys.js';
import type { Table } from '../db/types.js';
import { StoreError } from '../model/errors.js';
import { shardIdsOf } from '../model/pieces.js';
import { type Code, type Redundancy, widthOf } from '../model/redundancy.js';
import { assertRule } from '../model/rules.js';
import type { PipelineReport } from '../rpc/api/scm-api.js';
import { ShardIndex } from './coding/shard-index.js';
import { isMisplaced, soleZoneOf } from './placement/zones.js';
import { assertDeletable } from './review/deletion-rule.js';
import type { Condition } from './review/health.js';
import { reportedOf } from './review/holders.js';
import { Reviews } from './review/reviews.js';
import type { ScmSettings } from './settings.js';
import { type Census, takeCensus } from './state/census.js';
import { ContainerTable, isPlain, NOBODY, newContainer } from './state/container-table.js';
import { Copies } from './state/copies.js';
import { IdMap } from './state/id-map.js';
import { ReplicaIndex } from './state/replica-index.js';
import {
  CLUSTER,
  type ClusterRow,
  CONTAINERS,
  type ContainerRow,
  DELETED,
  keptAfterOf,
  NODES,
  type NodeRow,
  PIPELINES,
  type PipelineRow,
  type RowChange,
  SCM_DEFINITION,
  type StoredRows,
  TOMBSTONES,
  type Tombstone,
} from './state/rows.js';
import {
  type ClusterView,
  type ContainerState,
  type Move,
  type NodeState,
  newNode,
  type PipelineState,
} from './state/state.js';

export type ScmEvent =
  | 'heartbeats'
  | 'reviews'
  | 'pipelinesCreated'
  | 'pipelinesClosed'
  | 'syncsStarted'
  | 'syncsFailed'
  | 'movesStarted'
  | 'conversions'
  | 'blocksDeleted';

export interface ClusterOptions {
  readonly settings: ScmSettings;
  readonly random: Random;
  /** Draws the leaps of ids instead of `random`. */
  readonly idRandom?: Pick<Random, 'nextUint32'> | undefined;
  readonly logger: Logger;
  /** Only for the end of a maintenance. */
  wallTimeMs(): number;
  /** A row of `DELETIONS`, if it is committed. */
  readDeletion(key: string): readonly number[] | undefined;
  count(event: ScmEvent, amount: number): void;
}

type Counter = 'nextContainerId' | 'nextLocalId';

/** The highest id, and the longest leap, of each counter. */
const ID_SPACES = {
  nextContainerId: { maxId: 2 ** 48, maxLeap: 2 ** 28 },
  nextLocalId: { maxId: Number.MAX_SAFE_INTEGER, maxLeap: 2 ** 32 },
} as const;

const STATE_ORDER = { open: 0, closing: 1, closed: 2 } as const;

function assertSuccessor(before: ContainerRow, row: ContainerRow): void {
  const isForward = STATE_ORDER[row.state] >= STATE_ORDER[before.state];
  assertRule(isForward, 'O-1', `container ${row.id} would be ${row.state} again`);
  assertRule(row.pipelineId === before.pipelineId, 'O-1', `container ${row.id} changes its origin`);
  const [keptAfter, keptBefore] = [keptAfterOf(row), keptAfterOf(before)];
  const isKept = keptAfter === keptBefore || (keptAfter > keptBefore && row.state === 'closed');
  const isOrdered = keptAfter <= row.droppedDeletion && row.droppedDeletion <= row.lastDeletion;
  assertRule(
    isKept && isOrdered && row.lastDeletion >= before.lastDeletion,
    'O-9',
    `container ${row.id} would lose some of its deletions`,
  );
}

/** The leader's state. Rows change through its methods, which record the changes for the log. */
export class Cluster implements ClusterView {
  readonly options: ClusterOptions;
  readonly settings: ScmSettings;
  readonly nodes = new Map<string, NodeState>();
  readonly pipelines = new Map<string, PipelineState>();
  readonly containers = new ContainerTable();
  readonly tombstones = new IdMap<Tombstone>();
  readonly index = new ReplicaIndex<NodeState>();
  readonly shards = new ShardIndex();
  /** The containers whose present form is shards, and those of them that are open. */
  readonly coded = new Set<ContainerState>();
  readonly openCoded = new Set<ContainerState>();
  /** The closed containers with another form than their policy's, and those that have a plan. */
  readonly unconverted = new Set<number>();
  readonly converting = new Set<ContainerState>();
  reservedBytes = 0;
  readonly copies: Copies;
  readonly reviews: Reviews = new Reviews(this);
  /** The containers that are under-replicated. */
  readonly lacking = new Set<ContainerState>();
  /** The closed ones whose replicas could be in more zones. */
  readonly misplaced = new IdMap<ContainerState>();
  /** The number of containers that have all their holders in each zone. */
  readonly confined = new Map<string, number>();
  /** By container; see `balancer.ts`. */
  readonly moves = new Map<number, Move>();
  /** Those that need an audit, or are missing. */
  readonly suspects = new Set<ContainerState>();
  /** The containers of each health, and the blocks in the deleted-block log. */
  readonly totals = { healthy: 0, underReplicated: 0, overReplicated: 0, missing: 0, pending: 0 };
  /** The pipelines in each state. */
  readonly pipelineCounts = { allocated: 0, open: 0, closing: 0 };
  /** Pipelines that may have too few open containers. */
  readonly depleted = new Set<PipelineState>();
  /** A node or a pipeline has changed since the pipelines were last placed. */
  needsPlacement = true;
  nowMs = 0;
  #row: ClusterRow;
  #changes: RowChange[] = [];
  /** The counters that have yet to leap in this leadership. */
  readonly #unleapt = new Set<Counter>();
  #lastAuditId: number;
  #lastOrdinal = 0;
  #isMarkedCoded = false;
  #census: Census | undefined;
  #zoneCount: number;
  /** By the id of each member. */
  readonly #memberships = new Map<string, Set<PipelineState>>();
  /** The number of nodes that report each pipeline. */
  readonly #reporters = new Map<string, number>();

  constructor(rows: StoredRows, options: ClusterOptions) {
    this.options = options;
    this.settings = options.settings;
    this.#row = rows.cluster ?? { replicas: 1, nextContainerId: 1, nextLocalId: 1 };
    if (rows.cluster !== undefined) this.#unleapt.add('nextContainerId').add('nextLocalId');
    // A small integer needs no memory of its own in each container.
    this.#lastAuditId = Buffer.from(options.random.bytes(4)).readUInt32BE() >>> 2;
    this.copies = new Copies(options.settings);
    for (const row of rows.nodes) this.#addNode(row);
    for (const row of rows.pipelines) this.#addPipeline(row);
    this.#zoneCount = this.census.zoneCount;
    this.load(rows);
  }

  /** Adds more of the stored rows, before the first heartbeat. */
  load({ containers, tombstones }: Pick<StoredRows, 'containers' | 'tombstones'>): void {
    const { index } = this;
    for (const tombstone of tombstones) {
      const { origin } = tombstone;
      const shared =
        origin === undefined ? tombstone : { ...tombstone, origin: index.share(origin) };
      this.tombstones.set(tombstone.id, shared);
    }
    for (const row of containers) {
      if (isPlain(row)) {
        this.containers.addPacked(row);
        this.totals.healthy++;
        continue;
      }
      this.#addContainer({ ...row, pipelineId: index.share(row.pipelineId) });
      if (row.state === 'closed') continue;
      this.reviews.changed.add(row.id);
      const pipeline = this.pipelines.get(row.pipelineId);
      if (pipeline?.row.state === 'closing') pipeline.drainingIds = [...pipeline.containerIds];
    }
    index.expect(this.containers.size);
  }

  get census(): Census {
    this.#census ??= takeCensus(this);
    return this.#census;
  }

  /** Only between two calls, when no container is in a local variable. */
  packContainers(): void {
    const isHeld = (id: number): boolean =>
      this.reviews.unsettled.has(id) || this.misplaced.has(id) || this.shards.has(id);
    this.containers.pack(this.nowMs - this.settings.closeTimeoutMs, isHeld);
  }

  /** Free space changes all the time, without being noted. */
  forgetCensus(): void {
    this.#census = undefined;
  }

  /** Something about a node has changed that decisions depend on. */
  noteNode(node: NodeState): void {
    this.forgetCensus();
    this.needsPlacement = true;
    this.reviews.noteNode(node);
  }

  /** Where replicas belong depends on the number of zones, up to that of the replicas. */
  checkZones(): void {
    const [before, now] = [this.#zoneCount, this.census.zoneCount];
    this.#zoneCount = now;
    if (now !== before && Math.min(now, before) < this.replicas) this.noteSetting();
  }

  /** A setting has changed that every decision depends on. */
  noteSetting(): void {
    this.forgetCensus();
    this.needsPlacement = true;
    this.reviews.noteAll();
  }

  isInUse(pipelineId: string): boolean {
    return this.#reporters.has(pipelineId);
  }

  setReports(node: NodeState, reports: readonly PipelineReport[]): void {
    const before = node.pipelines;
    node.pipelines = new Map(reports.map((report) => [report.id, report]));
    const count = (id: string, amount: number): void => {
      const reporters = (this.#reporters.get(id) ?? 0) + amount;
      if (reporters > 0) this.#reporters.set(id, reporters);
      else this.#reporters.delete(id);
    };
    for (const id of node.pipelines.keys()) if (!before.has(id)) count(id, 1);
    for (const id of before.keys()) if (!node.pipelines.has(id)) count(id, -1);
  }

  pipelinesOf({ row }: NodeState): Iterable<PipelineState> {
    return this.#memberships.get(row.id) ?? [];
  }

  get row(): ClusterRow {
    return this.#row;
  }

  get replicas(): number {
    return this.#row.replicas;
  }

  get policy(): Redundancy | undefined {
    return this.#row.policy;
  }

  setPolicy(policy: Redundancy): void {
    if (policy !== 'replicas') this.#markCoded();
    this.update({ policy });
    this.noteSetting();
  }

  reserve(bytes: number): void {
    if (bytes === this.reservedBytes) return;
    this.reservedBytes = bytes;
    this.forgetCensus();
  }

  get changeCount(): number {
    return this.#changes.length;
  }

  /** The caller commits them before anything that was decided with them leaves the process. */
  takeChanges(): RowChange[] {
    const changes = this.#changes;
    this.#changes = [];
    return changes;
  }

  write<Row>(rows: Table<Row>, key: string, row: Row | null): void {
    this.#changes.push([rows.prefix, key, row]);
  }

  log(level: 'debug' | 'info' | 'warn', message: string): void {
    this.options.logger.log(level, message);
  }

  update(fields: Partial<ClusterRow>): void {
    this.#row = { ...this.#row, ...fields };
    this.write(CLUSTER, '', this.#row);
  }

  /**
   * Returns the first of `count` new ids. An SCM that was restored from a copy cannot know which
   * ids were given out after the copy was made, and it cannot know that it was restored. So the
   * first id of each leadership lies a random distance ahead, and two histories use different ids.
   */
  takeIds(counter: Counter, count: number): number {
    const { maxId, maxLeap } = ID_SPACES[counter];
    let first = this.#row[counter];
    if (this.#unleapt.delete(counter)) {
      const span = Math.min(maxLeap, Math.floor((maxId - first) / 1024));
      const { random, idRandom = random } = this.options;
      first += span > 0 ? idRandom.nextUint32() % span : 0;
    }
    if (first + count > maxId) {
      throw new StoreError('LimitExceeded', 'the cluster has used all its ids');
    }
    this.update({ [counter]: first + count });
    return first;
  }

  createNode(row: NodeRow): NodeState {
    const node = this.#addNode(row);
    this.updateNode(node, {});
    return node;
  }

  updateNode(node: NodeState, fields: Partial<NodeRow>): void {
    node.row = { ...node.row, ...fields };
    this.write(NODES, node.row.id, node.row);
    this.noteNode(node);
  }

  deleteNode(node: NodeState): void {
    this.reviews.noteRemoval(node);
    node.replicas.clear();
    this.copies.forget(node);
    this.setReports(node, []);
    this.nodes.delete(node.row.id);
    this.write(NODES, node.row.id, null);
    this.noteNode(node);
  }

  createPipeline(row: PipelineRow): void {
    this.#addPipeline(row);
    this.write(PIPELINES, row.id, row);
  }

  setPipelineState(pipeline: PipelineState, state: PipelineRow['state']): void {
    this.pipelineCounts[pipeline.row.state]--;
    this.pipelineCounts[state]++;
    this.needsPlacement = true;
    pipeline.row = { ...pipeline.row, state };
    pipeline.sinceMs = this.nowMs;
    this.write(PIPELINES, pipeline.row.id, pipeline.row);
  }

  deletePipeline(pipeline: PipelineState): void {
    const { row } = pipeline;
    for (const { id } of row.members) {
      const pipelines = this.#memberships.get(id);
      if (pipelines?.delete(pipeline) && pipelines.size === 0) this.#memberships.delete(id);
    }
    this.pipelineCounts[row.state]--;
    this.reviews.noteUnsettled();
    this.pipelines.delete(row.id);
    this.write(PIPELINES, row.id, null);
  }

  createContainer({ row }: PipelineState, policy?: Redundancy): void {
    const id = this.takeIds('nextContainerId', 1);
    this.#create({
      id,
      pipelineId: row.id,
      memberCount: row.members.length,
      ...(policy && { policy }),
    });
  }

  /** Opens a container as shards. `origin` stands where a pipeline's id would. */
  createCoded(origin: string, code: Code, policy: Redundancy | undefined): ContainerState {
    const id = this.takeIds('nextContainerId', 1 + widthOf(code));
    const layout = { ...code, firstId: id + 1 };
    return this.#create({
      id,
      pipelineId: origin,
      memberCount: 1,
      layout,
      ...(policy && { policy }),
    });
  }

  #create(
    row: Pick<ContainerRow, 'id' | 'pipelineId' | 'memberCount' | 'layout' | 'policy'>,
  ): ContainerState {
    const { id } = row;
    const isNew = !this.containers.has(id) && !this.tombstones.has(id);
    assertRule(isNew, 'O-17', `the container id ${id} would be used twice`);
    const deletions = { droppedDeletion: 0, lastDeletion: 0, pendingBlocks: 0 };
    const container = this.#addContainer({ ...row, state: 'open', ...deletions });
    this.updateContainer(container, {});
    return container;
  }

  /** For a container that only datanodes know. A tombstone with its id is from another history. */
  adoptContainer(row: ContainerRow): void {
    if (this.tombstones.delete(row.id)) {
      this.write(DELETED, numberKey(row.id), null);
      this.write(TOMBSTONES, numberKey(row.id), null);
    }
    this.updateContainer(this.#addContainer(row), {});
  }

  updateContainer(container: ContainerState, fields: Partial<ContainerRow>): void {
    const row = { ...container.row, ...fields };
    assertSuccessor(container.row, row);
    if (row.state !== container.row.state) {
      container.sinceMs = Math.floor(this.nowMs);
      const pipeline = this.pipelines.get(row.pipelineId);
      if (pipeline !== undefined) this.depleted.add(pipeline);
      if (row.state === 'closed') pipeline?.containerIds.delete(row.id);
    }
    this.totals.pending += row.pendingBlocks - container.row.pendingBlocks;
    container.row = row;
    this.#noteForms(container);
    if (row.layout === undefined) container.coding = undefined;
    if ((row.policy ?? row.layout ?? row.plan) !== undefined) this.#markCoded();
    this.#noteSuspicion(container);
    this.write(CONTAINERS, numberKey(row.id), row);
    this.reviews.changed.add(row.id);
  }

  /** Stops offering a container, or the owner of a shard, to writers, if it is open. */
  closeContainer(containerId: number): void {
    const container = this.containers.get(this.shards.ownerOf(containerId) ?? containerId);
    if (container?.row.state === 'open') this.updateContainer(container, { state: 'closing' });
  }

  /** See `audits.ts`. */
  requestAudit(containerId: number): void {
    const container = this.containers.get(containerId);
    if (container === undefined) return;
    this.#forgetAudit(container);
    if (container.row.needsAudit !== true) this.updateContainer(container, { needsAudit: true });
  }

  /** Its deletions must have been dropped. `commitSequenceId` is the last of any replica. */
  deleteContainer(container: ContainerState, commitSequenceId: number): void {
    assertDeletable(this, container.row);
    const { id, pipelineId: origin } = container.row;
    const replicas = reportedOf(this, id);
    const tombstone = { id, origin, commitSequenceId };
    this.containers.delete(container);
    this.reviews.unsettled.delete(id);
    for (const { node, report } of replicas) node.unlisted.add(report.containerId);
    for (const containers of [this.coded, this.converting]) containers.delete(container);
    this.unconverted.delete(id);
    this.lacking.delete(container);
    this.suspects.delete(container);
    this.moves.delete(id);
    this.#noteZones(container, NOBODY);
    this.tombstones.set(id, tombstone);
    this.totals[container.health]--;
    this.write(CONTAINERS, numberKey(id), null);
    this.write(DELETED, numberKey(id), tombstone);
    this.reviews.changed.add(id);
  }

  setHealth(container: ContainerState, { health, holders, isCorrupt }: Condition): void {
    if ((health === 'missing') !== (container.health === 'missing')) this.#forgetAudit(container);
    this.totals[container.health]--;
    this.totals[health]++;
    container.health = health;
    container.holders = health === 'underReplicated' ? holders : NOBODY;
    container.isCorrupt = isCorrupt;
    if (health === 'underReplicated') this.lacking.add(container);
    else this.lacking.delete(container);
    this.#noteSuspicion(container);
    this.#noteZones(container, holders);
  }

  #noteZones(container: ContainerState, holders: readonly NodeState[]): void {
    const { row, health, soleZone: before } = container;
    const isJudged = row.state === 'closed' && health !== 'underReplicated';
    if (isJudged && isMisplaced(this, holders)) {
      this.misplaced.set(row.id, container);
    } else if (this.misplaced.size > 0) this.misplaced.delete(row.id);
    const zone = soleZoneOf(holders);
    if (zone === before) return;
    container.soleZone = zone;
    if (before !== undefined) this.confined.set(before, (this.confined.get(before) ?? 0) - 1);
    if (zone !== undefined) this.confined.set(zone, (this.confined.get(zone) ?? 0) + 1);
  }

  #noteForms(container: ContainerState): void {
    const { id, state, layout, plan } = container.row;
    const keep = (containers: Set<ContainerState>, isMember: boolean): void => {
      if (isMember) containers.add(container);
      else containers.delete(container);
    };
    keep(this.coded, layout !== undefined);
    keep(this.openCoded, layout !== undefined && state === 'open');
    keep(this.converting, plan !== undefined);
    for (const form of [layout, plan]) {
      if (typeof form === 'object')
        for (const shardId of shardIdsOf(form)) this.shards.add(id, shardId);
    }
  }

  #markCoded(): void {
    if (!this.#isMarkedCoded)
      this.write(FORMAT, '', { name: SCM_DEFINITION.name, version: CODED_VERSION });
    this.#isMarkedCoded = true;
  }

  #forgetAudit(container: ContainerState): void {
    container.audit = undefined;
    container.auditId = ++this.#lastAuditId;
  }

  #noteSuspicion(container: ContainerState): void {
    if (container.row.needsAudit || container.health === 'missing') this.suspects.add(container);
    else this.suspects.delete(container);
  }

  #addNode(row: NodeRow): NodeState {
    const { nowMs, index } = this;
    const node = newNode(row, { nowMs, index, ordinal: ++this.#lastOrdinal });
    this.nodes.set(row.id, node);
    return node;
  }

  #addPipeline(row: PipelineRow): void {
    const pipeline: PipelineState = {
      row,
      sinceMs: this.nowMs,
      leaderSeenAtMs: this.nowMs,
      containerIds: new Set(),
      drainingIds: [],
    };
    this.pipelines.set(row.id, pipeline);
    this.pipelineCounts[row.state]++;
    for (const { id } of row.members) {
      this.#memberships.set(id, (this.#memberships.get(id) ?? new Set()).add(pipeline));
    }
  }

  #addContainer(row: ContainerRow): ContainerState {
    const container = newContainer(row, Math.floor(this.nowMs), this.#lastAuditId);
    this.#noteSuspicion(container);
    this.#noteForms(container);
    this.containers.add(container);
    this.totals.healthy++;
    this.totals.pending += row.pendingBlocks;
    if (row.state !== 'closed') this.pipelines.get(row.pipelineId)?.containerIds.add(row.id);
    return container;
  }
}
