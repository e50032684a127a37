import type { Finding } from './common.js';
import type {
  BalancerStatus,
  LossStatus,
  MemberStatus,
  ScrubStatus,
  TaskStatus,
  WebhookStatus,
} from './operations.js';
import type { RetentionMode } from './settings.js';

/** `silent`: heartbeats are missing, but the node is not yet considered stale. */
export type NodeHealth = 'healthy' | 'silent' | 'stale' | 'dead';

export interface DiskStatus {
  readonly path: string;
  /** The same for the disks of a node that are folders on one drive. */
  readonly drive?: string;
  /** Absent if its node runs 0.2.0 or earlier. */
  readonly state?: 'healthy' | 'slow' | 'read-only' | 'hung' | 'failing' | 'absent';
  readonly capacityBytes: number;
  readonly usedBytes: number;
  /** What the store may still use. */
  readonly freeBytes: number;
  readonly failure: string | null;
  /** Its containers are moved to the node's other disks. */
  readonly isEmptying?: boolean;
  /** Of a disk that is being emptied. */
  readonly containersLeft?: number;
  /** Of such a disk: it has data that its node does not account for, and that does not move. */
  readonly keepsData?: boolean;
}

export interface DatanodeStatus {
  readonly id: string;
  readonly address: string;
  readonly health: NodeHealth;
  readonly service: 'inService' | 'decommissioning' | 'decommissioned';
  readonly heartbeatAgoMs: number | null;
  readonly containers: number;
  readonly disks: readonly DiskStatus[];
  /** Totals since the node's start, as of its last heartbeat. */
  readonly bytesWritten: number;
  readonly bytesRead: number;
  readonly zone?: string;
  /** When its maintenance ends, if it is in maintenance. */
  readonly maintenanceUntilMs?: number;
  /** Absent if the node does not reply. */
  readonly scrub?: ScrubStatus;
}

/** Nodes are named by their addresses. */
export interface GroupPlacement {
  readonly leader: string | null;
  readonly members: readonly string[];
}

export interface PipelineStatus extends GroupPlacement {
  readonly id: string;
  readonly state: 'allocated' | 'open' | 'closing';
  readonly openContainers: number;
}

export interface ContainerStatus {
  readonly id: number;
  readonly state: string;
  readonly health: 'healthy' | 'underReplicated' | 'overReplicated' | 'missing';
  readonly usedBytes: number;
  /** Such as `rs-2-1`, if it is coded. */
  readonly code?: string;
  /** With the shards of a coded container. */
  readonly replicas: readonly {
    readonly address: string;
    /** Present if it is a shard: its number, from 1. */
    readonly shard?: number;
    /** The path of its disk, on a node that has several. */
    readonly disk?: string;
    /** `leaving`: intact, but it does not count, because its node is being decommissioned. */
    readonly state: 'ok' | 'leaving' | 'unreachable' | 'corrupt';
  }[];
}

export interface RepairStatus {
  readonly container: number;
  readonly address: string;
  readonly copiedBytes: number;
  readonly totalBytes: number;
}

export interface RedundancyStatus {
  /** That of the cluster: `replicas`, `rs-K-M` or `mirror-N`. */
  readonly policy: string;
  /** What the pieces are spread over. */
  readonly domain: 'node' | 'disk';
  readonly codedContainers: number;
  /** Closed containers that do not have the form of their policy yet, with those in conversion. */
  readonly unconverted: number;
  readonly converting: number;
  /** The size of the coded data, and the space that it takes. */
  readonly codedBytes: number;
  readonly storedBytes: number;
  /** Compared with replicas. It may be negative. */
  readonly savedBytes: number;
  /** How many further losses all data survives. Absent while that is unknown. */
  readonly survives?: { readonly nodes: number; readonly disks: number };
}

export interface StorageStatus {
  readonly replicas: number;
  readonly nodes: readonly DatanodeStatus[];
  readonly pipelines: readonly PipelineStatus[];
  readonly containers: {
    readonly total: number;
    readonly underReplicated: number;
    readonly missing: number;
  };
  /** The first of the containers that are not healthy. */
  readonly unhealthy: readonly ContainerStatus[];
  readonly repairs: readonly RepairStatus[];
  readonly balancer?: BalancerStatus;
  readonly redundancy?: RedundancyStatus;
  /** About how many more bytes of objects fit, with the cluster's redundancy. */
  readonly usableBytes?: number;
}

/** A redundancy policy that the nodes and drives of the cluster can hold. */
export interface RedundancyChoice {
  readonly policy: string;
  /** Whether this choice is the policy of the cluster. */
  readonly isDefault: boolean;
  /** The bytes on the drives for each byte of an object. */
  readonly spaceFactor: number;
  /** How many nodes, or how many drives, may be lost. */
  readonly survives: { readonly nodes: number; readonly disks: number };
}

/** What the manual says about all findings with one code. */
export interface FindingHelp {
  readonly meaning: string;
  readonly remedy: string;
}

