import type { Logger, Random } from 'kontiki';
import { numberKey } from '../db/keys.js';
import type { Table } from '../db/types.js';
import type { ContainerStatus } from '../rpc/scm-api.js';
import {
  CLUSTER,
  type ClusterRow,
  CONTAINERS,
  type ContainerRow,
  NODES,
  type NodeRow,
  PIPELINES,
  type PipelineRow,
  type RowChange,
  type StoredRows,
  TOMBSTONES,
} from './rows.js';
import type { ScmSettings } from './settings.js';
import {
  type ClusterView,
  type ContainerState,
  type NodeState,
  newNode,
  type PipelineState,
} from './state.js';

export type ScmEvent =
  | 'heartbeats'
  | 'pipelinesCreated'
  | 'pipelinesClosed'
  | 'syncsStarted'
  | 'syncsFailed'
  | 'blocksDeleted';

export interface ClusterOptions {
  readonly settings: ScmSettings;
  readonly random: Random;
  readonly logger: Logger;
  /** A row of `DELETIONS`, if it is committed. */
  readDeletion(key: string): readonly number[] | undefined;
  count(event: ScmEvent, amount: number): void;
}

/** The leader's state. Rows change through its methods, which record the changes for the log. */
export class Cluster implements ClusterView {
  readonly options: ClusterOptions;
  readonly settings: ScmSettings;
  readonly nodes = new Map<string, NodeState>();
  readonly pipelines = new Map<string, PipelineState>();
  readonly containers = new Map<number, ContainerState>();
  readonly tombstones: Set<number>;
  /** The containers of each health, and the blocks in the deleted-block log. */
  readonly totals = { healthy: 0, underReplicated: 0, overReplicated: 0, missing: 0, pending: 0 };
  /** Containers that must be reviewed, since something about them changed. */
  readonly changed = new Set<number>();
  /** All must be reviewed, since a node or a setting changed. */
  needsSweep = true;
  nowMs = 0;
  #row: ClusterRow;
  #changes: RowChange[] = [];

  constructor(rows: StoredRows, options: ClusterOptions) {
    this.options = options;
    this.settings = options.settings;
    this.#row = rows.cluster ?? { replicas: 1, nextContainerId: 1, nextLocalId: 1 };
    this.tombstones = new Set(rows.tombstones);
    for (const row of rows.nodes) this.nodes.set(row.id, newNode(row, 0));
    for (const row of rows.pipelines) this.#addPipeline(row);
    for (const row of rows.containers) this.#addContainer(row);
    for (const pipeline of this.pipelines.values()) {
      if (pipeline.row.state === 'closing') pipeline.drainingIds = [...pipeline.containerIds];
    }
  }

  get row(): ClusterRow {
    return this.#row;
  }

  get replicas(): number {
    return this.#row.replicas;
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

  log(level: 'info' | 'warn', message: string): void {
    this.options.logger.log(level, message);
  }

  update(fields: Partial<ClusterRow>): void {
    this.#row = { ...this.#row, ...fields };
    this.write(CLUSTER, '', this.#row);
  }

  createNode(row: NodeRow): NodeState {
    const node = newNode(row, this.nowMs);
    this.nodes.set(row.id, node);
    this.updateNode(node, {});
    return node;
  }

  updateNode(node: NodeState, fields: Partial<NodeRow>): void {
    node.row = { ...node.row, ...fields };
    this.write(NODES, node.row.id, node.row);
    this.needsSweep = true;
  }

  deleteNode({ row }: NodeState): void {
    this.nodes.delete(row.id);
    this.write(NODES, row.id, null);
    this.needsSweep = true;
  }

  createPipeline(row: PipelineRow): void {
    this.#addPipeline(row);
    this.write(PIPELINES, row.id, row);
  }

  setPipelineState(pipeline: PipelineState, state: PipelineRow['state']): void {
    pipeline.row = { ...pipeline.row, state };
    pipeline.sinceMs = this.nowMs;
    this.write(PIPELINES, pipeline.row.id, pipeline.row);
  }

  deletePipeline({ row }: PipelineState): void {
    this.pipelines.delete(row.id);
    this.write(PIPELINES, row.id, null);
  }

  createContainer(pipeline: PipelineState): void {
    const id = this.#row.nextContainerId;
    this.update({ nextContainerId: id + 1 });
    const container = this.#addContainer({
      id,
      state: 'open',
      pipelineId: pipeline.row.id,
      memberCount: pipeline.row.members.length,
      droppedDeletion: 0,
      lastDeletion: 0,
      pendingBlocks: 0,
    });
    this.updateContainer(container, {});
  }

  updateContainer(container: ContainerState, fields: Partial<ContainerRow>): void {
    const row = { ...container.row, ...fields };
    if (row.state !== container.row.state) container.sinceMs = this.nowMs;
    if (row.state === 'closed') this.pipelines.get(row.pipelineId)?.containerIds.delete(row.id);
    this.totals.pending += row.pendingBlocks - container.row.pendingBlocks;
    container.row = row;
    this.write(CONTAINERS, numberKey(row.id), row);
    this.changed.add(row.id);
  }

  /** Stops offering a container to writers, if it is open. */
  closeContainer(containerId: number): void {
    const container = this.containers.get(containerId);
    if (container?.row.state === 'open') this.updateContainer(container, { state: 'closing' });
  }

  /** Its deletions must have been dropped. */
  deleteContainer({ row, health }: ContainerState): void {
    this.containers.delete(row.id);
    this.tombstones.add(row.id);
    this.totals[health]--;
    this.write(CONTAINERS, numberKey(row.id), null);
    this.write(TOMBSTONES, numberKey(row.id), row.id);
    this.changed.add(row.id);
  }

  setHealth(container: ContainerState, health: ContainerStatus['health']): void {
    this.totals[container.health]--;
    this.totals[health]++;
    container.health = health;
  }

  #addPipeline(row: PipelineRow): void {
    this.pipelines.set(row.id, {
      row,
      sinceMs: this.nowMs,
      leaderSeenAtMs: this.nowMs,
      containerIds: new Set(),
      drainingIds: [],
    });
  }

  #addContainer(row: ContainerRow): ContainerState {
    const container: ContainerState = {
      row,
      sinceMs: this.nowMs,
      health: 'healthy',
      keepers: undefined,
    };
    this.containers.set(row.id, container);
    this.totals.healthy++;
    this.totals.pending += row.pendingBlocks;
    if (row.state !== 'closed') this.pipelines.get(row.pipelineId)?.containerIds.add(row.id);
    return container;
  }
}
