import type { Logger, Random } from 'kontiki';
import { type LogEvent, logEvent } from '../common/log-events.js';
import type { Database } from '../db/database.js';
import { CODED_VERSION, FORMAT } from '../db/format.js';
import { numberKey } from '../db/keys.js';
import type { Table } from '../db/types.js';
import { shardIdsOf } from '../model/pieces.js';
import { type Code, type Redundancy, widthOf } from '../model/redundancy.js';
import { assertRule } from '../model/rules.js';
import { type Census, takeCensus } from './nodes/census.js';
import { Copies } from './nodes/copies.js';
import { ReplicaIndex } from './nodes/replica-index.js';
import { ShardIndex } from './nodes/shard-index.js';
import { PipelineTable } from './pipelines/pipeline-table.js';
import type { Condition } from './review/health.js';
import { reportedOf } from './review/holders.js';
import { Reviews } from './review/reviews.js';
import type { ScmSettings } from './settings.js';
import { assertDeletable, assertSuccessor } from './state/container-rules.js';
import { ContainerSets } from './state/container-sets.js';
import { ContainerTable, isPlain, newContainer } from './state/container-table.js';
import { IdMap } from './state/id-map.js';
import { type Counter, firstIdOf } from './state/ids.js';
import {
  CLUSTER,
  type ClusterRow,
  CONTAINERS,
  type ContainerRow,
  DELETED,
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
  NodeState,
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
  /** Draws the offsets of ids instead of `random`. */
  readonly idRandom?: Pick<Random, 'nextUint32'> | undefined;
  readonly logger: Logger;
  /** Only for the end of a maintenance. */
  wallTimeMs(): number;
  /** The committed rows. */
  database(): Pick<Database, 'peek' | 'load'>;
  count(event: ScmEvent, amount: number): void;
}

/** The leader's state. Rows change through its methods, which record the changes for the log. */
export class Cluster implements ClusterView {
  readonly options: ClusterOptions;
  readonly settings: ScmSettings;
  readonly nodes = new Map<string, NodeState>();
  /** The containers whose deletions are being loaded to be settled. */
  readonly settling = new Set<number>();
  readonly pipelines = new PipelineTable();
  readonly containers = new ContainerTable();
  readonly tombstones = new IdMap<Tombstone>();
  readonly index = new ReplicaIndex<NodeState>();
  readonly shards = new ShardIndex();
  readonly sets: ContainerSets = new ContainerSets(this);
  reservedBytes = 0;
  readonly copies: Copies;
  readonly reviews: Reviews = new Reviews(this);
  /** By the id of a container or a shard; see `balancer.ts`. */
  readonly moves = new Map<number, Move>();
  /** A node or a pipeline has changed since the pipelines were last placed. */
  needsPlacement = true;
  nowMs = 0;
  #row: ClusterRow;
  #changes: RowChange[] = [];
  /** The counters that have yet to get their random offset in this leadership. */
  readonly #offsetsDue = new Set<Counter>();
  #lastAuditId: number;
  #lastOrdinal = 0;
  #isMarkedCoded = false;
  #census: Census | undefined;
  #zoneCount: number;

  constructor(rows: StoredRows, options: ClusterOptions) {
    this.options = options;
    this.settings = options.settings;
    this.#row = rows.cluster ?? { replicas: 1, nextContainerId: 1, nextLocalId: 1 };
    if (rows.cluster !== undefined) this.#offsetsDue.add('nextContainerId').add('nextLocalId');
    // A small integer needs no memory of its own in each container.
    this.#lastAuditId = Buffer.from(options.random.bytes(4)).readUInt32BE() >>> 2;
    this.copies = new Copies(options.settings);
    for (const row of rows.nodes) this.#addNode(row);
    for (const row of rows.pipelines) this.pipelines.add(row, this.nowMs);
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
        this.sets.totals.healthy++;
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
      this.reviews.unsettled.has(id) || this.sets.misplaced.has(id) || this.shards.has(id);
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
    const before = this.#zoneCount;
    const now = this.census.zoneCount;
    this.#zoneCount = now;
    if (now !== before && Math.min(now, before) < this.replicas) this.noteSetting();
  }