/** A part is null if its service does not reply; `findings` then says why. */
export interface StoreStatus {
  readonly clusterId: string;
  readonly findings: readonly Finding[];
  readonly namespace: {
    readonly buckets: number;
    readonly objects: number;
    readonly usedBytes: number;
  } | null;
  readonly om: GroupPlacement | null;
  readonly scm: GroupPlacement | null;
  readonly storage: StorageStatus | null;
  readonly members?: readonly MemberStatus[];
  /** The loss of any one node, and that of each zone. Absent while that is unknown. */
  readonly losses?: readonly LossStatus[];
  /** Whether deletion and expiry are stopped. Absent while that is unknown. */
  readonly isFrozen?: boolean;
  /** When the latest backup of the metadata on the disks of a running node was made. */
  readonly backupMs?: number;
  /** The copy at another site. Absent if the store neither keeps nor follows one. */
  readonly site?: {
    readonly role: 'primary' | 'retired' | 'standby';
    readonly url: string;
    /** The copy, or the standby, has every write from before this time. */
    readonly completeMs: number | null;
    /** About what a base has yet to examine or send. */
    readonly leftBytes: number | null;
    /** Why the last round has failed. */
    readonly failure: string | null;
    /** When the files of the copy were last verified. */
    readonly verifiedMs: number | null;
    /** The buckets that the copy leaves out. */
    readonly except: readonly string[];
  };
  readonly webhooks?: readonly WebhookStatus[];
  readonly tasks?: readonly TaskStatus[];
}

/** Bytes a second over all datanodes, so that a write counts with all its replicas or pieces. */
export interface ThroughputSample {
  readonly atMs: number;
  readonly written: number | null;
  readonly read: number | null;
}

export interface StoreReport extends StoreStatus {
  readonly throughput: readonly ThroughputSample[];
}

export type NodeAction = 'decommission' | 'recommission' | 'remove';

export interface Page<Item> {
  readonly items: readonly Item[];
  /** The `cursor` of the next page; null on the last one. */
  readonly next: string | null;
}

export interface BucketSummary {
  readonly name: string;
  readonly owner: string;
  readonly createdMs: number;
  readonly objects: number;
  readonly usedBytes: number;
  readonly versioning: 'enabled' | 'suspended' | null;
  readonly isPublic: boolean;
  readonly canWrite: boolean;
}

/** A bucket, or with a prefix one of its folders. */
export interface Place {
  readonly bucket: string;
  readonly prefix: string;
}

export interface BucketListing extends Page<BucketSummary> {
  /** The access key may not list buckets, so there are no items. */
  readonly isRefused?: boolean;
  /** What the key's policies name and let it list, apart from the buckets among the items. */
  readonly places?: readonly Place[];
}

/** A bucket beside its keys. Another user's has no owner, age and usage. */
export type VisibleBucket = Pick<BucketSummary, 'name' | 'versioning' | 'isPublic' | 'canWrite'> &
  Partial<BucketSummary> & {
    /** What the page offers for the folder or the object. Default: `canWrite`. */
    readonly canDelete?: boolean;
    readonly canDeleteVersions?: boolean;
  };

export interface ObjectSummary {
  readonly key: string;
  readonly size: number;
  readonly modifiedMs: number;
  readonly versionId: string;
  readonly isLatest: boolean;
  readonly isDeleteMarker: boolean;
}

export interface ObjectListing extends Page<ObjectSummary> {
  readonly bucket: VisibleBucket;
  /** The common prefixes, each ending in a slash. */
  readonly folders: readonly string[];
  /** Present if a search or an order has covered only this many of the folder's first entries. */
  readonly limitedTo?: number;
}

export interface ObjectReport {
  readonly bucket: VisibleBucket;
  /** Null if the key is deleted, and only its versions remain. */
  readonly current:
    | (ObjectSummary & {
        readonly etag: string;
        /** Empty if the access key may not list the bucket. */
        readonly owner: string;
        readonly contentType: string | null;
        /** The other stored headers, such as `content-encoding`. */
        readonly headers?: readonly (readonly [string, string])[];
        readonly metadata: readonly (readonly [string, string])[];
        readonly tags: readonly (readonly [string, string])[];
        /** Whose key it is encrypted with, if any: the store's (SSE-S3) or a client's (SSE-C). */
        readonly encryption?: 'store' | 'customer';
        /** Each of these two is absent if it is not set, or if the access key may not read it. */
        readonly retention?: { readonly mode: RetentionMode; readonly untilMs: number };
        readonly hasLegalHold?: boolean;
        /** For an `ObjectChange`. */
        readonly revision?: string;
        /** What the page offers to edit. */
        readonly editable?: readonly ('tags' | 'retention' | 'legalHold' | 'bypass')[];
      })
    | null;
  /** The newest ones first; empty without versioning. */
  readonly versions: readonly ObjectSummary[];
  readonly hasMoreVersions: boolean;
}

export interface ObjectPlacement {
  readonly containerCount: number;
  /** The first of them, each with the number of the object's bytes in it. */
  readonly containers: readonly (ContainerStatus & { readonly objectBytes: number })[];
}

export interface AccessKeySummary {
  readonly id: string;
  readonly user: string;
  readonly isAdmin: boolean;
  readonly isReadOnly: boolean;
  /** If not null, the only buckets that the key may use. */
  readonly buckets: readonly string[] | null;
  /** Within these limits, it may do exactly what a policy of its own allows. */
  readonly hasPolicy?: boolean;
  /** Of a service account: the key whose rights it has. */
  readonly parentId?: string;
  /** It is disabled, or has expired. */
  readonly isUnusable?: boolean;
  readonly isDisabled?: boolean;
  /** Of a service account, or of a user who signs in through a provider. */
  readonly name?: string;
  readonly expiresMs?: number;
  /** The named policies that are attached to it. */
  readonly policies?: readonly string[];
  readonly createdMs: number;
}
