/** What a datanode reports to the SCM, and the commands that it gets in reply. */
import type { TermIndex } from 'kontiki';
import type { NodeRef, Pipeline } from '../../model/blocks.js';
import type { LocatedShardSet, ShardOf } from '../../model/pieces.js';
import type { CodingCommand, Holding } from './coding-api.js';

/**
 * - `open`: its pipeline still writes to it.
 * - `closed`: it has every acknowledged block. It was closed by a committed log entry, or
 *   finalized, or copied from a closed replica.
 * - `sealed`: its pipeline was stopped before that. Acknowledged blocks may be missing.
 */
export type ReplicaState = 'open' | 'sealed' | 'closed';

export interface ReplicaReport {
  readonly containerId: number;
  /**
   * The pipeline on which the container was first written. Two containers with one id, as after a
   * restore, differ in it. Absent in a copy that 0.1.0 made.
   */
  readonly origin?: string;
  readonly state: ReplicaState;
  /** A block is unreadable. The others are still served. */
  readonly isCorrupt?: boolean;
  readonly usedBytes: number;
  readonly blockCount: number;
  /** A sum over the ids of its blocks, which tells apart two sets of one size. */
  readonly idSum?: number;
  /** The index of the last applied block commit. */
  readonly commitSequenceId: number;
  /** The last applied deletion; see `deleteBlocks`. */
  readonly deletionSequence: number;
  /**
   * Of a sealed replica that has applied its pipeline's whole log, committed or not: the end of
   * that log. Among enough members to meet every majority (2 of 3, 1 of 2, 1 of 1), the one with
   * the highest term and index has every acknowledged block. Absent if the log was lost.
   */
  readonly logEnd?: TermIndex;
  /** Only on a node with several disks. */
  readonly diskId?: string;
  /** Present in a shard, whose `origin` is that of its owner. */
  readonly shard?: ShardOf;
  /** Of a shard: the size of the whole blocks that it has pieces of. */
  readonly wholeBytes?: number;
  /** That of the last `buildContainer` that succeeded. */
  readonly stamp?: number;
}

/** What a node's block index says of a replica whose disk or folder is missing. */
export type AbsentReplica = Pick<
  ReplicaReport,
  'containerId' | 'origin' | 'shard' | 'blockCount' | 'commitSequenceId'
>;

/** A disk that is `hung`, `failing` or `absent` is not used, and has a `failure`. */
export type DiskState = 'healthy' | 'slow' | 'read-only' | 'hung' | 'failing' | 'absent';

/** The state and the space of one disk, as its datanode reports them. */
export interface DiskReport {
  /** Identifies the disk, wherever it is mounted. */
  readonly id: string;
  /** The disk's folder on its node. */
  readonly path: string;
  /** Earlier releases do not send it. */
  readonly state?: DiskState;
  /** The same for the disks of a node that are folders on one drive. */
  readonly device?: string;
  /** The node cannot tell which drives lie below it, so `device` stands for its file system. */
  readonly isDeviceUnknown?: boolean;
  /** Its share of the size of its file system, at most the setting `diskCapacityBytes`. */
  readonly capacityBytes: number;
  /** What the store may still use, after the reserve. */
  readonly freeBytes: number;
  /** The size of its blocks. */
  readonly usedBytes: number;
  /** Why the disk cannot be used, for people. */
  readonly failure?: string;
  /** The parts of `failure`. Earlier releases do not send them. */
  readonly failureParts?: {
    /** What is wrong with the disk, for people. */
    readonly problem: string;
    /** The next step, if this problem has a particular one. */
    readonly next?: string;
    /** The node that the disk belongs to, if that is another one. */
    readonly ownerId?: string;
  };
  /** It gets no new containers, and those that it has are moved away. */
  readonly isEmptying?: boolean;
  /** Of a disk that is being emptied. A copy of the node's metadata counts as one. */
  readonly containersLeft?: number;
  /** Of such a disk: it has data that its node does not account for, and that does not move. */
  readonly keepsData?: boolean;
}

export interface PipelineReport {
  readonly id: string;
  /** This member is the leader, and ready. */
  readonly isLeader: boolean;
  /** Why the pipeline must be closed: a failed log, a follower that cannot catch up, no leader. */
  readonly failure?: string;
  /** Of the leader: the members that have lacked a committed entry for some seconds. */
  readonly laggingIds?: readonly string[];
}

/**
 * A full report of many replicas is sent in pages, one per heartbeat, to a leader that
 * `takesPages`. Each page also has the changes since the one before. `isFullReport` is false in all
 * of them, so a leader of 0.1.0 takes them for changes, and asks for the report in one
 * message.
 */
export interface ReportPage {
  /** Counts the full reports of the node's process. */
  readonly reportId: number;
  /** From 0. */
  readonly index: number;
  readonly isLast: boolean;
}

/** See `packed-replicas.ts`. */
export interface PackedReplicas {
  readonly names: readonly string[];
  readonly numbers: readonly number[];
}

