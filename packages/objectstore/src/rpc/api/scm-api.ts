/**
 * The methods of the storage container manager (SCM). Its leader answers all of them, since the
 * state of nodes and replicas comes from heartbeats and is not in the log.
 */

import type {
  BlockId,
  ContainerLocation,
  Exclusions,
  NodeRef,
  Pipeline,
} from '../../model/blocks.js';
import type { Finding } from '../../model/findings.js';
import type { Redundancy } from '../../model/redundancy.js';
import type { Empty, ServiceClient } from '../control/service.js';
import type { ContainerCoding, RedundancyStatus, WriteWish } from './coding-api.js';
import type { DiskReport, Heartbeat, HeartbeatReply, ReplicaReport } from './heartbeat-api.js';
import type { ScmRecovery } from './recovery-api.js';

/** A datanode, as the leader of the SCM sees it. */
export interface NodeStatus extends NodeRef {
  /**
   * A datanode without heartbeats becomes `stale`, and later `dead`. The data of a dead one is
   * copied to other nodes.
   */
  readonly health: 'healthy' | 'stale' | 'dead';
  /** How far `node decommission` has progressed for the datanode. */
  readonly service: 'inService' | 'decommissioning' | 'decommissioned';
  /** The datanode's rack or site. Absent if the datanode was never given one. */
  readonly zone?: string;
  /** When the datanode's maintenance ends. Absent if it is not in maintenance. */
  readonly maintenanceUntilMs?: number;
  /** Whether the datanode is running, is in service, and has free space. */
  readonly takesWrites?: boolean;
  /** The time since the datanode's last heartbeat. Absent if this leader has had none. */
  readonly lastHeartbeatAgoMs?: number;
  /** The datanode's disks as it last reported them, including failed ones. */
  readonly disks: readonly DiskReport[];
  /** The number of containers of which the datanode has reported a replica or shards. */
  readonly containerCount: number;
  /** The bytes that clients have written to the datanode since it started. */
  readonly bytesWritten: number;
  /** The bytes that the datanode has sent to readers since it started. */
  readonly bytesRead: number;
}

/** A pipeline, as the leader of the SCM sees it. */
export interface PipelineStatus extends Pipeline {
  /**
   * A pipeline is `allocated` until all members have joined and one leads, then `open`, and
   * `closing` once it is retired.
   */
  readonly state: 'allocated' | 'open' | 'closing';
  /** The number of the pipeline's containers that accept new blocks. */
  readonly openContainers: number;
}

export interface ContainerStatus {
  readonly containerId: number;
  readonly state: 'open' | 'closing' | 'closed' | 'deleted';
  readonly pipelineId?: string;
  readonly usedBytes: number;
  readonly health: 'healthy' | 'underReplicated' | 'overReplicated' | 'missing';
  /** Blocks whose deletion not every replica has applied. */
  readonly pendingDeletions: number;
  readonly replicas: readonly (ReplicaReport & { node: NodeRef; isAlive: boolean })[];
  readonly coding?: ContainerCoding;
  /** The shards of all of the container's shard sets. */
  readonly shards?: readonly (ReplicaReport & { node: NodeRef; isAlive: boolean })[];
}

/** The progress of the moves that even out the used space of the datanodes. */
export interface BalancerStatus {
  /** The balancer is `paused` while the store is frozen, and while replicas are being repaired. */
  readonly state: 'idle' | 'moving' | 'paused' | 'off';
  /** The number of replicas that are being moved to another node. */
  readonly moves: number;
  /**
   * The total size of the replicas that are being moved, including what has already been copied.
   */
  readonly movingBytes: number;
  /** The used percentage of the fullest node, minus that of the emptiest node. */
  readonly spreadPercent: number;
}