  /** A setting has changed that every decision depends on. */
  noteSetting(): void {
    this.forgetCensus();
    this.needsPlacement = true;
    this.reviews.noteAll();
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

  log(level: 'debug' | 'info' | 'warn', message: string, event?: LogEvent): void {
    this.options.logger.log(level, message, event && logEvent(event));
  }

  update(fields: Partial<ClusterRow>): void {
    this.#row = { ...this.#row, ...fields };
    this.write(CLUSTER, '', this.#row);
  }

  /** Returns the first of `count` new ids. */
  takeIds(counter: Counter, count: number): number {
    const { random, idRandom = random } = this.options;
    const offsets = this.#offsetsDue.delete(counter) ? idRandom : undefined;
    const first = firstIdOf(counter, this.#row[counter], count, offsets);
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
    this.pipelines.setReports(node, []);
    this.nodes.delete(node.row.id);
    this.write(NODES, node.row.id, null);
    this.noteNode(node);
  }

  createPipeline(row: PipelineRow): void {
    this.pipelines.add(row, this.nowMs);
    this.write(PIPELINES, row.id, row);
  }

  setPipelineState(pipeline: PipelineState, state: PipelineRow['state']): void {
    this.pipelines.setState(pipeline, state, this.nowMs);
    this.needsPlacement = true;
    this.write(PIPELINES, pipeline.row.id, pipeline.row);
  }

  deletePipeline(pipeline: PipelineState): void {
    this.pipelines.delete(pipeline);
    this.reviews.noteUnsettled();
    this.write(PIPELINES, pipeline.row.id, null);
  }

  createContainer({ row }: PipelineState, policy?: Redundancy): void {
    const id = this.takeIds('nextContainerId', 1);
    this.#create({ id, pipelineId: row.id, memberCount: row.members.length }, policy);
  }

  /** Opens a container as shards. `origin` stands where a pipeline's id would. */
  createCoded(origin: string, code: Code, policy: Redundancy | undefined): ContainerState {
    const id = this.takeIds('nextContainerId', 1 + widthOf(code));
    const layout = { ...code, firstId: id + 1 };
    return this.#create({ id, pipelineId: origin, memberCount: 1, layout }, policy);
  }

  #create(
    row: Pick<ContainerRow, 'id' | 'pipelineId' | 'memberCount' | 'layout'>,
    policy: Redundancy | undefined,
  ): ContainerState {
    const { id } = row;
    const isNew = !this.containers.has(id) && !this.tombstones.has(id);
    assertRule(isNew, 'O-17', `the container id ${id} would be used twice`);
    const deletions = { droppedDeletion: 0, lastDeletion: 0, pendingBlocks: 0 };
    const container = this.#addContainer({ ...row, state: 'open', ...deletions });
    this.updateContainer(container, policy ? { policy } : {});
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
      if (pipeline !== undefined) this.pipelines.depleted.add(pipeline);
      if (row.state === 'closed') pipeline?.containerIds.delete(row.id);
    }
    const { pendingBlocks } = container.row;
    container.row = row;
    this.#noteRow(container, pendingBlocks);
    if (row.layout === undefined) container.coding = undefined;
    if ((row.policy ?? row.layout ?? row.plan) !== undefined) this.#markCoded();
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
    for (const { node, report } of replicas) node.unknown.add(report.containerId);
    this.sets.delete(container);
    this.moves.delete(id);
    this.tombstones.set(id, tombstone);
    this.write(CONTAINERS, numberKey(id), null);
    this.write(DELETED, numberKey(id), tombstone);
    this.reviews.changed.add(id);
  }

  setHealth(container: ContainerState, condition: Condition): void {
    const isMissing = condition.health === 'missing';
    if (isMissing !== (container.health === 'missing')) this.#forgetAudit(container);
    this.sets.setHealth(container, condition);
  }

  #noteRow(container: ContainerState, pendingBefore: number): void {
    const { id, layout, plan } = container.row;
    this.sets.noteRow(container, pendingBefore);
    for (const set of [layout, plan]) {
      if (typeof set !== 'object') continue;
      for (const shardId of shardIdsOf(set)) this.shards.add(id, shardId);
    }
  }

  /** Raises the format of the database, so that a release without erasure coding refuses it. */
  #markCoded(): void {
    if (!this.#isMarkedCoded)
      this.write(FORMAT, '', { name: SCM_DEFINITION.name, version: CODED_VERSION });
    this.#isMarkedCoded = true;
  }

  #forgetAudit(container: ContainerState): void {
    container.audit = undefined;
    container.auditId = ++this.#lastAuditId;
  }

  #addNode(row: NodeRow): NodeState {
    const node = new NodeState(row, ++this.#lastOrdinal, this.nowMs, this.index);
    this.nodes.set(row.id, node);
    return node;
  }

  #addContainer(row: ContainerRow): ContainerState {
    const container = newContainer(row, Math.floor(this.nowMs), this.#lastAuditId);
    this.#noteRow(container, 0);
    this.containers.add(container);
    this.sets.totals.healthy++;
    if (row.state !== 'closed') this.pipelines.get(row.pipelineId)?.containerIds.add(row.id);
    return container;
  }
}