export interface Heartbeat {
  readonly node: NodeRef;
  /** From 2 on, it verifies the other replicas before it deletes an excess one. Default: 1. */
  readonly level?: number;
  /** It knows erasure coding. */
  readonly knowsShards?: boolean;
  /** If it is the cluster's third datanode, the replica count becomes three. */
  readonly raisesReplicas?: boolean;
  /** Without one, the node stays in the zone that it last named. */
  readonly zone?: string;
  /** Changes with each start of the datanode. */
  readonly startId: string;
  readonly disks: readonly DiskReport[];
  /** All of them, each time. */
  readonly pipelines: readonly PipelineReport[];
  /**
   * All if `isFullReport`; otherwise those that changed since the last heartbeat that got a reply.
   */
  readonly replicas: readonly ReplicaReport[];
  readonly isFullReport: boolean;
  readonly page?: ReportPage;
  /** Of a page: more replicas. */
  readonly packed?: PackedReplicas;
  /** Replicas that were deleted or lost since then. */
  readonly removedContainerIds: readonly number[];
  /** Some of the replicas that it waits for. Each heartbeat names the next ones. */
  readonly absent?: readonly AbsentReplica[];
  /** Open containers that must be closed, since their disk is full or they are corrupt. */
  readonly closeContainerIds: readonly number[];
  /** The `syncContainer` commands that are queued or running. */
  readonly syncs: readonly { containerId: number; copiedBytes: number }[];
  /** Those that failed since the last heartbeat that got a reply. */
  readonly failedSyncs: readonly { containerId: number; message: string }[];
  /** Totals since the start. */
  readonly bytesWritten: number;
  readonly bytesRead: number;
}

/** What a datanode must know of a container to merge its replica with others. */
export interface ContainerHistory {
  readonly origin?: string;
  /** The SCM has every deletion after this one. Absent if it keeps only the pending ones. */
  readonly keptAfter?: number;
  /** It was closed by force, so that no replica is known to have every acknowledged block. */
  readonly isForced?: boolean;
}

/** Every command is idempotent. The SCM repeats it until reports show its effect. */
export type DatanodeCommand =
  | CodingCommand
  /** Never sent once the pipeline has opened: a member that lost its log must not rejoin. */
  | { kind: 'createPipeline'; pipeline: Pipeline }
  /** The pipeline's leader logs the close. A member without the container creates it, empty. */
  | { kind: 'closeContainer'; containerId: number; pipelineId: string }
  /**
   * Stops the group, applies the rest of its log, seals the replicas that are still open, and
   * removes the group. Those of `containerIds` that were never written here are created, empty, if
   * the log is intact. The log stays, and the pipeline is reported, while a disk is missing that
   * has open replicas of it.
   */
  | { kind: 'closePipeline'; pipelineId: string; containerIds: readonly number[] }
  /** Declares a sealed replica closed. */
  | { kind: 'finalizeContainer'; containerId: number }
  /**
   * Gives the local replica, be it missing, sealed, stale or corrupt, every block of the closed one
   * of the first source that replies. Any source may supply a block, and local blocks are kept. The
   * first source may be this node itself, to repair its corrupt blocks.
   */
  | ({
      kind: 'syncContainer';
      containerId: number;
      sources: readonly NodeRef[];
      /** The container's shard sets. They supply the bytes that no replica has intact. */
      layouts?: readonly LocatedShardSet[];
    } & ContainerHistory)
  /**
   * The deletions of a container are numbered from 1, and applied in order, also while it is open.
   * A deleted block is never stored again. `pipelineId` is present while the container is open.
   */
  | {
      kind: 'deleteBlocks';
      containerId: number;
      pipelineId?: string;
      deletions: readonly { sequence: number; localIds: readonly number[] }[];
    }
  /**
   * Without `keptOn`, the container itself was deleted. With them, this replica is one too many:
   * the node first reads its blocks from each of them, and deletes it when the command comes again.
   */
  | ({
      kind: 'deleteContainer';
      containerId: number;
      keptOn?: readonly NodeRef[];
    } & ContainerHistory)
  /** The container of an absent replica was deleted, so the node stops waiting for its disk. */
  | { kind: 'writeOffContainer'; containerId: number; origin?: string }
  /** Like the deletion of an excess replica, where shards are deleted or stay. */
  | { kind: 'retireContainer'; containerId: number; origin: string; kept: readonly Holding[] };

export interface HeartbeatReply {
  /** The SCM leader's term. Commands of an older term than the highest seen are ignored. */
  readonly term: number;
  /** The next heartbeat must be a full report. */
  readonly needsFullReport: boolean;
  /** A full report may come in pages. */
  readonly takesPages?: boolean;
  /** The heartbeat's page was taken. Otherwise the rest of that report is of no use. */
  readonly isPageTaken?: boolean;
  readonly commands: readonly DatanodeCommand[];
  /** The time until the next heartbeat. A datanode sends one sooner when something changed. */
  readonly intervalMs: number;
  /** The node has yet to get data that it should hold, so no other node should stop. */
  readonly isCatchingUp?: boolean;
  /** The node moves no container between its disks. */
  readonly isFrozen?: boolean;
}
