/** A datanode in memory that follows the command contract, with a small model of Raft. */
import type { NodeRef } from '../model/blocks.js';
import type {
  DatanodeCommand,
  Heartbeat,
  HeartbeatReply,
  ReplicaReport,
} from '../rpc/api/heartbeat-api.js';

export const BLOCK_BYTES = 100;

/** Without a container it is a leader's no-op; without a block it closes the container. */
export interface Entry {
  readonly term: number;
  readonly containerId?: number;
  readonly localId?: number;
}

export interface ModelReplica {
  state: ReplicaReport['state'];
  pipelineId: string | undefined;
  /** Whether each block is intact. */
  blocks: Map<number, boolean>;
  deleted: Set<number>;
  commitSequenceId: number;
  deletionSequence: number;
  logEnd: ReplicaReport['logEnd'] | undefined;
}

export interface Member {
  readonly size: number;
  log: Entry[];
  applied: number;
  isLeader: boolean;
}

interface Repair {
  readonly sources: readonly NodeRef[];
  /** The source's state when the copy began. */
  wanted?: ModelReplica;
}

export class ModelDatanode {
  readonly ref: NodeRef;
  readonly groups = new Map<string, Member>();
  readonly replicas = new Map<number, ModelReplica>();
  readonly syncs = new Map<number, Repair>();
  isUp = true;
  zone: string | undefined;
  capacityBytes = 1e9;
  /** All its data is on a second disk, which is being emptied. */
  isEmptying = false;
  nextHeartbeatMs = 0;
  #starts = 0;
  #needsFullReport = true;
  /** What the SCM has confirmed, and what it may have received since. */
  #answered = new Map<number, string>();
  #sent = new Map<number, string>();
  #failedSyncs: Heartbeat['failedSyncs'] = [];

  constructor(ref: NodeRef) {
    this.ref = ref;
  }

  restart(): void {
    this.isUp = true;
    this.#starts++;
    this.#needsFullReport = true;
    this.syncs.clear();
    for (const member of this.groups.values()) member.isLeader = false;
  }

