/** A datanode without data: it reports through the real reporter, and obeys the SCM at once. */
import { ReplicaReporter, type ReportedContainer } from '#src/datanode/replica-reporter.js';
import { DEFAULT_DATANODE_SETTINGS } from '#src/datanode/settings.js';
import type { NodeRef } from '#src/model/blocks.js';
import type { DatanodeCommand, Heartbeat, HeartbeatReply } from '#src/rpc/api/heartbeat-api.js';

export const CONTAINER_BYTES = 2 ** 30;

export const uuidOf = (number: number, kind: number): string =>
  `${(Math.imul(number + 1, 0x9e3779b1) >>> 0).toString(16).padStart(8, '0')}-000${kind}` +
  '-4000-8000-' +
  `${number}`.padStart(12, '0');

/** What the datanodes know of the containers, and of each other. */
export interface World {
  /** The containers that existed at the start have the ids from here on, and are full. */
  readonly firstId: number;
  readonly count: number;
  originOf(containerId: number): string;
  membersOf(pipelineId: string): readonly SimulatedDatanode[];
}

export class SimulatedDatanode {
  readonly ref: NodeRef;
  readonly capacityBytes: number;
  isUp = true;
  /** Whether it leads each of its pipelines. */
  readonly pipelines = new Map<string, boolean>();
  readonly #world: World;
  /**
   * Sorted. As offsets from `firstId`, so that the datanodes take little of the process's memory.
   */
  readonly #initial: Uint32Array;
  readonly #added = new Set<number>();
  readonly #removed = new Set<number>();
  readonly #changed = new Set<number>();
  readonly #reporter: ReplicaReporter;

  constructor(number: number, world: World, initial: Uint32Array, capacityBytes: number) {
    this.ref = { id: uuidOf(number, 0), address: `host${number}:9854` };
    this.#world = world;
    this.#initial = initial;
    this.capacityBytes = capacityBytes;
    const size = (): number => this.#size;
    const containers = {
      get size() {
        return size();
      },
      keys: () => this.#ids(),
      get: (id: number) => this.#containerOf(id),
    };
    const { reportPageReplicas } = DEFAULT_DATANODE_SETTINGS;
    this.#reporter = new ReplicaReporter(
      { containers, changed: this.#changed },
      reportPageReplicas,
    );
  }

  get #size(): number {
    return this.#initial.length + this.#added.size - this.#removed.size;
  }

  heartbeat(): Heartbeat {
    const { capacityBytes } = this;
    const usedBytes = this.#size * CONTAINER_BYTES;
    const space = { capacityBytes, usedBytes, freeBytes: capacityBytes - usedBytes };
    return {
      node: this.ref,
      level: 2,
      startId: this.ref.id,
      disks: [{ id: this.ref.id, path: '/var/lib/store/blocks', ...space }],
      pipelines: [...this.pipelines].map(([id, isLeader]) => ({ id, isLeader })),
      ...this.#reporter.take(),
      ...{ closeContainerIds: [], syncs: [], failedSyncs: [], bytesWritten: 0, bytesRead: 0 },
    };
  }

  /** Returns the time until the next heartbeat. */
  answered(heartbeat: Heartbeat, reply: HeartbeatReply): number {
    this.#reporter.onReply(heartbeat, reply, false);
    for (const command of reply.commands) this.#execute(command);
    return this.#reporter.isUnfinished || this.#changed.size > 0 ? 5 : reply.intervalMs;
  }

  #execute(command: DatanodeCommand): void {
    if (command.kind === 'createPipeline') {
      this.pipelines.set(command.pipeline.id, command.pipeline.leaderId === this.ref.id);
    } else if (command.kind === 'closePipeline') {
      for (const id of command.containerIds) this.#add(id);
      this.pipelines.delete(command.pipelineId);
    } else if (command.kind === 'closeContainer') {
      for (const member of this.#world.membersOf(command.pipelineId)) {
        if (member.isUp) member.#add(command.containerId);
      }
    } else if (command.kind === 'syncContainer') {
      this.#add(command.containerId);
    } else if (command.kind === 'deleteContainer' && this.#has(command.containerId)) {
      if (!this.#added.delete(command.containerId)) this.#removed.add(command.containerId);
      this.#changed.add(command.containerId);
    }
  }

  #add(id: number): void {
    if (!this.#has(id) && !this.#removed.delete(id)) this.#added.add(id);
    this.#changed.add(id);
  }

  #has(id: number): boolean {
    if (this.#added.has(id) || this.#removed.has(id)) return this.#added.has(id);
    const offset = id - this.#world.firstId;
    let [low, high] = [0, this.#initial.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#initial[middle]! < offset) low = middle + 1;
      else high = middle;
    }
    return this.#initial[low] === offset;
  }

  #ids(): number[] {
    const initial = Array.from(this.#initial, (offset) => offset + this.#world.firstId);
    return [...initial.filter((id) => !this.#removed.has(id)), ...this.#added];
  }

  #containerOf(containerId: number): ReportedContainer | undefined {
    if (!this.#has(containerId)) return undefined;
    const offset = containerId - this.#world.firstId;
    const report = {
      containerId,
      state: 'closed',
      usedBytes: CONTAINER_BYTES - (offset % 4096),
      blockCount: 64 + (offset % 7),
      commitSequenceId: 1000 + offset,
      deletionSequence: 0,
      origin: this.#world.originOf(containerId),
      idSum: Math.imul(offset, 0x85ebca6b) >>> 0,
    } as const;
    return { report, row: report };
  }
}
