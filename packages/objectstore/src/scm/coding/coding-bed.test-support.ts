/** A real SCM leader with datanodes that obey at once, and hold only the ids of blocks. */

import { NULL_LOGGER, nodeRuntime } from 'kontiki';
import type { ShardOf } from '../../model/pieces.js';
import type { DatanodeCommand, ReplicaReport } from '../../rpc/api/heartbeat-api.js';
import { Manager } from '../manager.js';
import { resolveSettings, type ScmSettings } from '../settings.js';
import { committedRows } from '../state/committed-rows.test-support.js';
import { CONTAINERS, type ContainerRow, type RowChange } from '../state/rows.js';

export const BLOCK_BYTES = 1_000_000;
const SETTINGS = { heartbeatMs: 100, silentAfterMs: 400, deadAfterMs: 2000, trimDelayMs: 300 };

interface Held {
  state: 'open' | 'closed';
  blocks: Set<number>;
  origin: string;
  shard?: ShardOf | undefined;
  stamp?: number;
  applied?: number;
  isCorrupt?: boolean;
  diskId?: string;
}

export class BedNode {
  readonly held = new Map<number, Held>();
  readonly ref: { id: string; address: string };
  zone: string | undefined;
  disks = 1;
  capacityBytes = 1e12;
  isRunning = true;
  knowsShards = true;

  constructor(n: number) {
    const id = `${`${n + 1}`.repeat(8).slice(0, 8)}-0000-0000-0000-000000000000`;
    this.ref = { id, address: `node${n}:9860` };
  }

  get shards(): ReplicaReport[] {
    return this.reports.filter(({ shard, blockCount }) => shard && blockCount > 0);
  }

  get reports(): ReplicaReport[] {
    return [...this.held].map(([containerId, held]) => {
      const { state, blocks, origin, shard, stamp, applied, isCorrupt } = held;
      const wholeBytes = blocks.size * BLOCK_BYTES;
      const { diskId = `${containerId % this.disks}` } = held;
      return {
        ...{ containerId, state, origin, blockCount: blocks.size, deletionSequence: applied ?? 0 },
        ...{ usedBytes: wholeBytes / (shard?.k ?? 1), commitSequenceId: 1 },
        idSum: [...blocks].reduce((sum, id) => sum + id, 0),
        ...(shard && { shard, wholeBytes, diskId }),
        ...(stamp !== undefined && { stamp }),
        ...(isCorrupt && { isCorrupt }),
      };
    });
  }
}

export class CodingBed {
  readonly nodes: BedNode[] = [];
  readonly commands: DatanodeCommand[] = [];
  readonly changes: RowChange[] = [];
  /** While it is set, a block is lost, and so each shard that is built is corrupt. */
  hasLostBlock = false;
  manager: Manager;
  readonly #settings: ScmSettings;
  readonly #containers: ContainerRow[];
  readonly #replicas: number;
  #nowMs = 0;

