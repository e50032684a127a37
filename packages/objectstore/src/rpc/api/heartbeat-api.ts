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
  /** Whether a block of the replica is unreadable. Its other blocks are still served. */
  readonly isCorrupt?: boolean;
  readonly usedBytes: number;
  readonly blockCount: number;
  /** A sum over the ids of the replica's blocks, which distinguishes two sets of the same size. */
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
  /** The disk that has the replica. Present only on a node with several disks. */
  readonly diskId?: string;
  /** Present in a shard, whose `origin` is that of its owner. */
  readonly shard?: ShardOf;
  /** The total size of the blocks of which a shard has pieces. */
  readonly wholeBytes?: number;
  /** The source fingerprint of the last `buildContainer` that succeeded. */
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
  /** The condition of the disk. Earlier releases do not send it. */
  readonly state?: DiskState;
  /** Identifies the drive. Disks of a node that are folders on one drive have the same value. */
  readonly device?: string;
  /**
   * Whether the node cannot tell which drives lie below the disk. If so, `device` stands for the
   * disk's file system.
   */
  readonly isDeviceUnknown?: boolean;
  /** The disk's share of the size of its file system, at most the setting `diskCapacityBytes`. */
  readonly capacityBytes: number;
  /** The space that the store may still use on the disk, after the reserve. */
  readonly freeBytes: number;
  /** The total size of the blocks on the disk. */
  readonly usedBytes: number;
  /** Why the disk cannot be used, for people. */
  readonly failure?: string;
  /**
   * The parts of `failure`. A read-only disk has no `failure`, and has these parts if the node's
   * user may not use its files. Earlier releases do not send them.
   */
  readonly failureParts?: {
    /** What is wrong with the disk, for people. */
    readonly problem: string;
    /** The next step, if this problem has a particular one. */
    readonly next?: string;
    /** The node that the disk belongs to, if that is another one. */
    readonly ownerId?: string;
  };
  /**
   * Whether the disk is being emptied. Such a disk gets no new containers, and its containers are
   * moved away.
   */
  readonly isEmptying?: boolean;
  /**
   * The containers that are left on a disk that is being emptied. A copy of the node's metadata
   * counts as one.
   */
  readonly containersLeft?: number;
  /**
   * Whether a disk that is being emptied has data that its node does not account for. Such data
   * does not move.
   */
  readonly keepsData?: boolean;
}

export interface PipelineReport {
  readonly id: string;
  /** Whether this member is the pipeline's leader, and ready. */
  readonly isLeader: boolean;
  /** Why the pipeline must be closed: a failed log, a follower that cannot catch up, no leader. */
  readonly failure?: string;
  /**
   * The members that have lacked a committed entry for some seconds. Only the leader reports them.
   */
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
  /** The number of the page, from 0. */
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
  /**
   * From level 2 on, a datanode verifies the other replicas before it deletes an excess one.
   * Default: 1.
   */
  readonly level?: number;
  /** Whether the datanode supports erasure coding. */
  readonly knowsShards?: boolean;
  /** Whether the replica count becomes three if this is the cluster's third datanode. */
  readonly raisesReplicas?: boolean;
  /**
   * The datanode's zone. If this is absent, the datanode stays in the zone that it last reported.
   */
  readonly zone?: string;
  /** An id that changes with each startup of the datanode. */
  readonly startId: string;
  /** Counts the heartbeats since that startup. Release 0.4.0 and earlier ones do not send it. */
  readonly serial?: number;
  readonly disks: readonly DiskReport[];
  /** All pipelines of the datanode, in every heartbeat. */
  readonly pipelines: readonly PipelineReport[];
  /**
   * All if `isFullReport`; otherwise those that changed since the last heartbeat that got a reply.
   */
  readonly replicas: readonly ReplicaReport[];
  readonly isFullReport: boolean;
  readonly page?: ReportPage;
  /** Further replicas in a page of a full report. */
  readonly packed?: PackedReplicas;
  /** The replicas that were deleted or lost since the last heartbeat that got a reply. */
  readonly removedContainerIds: readonly number[];
  /** Some of the replicas that the datanode waits for. Each heartbeat lists the next ones. */
  readonly absent?: readonly AbsentReplica[];
  /** Open containers to close: they are corrupt, on a full disk, or have many tombstones. */
  readonly closeContainerIds: readonly number[];
  /** The `syncContainer` commands that are queued or running. */
  readonly syncs: readonly { containerId: number; copiedBytes: number }[];
  /** The `syncContainer` commands that failed since the last heartbeat that got a reply. */
  readonly failedSyncs: readonly { containerId: number; message: string }[];
  /** The totals since the datanode's startup. */
  readonly bytesWritten: number;
  readonly bytesRead: number;
}

/** What a datanode must know of a container to merge its replica with others. */
export interface ContainerHistory {
  readonly origin?: string;
  /** The SCM has every deletion after this one. Absent if it keeps only the pending ones. */
  readonly keptAfter?: number;
  /**
   * Whether the container was closed by force, so that no replica is known to have every
   * acknowledged block.
   */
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