/** The datanodes, pipelines and containers, as the leader of the SCM sees them. */
export interface StorageStatus {
  /** The replica count of data that is not coded. */
  readonly replicas: number;
  /** All datanodes that the SCM knows, including dead ones, in the order of their addresses. */
  readonly nodes: readonly NodeStatus[];
  /** The Raft groups of datanodes, including those that are not open yet or are closing. */
  readonly pipelines: readonly PipelineStatus[];
  /** How many containers there are, in all and in each condition. */
  readonly containers: {
    /** All containers that the SCM has a record of. */
    readonly total: number;
    /** The containers that accept new blocks. */
    readonly open: number;
    /** The containers with too few intact replicas or shards on nodes in service. */
    readonly underReplicated: number;
    /** The containers with more replicas or shards than their policy asks for. */
    readonly overReplicated: number;
    /** The containers of which the running nodes have no replica, or too few shards. */
    readonly missing: number;
    /** The containers whose replicas could be spread over more zones. */
    readonly misplaced?: number;
  };
  /**
   * The lowest number of intact replicas that any container has. Absent until the SCM has reviewed
   * all containers.
   */
  readonly fewestReplicas?: number;
  /**
   * For each zone, the containers that have no intact replica in another zone. Absent until the SCM
   * has reviewed all containers.
   */
  readonly zones?: readonly { readonly name: string; readonly soleContainers: number }[];
  /** The moves that even out the used space of the datanodes. */
  readonly balancer?: BalancerStatus;
  /** The redundancy policies, and the progress of conversions. Absent in 0.1.0. */
  readonly redundancy?: RedundancyStatus;
  /** The copies that are in progress, each with the node that makes it. */
  readonly repairs: readonly {
    /** The id of the container or the shard that is being copied. */
    containerId: number;
    /** The id of the datanode that gets the copy. */
    nodeId: string;
    /** How much of `totalBytes` the node has copied. */
    copiedBytes: number;
    /** The size of the container or the shard, and never less than `copiedBytes`. */
    totalBytes: number;
  }[];
  /** The number of blocks that wait to be deleted on the datanodes. */
  readonly pendingDeletions: number;
  /** Whether the store is frozen. If so, no block or replica is deleted until `unfreeze`. */
  readonly isFrozen?: boolean;
  /**
   * The number of containers that must still be compared with the keys, after a restart or a
   * repair.
   */
  readonly pendingAudits?: number;
  /** The problems that the SCM sees. The cluster's status adds those of other sources. */
  readonly findings: readonly Finding[];
}

export interface ScmApi extends ScmRecovery {
  heartbeat(args: Heartbeat): HeartbeatReply;

  /** Reserves `count` consecutive local ids. */
  reserveBlockIds(args: { count: number }): { firstLocalId: number };
  /**
   * Open containers on open pipelines, at least one, to spread writes over. Fails with
   * `ClusterFull`, or with `Unavailable` while there is none yet.
   */
  writableContainers(args: { exclude?: Exclusions; wish?: WriteWish }): {
    containers: readonly { containerId: number; pipeline: Pipeline }[];
  };
  /**
   * Locates up to 1,000 containers. Fails with `Unavailable` while a new leader still waits for
   * reports.
   */
  locateContainers(args: { containerIds: readonly number[] }): {
    locations: readonly ContainerLocation[];
  };
  /** Logs the deletion of up to 10,000 blocks that no key refers to. Idempotent. */
  deleteBlocks(args: { blocks: readonly BlockId[] }): Empty;

  getStatus(args: Empty): StorageStatus;
  listContainers(args: { after?: number; limit: number; onlyUnhealthy?: boolean }): {
    items: readonly ContainerStatus[];
    isTruncated: boolean;
  };
  /** The number of replicas of every container, 1 to 3. With `ifLower`, it never lowers it. */
  setReplicas(args: { replicas: number; ifLower?: boolean }): Empty;
  /**
   * The policy of the cluster. It is refused if the nodes and disks cannot hold it. With `isCheck`,
   * nothing else happens. With `ifUnset`, a policy that was ever set stays. Returns the one in
   * force.
   */
  setRedundancy(args: { policy: Redundancy; isCheck?: boolean; ifUnset?: boolean }): {
    policy: Redundancy;
  };
  /** Why the node must not be stopped or wiped now; empty if it may. Without an id, any node. */
  checkStop(args: { nodeId?: string }): { reasons: readonly string[] };
  /** The containers that should be compared with the OM's blocks now. */
  takeAudits(args: Empty): {
    audits: readonly { containerId: number; auditId: number; isMissing: boolean }[];
  };
  /** `lostBlocks` are used by keys, and held by no running node. */
  finishAudit(args: { containerId: number; auditId: number; lostBlocks: number }): Empty;
  /**
   * Takes up to 10,000 container ids, and returns those that the SCM has no record of, or has
   * deleted.
   */
  findUnknown(args: { containerIds: readonly number[] }): { containerIds: readonly number[] };
  /** Moves the node's data away. Refused if too few nodes would remain. */
  decommissionNode(args: { nodeId: string }): Empty;
  recommissionNode(args: { nodeId: string }): Empty;
  /** Begins a maintenance of one second to seven days, or sets a new end. */
  pauseNode(args: { nodeId: string; durationMs: number }): { untilMs: number };
  resumeNode(args: { nodeId: string }): Empty;
  /** Forgets a node that is decommissioned or not running, and writes its replicas off. */
  removeNode(args: { nodeId: string }): Empty;
}

export type ScmClient = ServiceClient<ScmApi>;