  /** The containers 1 to `count` are closed, with ten blocks, on the first `replicas` nodes. */
  constructor(nodes: number, { count = 1, replicas = 3, settings = {} } = {}) {
    this.#settings = resolveSettings({ ...SETTINGS, ...settings });
    this.#replicas = replicas;
    for (let n = 0; n < nodes; n++) this.add();
    this.#containers = Array.from({ length: count }, (_, n) => ({
      ...{ id: n + 1, state: 'closed', pipelineId: 'origin', memberCount: replicas },
      ...{ droppedDeletion: 0, lastDeletion: 0, pendingBlocks: 0 },
    }));
    for (const node of this.nodes.slice(0, replicas)) {
      for (const { id } of this.#containers) {
        const blocks = new Set(Array.from({ length: 10 }, (_, n) => n + 1));
        node.held.set(id, { state: 'closed', blocks, origin: 'origin' });
      }
    }
    this.manager = this.restore();
  }

  add(): BedNode {
    this.nodes.push(new BedNode(this.nodes.length));
    return this.nodes.at(-1)!;
  }

  /** Starts the SCM from its first rows. */
  restore(): Manager {
    const cluster = { replicas: this.#replicas, nextContainerId: 100, nextLocalId: 1 };
    const none = { nodes: [], removed: [], pipelines: [], tombstones: [] };
    const nowMs = () => this.#nowMs;
    this.manager = new Manager(
      { cluster, containers: this.#containers, ...none },
      {
        ...{ term: 1, settings: this.#settings, random: nodeRuntime().random, logger: NULL_LOGGER },
        ...{ nowMs, wallTimeMs: nowMs, database: committedRows(), count: () => undefined },
      },
    );
    return this.manager;
  }

  rowOf(id: number): ContainerRow {
    const rows = this.changes.filter(([prefix]) => prefix === CONTAINERS.prefix);
    const all = [...this.#containers, ...rows.map(([, , row]) => row as ContainerRow)];
    return all.findLast((row) => row?.id === id)!;
  }

  /** The shards with data on each node. */
  get spread(): number[] {
    return this.nodes.map(({ shards }) => shards.length);
  }

  run(durationMs = 3000): void {
    for (let left = durationMs; left > 0; left -= SETTINGS.heartbeatMs) {
      this.#nowMs += SETTINGS.heartbeatMs;
      for (const node of this.nodes.filter(({ isRunning }) => isRunning)) this.#beat(node);
      this.manager.tick();
      for (const audit of this.manager.takeAudits().audits) {
        this.manager.finishAudit({ ...audit, lostBlocks: Number(audit.isMissing) });
      }
      this.changes.push(...this.manager.cluster.takeChanges());
    }
  }

  #beat(node: BedNode): void {
    const { ref, zone, knowsShards, capacityBytes, reports: replicas } = node;
    const usedBytes = replicas.reduce((sum, one) => sum + one.usedBytes, 0) / node.disks;
    const space = { capacityBytes, usedBytes, freeBytes: capacityBytes - usedBytes };
    const { commands } = this.manager.heartbeat({
      ...{ node: ref, level: 2, knowsShards, startId: 'start', ...(zone && { zone }) },
      disks: Array.from({ length: node.disks }, (_, n) => ({
        id: `${n}`,
        path: `/${n}`,
        ...space,
      })),
      ...{ replicas, isFullReport: true, removedContainerIds: [], closeContainerIds: [] },
      ...{ pipelines: [], syncs: [], failedSyncs: [], bytesWritten: 0, bytesRead: 0 },
    });
    this.commands.push(...commands);
    for (const command of commands) this.#obey(node, command);
  }

  #obey({ held }: BedNode, command: DatanodeCommand): void {
    if (!('containerId' in command)) return;
    const id = command.containerId;
    if (command.kind === 'openShard')
      held.set(id, { ...command, state: 'open', blocks: new Set() });
    else if (command.kind === 'closeShard') held.get(id)!.state = 'closed';
    else if (command.kind === 'retireContainer' || command.kind === 'deleteContainer')
      held.delete(id);
    else if (command.kind === 'buildContainer') {
      const blocks = new Set([...(held.get(id)?.blocks ?? []), ...this.#suppliedBy(command)]);
      held.set(id, { ...command, state: 'closed', blocks, isCorrupt: this.hasLostBlock });
    } else if (command.kind === 'syncContainer') {
      const source = this.nodes.find(({ ref }) => ref.id === command.sources[0]?.id)!.held.get(id)!;
      held.set(id, { ...source, blocks: new Set(source.blocks) });
    }
  }

  #suppliedBy({ containerId, shard, sources }: Extract<DatanodeCommand, { stamp: number }>) {
    const { replicas, layouts } = sources;
    const heldBy = ({ id }: { id: string }) => this.nodes.find(({ ref }) => ref.id === id)!.held;
    const whole = replicas.flatMap((node) => [
      ...(heldBy(node).get(shard?.ownerId ?? containerId)?.blocks ?? []),
    ]);
    const decoded = layouts.flatMap(({ holders, firstId, k }) => {
      const lists = holders.map(([node], n) =>
        node ? [...(heldBy(node).get(firstId + n)?.blocks ?? [])] : [],
      );
      return lists.flat().filter((block) => lists.filter((one) => one.includes(block)).length >= k);
    });
    return [...whole, ...decoded];
  }
}
