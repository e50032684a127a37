/** What an operator sees of an object store beyond its health, and the safe actions on it. */

/** A member of the OM or the SCM, as its leader sees it. */
export interface Membership {
  readonly role: 'leader' | 'follower' | 'listener';
  /** Null if the leader runs an earlier release. */
  readonly health: 'healthy' | 'behind' | 'failed' | 'unreachable' | null;
  /** The committed entries that it has yet to apply. */
  readonly lag: number | null;
}

/** A node of any role. */
export interface MemberStatus {
  readonly id: string;
  readonly address: string;
  /** Without a reply, its release and its clock are unknown. */
  readonly hasReplied: boolean;
  readonly zone: string | null;
  /** Also null if it runs a release that does not report one. */
  readonly release: string | null;
  /** How far its clock is ahead of the OM's time. */
  readonly clockOffsetMs: number | null;
  /** Null if it is no member, or if the service does not reply. */
  readonly om: Membership | null;
  readonly scm: Membership | null;
}

/** What would follow if one more node, or all nodes of a zone, were lost. */
export interface LossStatus {
  /** Null for the loss of any one node. */
  readonly zone: string | null;
  readonly keepsData: boolean;
  readonly keepsService: boolean;
  /** Why not. Empty if both hold. */
  readonly reasons: readonly string[];
}

export interface BalancerStatus {
  readonly state: 'idle' | 'moving' | 'paused' | 'off';
  /** The replicas that are on their way to another node, and their size. */
  readonly moves: number;
  readonly movingBytes: number;
  /** The share of used space on the fullest node, less that on the emptiest. */
  readonly spreadPercent: number;
}

/** Times are by the datanode's clock. */
export interface ScrubStatus {
  /** Every block was written or verified since then. */
  readonly verifiedSinceMs: number | null;
  /** A scrub on demand that is in progress. */
  readonly running: { readonly doneBytes: number; readonly totalBytes: number } | null;
  /** The last complete scrub on demand, with the containers that were corrupt or absent. */
  readonly last: {
    readonly endedMs: number;
    readonly corrupt: number;
    readonly absent: number;
  } | null;
}

/** One kind of background work that has run since its node started. */
export interface TaskStatus {
  /** The address of the node. */
  readonly node: string;
  readonly name: string;
  /** The parts of the work in progress, or 0, and how many of them are finished. */
  readonly total: number;
  readonly done: number;
  /** When it last finished all its work. */
  readonly completedMs: number | null;
}

/** It has no URL, which may hold a credential. */
export interface WebhookStatus {
  readonly name: string;
  readonly backlog: number;
  readonly maxBacklog: number;
  readonly dropped: number;
  /** When the oldest event of the backlog happened. */
  readonly oldestMs: number | null;
}

/** An action that destroys no data. A scrub without a `node` is for every datanode. */
export type StoreOperation =
  | { readonly action: 'freeze' | 'unfreeze' | 'backup' }
  | { readonly action: 'scrub' | 'cancelScrub'; readonly node?: string | undefined }
  | { readonly action: 'pause'; readonly node: string; readonly durationMs: number }
  | { readonly action: 'resume'; readonly node: string }
  | { readonly action: 'emptyDisk' | 'keepDisk'; readonly node: string; readonly path: string };