  heartbeat(): Heartbeat {
    const reports = [...this.replicas].map(([id, replica]) => reportOf(id, replica));
    this.#sent = new Map(reports.map((report) => [report.containerId, JSON.stringify(report)]));
    for (const [id, text] of this.#sent) {
      if (this.#answered.get(id) !== text) this.#answered.set(id, '');
    }
    const usedBytes = reports.reduce((sum, report) => sum + report.usedBytes, 0);
    const { capacityBytes } = this;
    const freeBytes = Math.max(0, capacityBytes - usedBytes);
    return {
      node: this.ref,
      level: 2,
      ...(this.zone !== undefined && { zone: this.zone }),
      startId: String(this.#starts),
      disks: this.isEmptying
        ? [
            { id: 'disk', path: '/disk', capacityBytes, usedBytes: 0, freeBytes: capacityBytes },
            {
              id: 'old',
              path: '/old',
              capacityBytes: 1e9,
              usedBytes,
              freeBytes: 1e9,
              isEmptying: true,
            },
          ]
        : [{ id: 'disk', path: '/disk', capacityBytes, usedBytes, freeBytes }],
      pipelines: [...this.groups].map(([id, { isLeader }]) => ({ id, isLeader })),
      replicas: reports.filter(
        ({ containerId }) => this.#needsFullReport || this.#answered.get(containerId) === '',
      ),
      isFullReport: this.#needsFullReport,
      removedContainerIds: [...this.#answered.keys()].filter((id) => !this.replicas.has(id)),
      closeContainerIds: [],
      syncs: [...this.syncs.keys()].map((containerId) => ({ containerId, copiedBytes: 0 })),
      failedSyncs: this.#failedSyncs,
      bytesWritten: 0,
      bytesRead: 0,
    };
  }

  answered(reply: HeartbeatReply): void {
    this.#needsFullReport = reply.needsFullReport;
    this.#answered = this.#sent;
    this.#failedSyncs = [];
  }

  execute(command: DatanodeCommand): void {
    if (command.kind === 'createPipeline') {
      const { id, members } = command.pipeline;
      if (this.groups.has(id)) return;
      this.groups.set(id, { size: members.length, log: [], applied: 0, isLeader: false });
    } else if (command.kind === 'closePipeline') {
      this.#closePipeline(command.pipelineId, command.containerIds);
    } else if (command.kind === 'closeContainer') {
      const member = this.groups.get(command.pipelineId);
      if (member?.isLeader !== true) return;
      member.log.push({ term: member.log.at(-1)!.term, containerId: command.containerId });
    } else if (command.kind === 'finalizeContainer') {
      const replica = this.replicas.get(command.containerId);
      if (replica?.state === 'sealed') replica.state = 'closed';
    } else if (command.kind === 'syncContainer') {
      this.syncs.set(command.containerId, { sources: command.sources });
    } else if (command.kind === 'deleteBlocks') {
      this.#deleteBlocks(command);
    } else {
      this.replicas.delete(command.containerId);
    }
  }

  /** A close counts only if it is known to be committed. */
  apply(pipelineId: string, count: number, isCommitted = true): void {
    const member = this.groups.get(pipelineId)!;
    while (member.applied < count) {
      const { containerId, localId } = member.log[member.applied++]!;
      if (containerId === undefined) continue;
      const replica = this.#replicaFor(containerId, pipelineId);
      if (replica.state !== 'open') continue;
      if (localId !== undefined) {
        if (!replica.deleted.has(localId)) replica.blocks.set(localId, true);
        replica.commitSequenceId = member.applied;
      } else if (isCommitted) {
        replica.state = 'closed';
      }
    }
  }

  /** A repair takes two steps, so that deletions and faults can come between. */
  advanceSync(containerId: number, find: (id: string) => ModelDatanode | undefined): void {
    const repair = this.syncs.get(containerId)!;
    const sources = repair.sources.flatMap(({ id }) => {
      const node = find(id);
      return (node?.isUp === true && node.replicas.get(containerId)) || [];
    });
    if (repair.wanted === undefined && sources[0]?.state === 'closed') {
      repair.wanted = structuredClone(sources[0]);
      return;
    }
    this.syncs.delete(containerId);
    const holders = [...sources, this.replicas.get(containerId)];
    const localIds = [...(repair.wanted?.blocks.keys() ?? [])];
    const isAvailable = (id: number) => holders.some((one) => one?.blocks.get(id) === true);
    if (repair.wanted === undefined || !localIds.every(isAvailable)) {
      this.#failedSyncs = [...this.#failedSyncs, { containerId, message: 'no source' }];
      return;
    }
    const own = this.replicas.get(containerId);
    const kept = [...(own?.blocks ?? [])].filter(([, isIntact]) => isIntact);
    const blocks = new Map([...kept, ...localIds.map((id) => [id, true] as const)]);
    const sequences = [repair.wanted, ...(kept.length > 0 ? [own!] : [])];
    const deletionSequence = Math.min(...sequences.map((one) => one.deletionSequence));
    const merged = { blocks, deletionSequence, pipelineId: undefined };
    this.replicas.set(containerId, { ...repair.wanted, ...merged });
  }

  #closePipeline(pipelineId: string, containerIds: readonly number[]): void {
    const log = this.groups.get(pipelineId)?.log;
    if (log !== undefined) {
      this.apply(pipelineId, log.length, false);
      for (const id of containerIds) this.#replicaFor(id, pipelineId);
    }
    for (const replica of this.replicas.values()) {
      if (replica.pipelineId !== pipelineId || replica.state !== 'open') continue;
      replica.state = 'sealed';
      replica.logEnd = log && { term: log.at(-1)?.term ?? 0, index: log.length };
    }
    this.groups.delete(pipelineId);
  }

  #deleteBlocks(command: Extract<DatanodeCommand, { kind: 'deleteBlocks' }>): void {
    const { containerId, pipelineId, deletions } = command;
    const replica =
      pipelineId === undefined
        ? this.replicas.get(containerId)
        : this.#replicaFor(containerId, pipelineId);
    for (const { sequence, localIds } of deletions) {
      if (replica?.deletionSequence !== sequence - 1) continue;
      replica.deletionSequence = sequence;
      for (const id of localIds) {
        replica.blocks.delete(id);
        replica.deleted.add(id);
      }
    }
  }

  #replicaFor(containerId: number, pipelineId: string): ModelReplica {
    const replica = this.replicas.get(containerId) ?? {
      ...{ state: 'open', pipelineId, blocks: new Map(), deleted: new Set() },
      ...{ commitSequenceId: 0, deletionSequence: 0, logEnd: undefined },
    };
    this.replicas.set(containerId, replica);
    return replica;
  }
}

function reportOf(containerId: number, replica: ModelReplica): ReplicaReport {
  const { state, blocks, commitSequenceId, deletionSequence, logEnd } = replica;
  return {
    ...{ containerId, state, commitSequenceId, deletionSequence },
    isCorrupt: [...blocks.values()].includes(false),
    usedBytes: blocks.size * BLOCK_BYTES,
    blockCount: blocks.size,
    ...(state === 'sealed' && logEnd !== undefined ? { logEnd } : {}),
  };
}
