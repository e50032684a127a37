import type { RaftConfiguration } from './configuration.js';
import type { CallId, RaftGroupId, RaftPeerId } from './ids.js';
import type { RaftClientRequest } from './requests.js';
import type { TermIndex } from './term-index.js';

/**
 * Header of a server-to-server message. A reply keeps the requestor of its request; the ids are not
 * swapped.
 */
export interface ServerRpc {
  /** The peer that sent the request. */
  readonly requestorId: RaftPeerId;
  /** In a request, the target peer; in a reply, the peer that replies. */
  readonly replyId: RaftPeerId;
  readonly groupId: RaftGroupId;
  readonly callId: CallId;
  /** The sender's serialized identity claim; Ratis sends none. */
  readonly identity?: Uint8Array | undefined;
}

/** A candidate asks for a vote (spec: wire-grpc 7.2). */
export interface RequestVoteRequest extends ServerRpc {
  readonly candidateTerm: number;
  /** Undefined when the candidate has neither log nor snapshot; voters read that as (0, 0). */
  readonly candidateLastEntry: TermIndex | undefined;
  readonly preVote: boolean;
  /**
   * The candidate is the target of a leadership transfer. A Kontiki extension, used with leases.
   */
  readonly isTransferTarget?: boolean;
  /**
   * Index of the newest configuration that the candidate knows, sent when its last entry may come
   * after a later configuration. A Kontiki extension.
   */
  readonly configurationIndex?: number;
}

export interface RequestVoteReply extends ServerRpc {
  readonly granted: boolean;
  readonly term: number;
  readonly shouldShutdown: boolean;
  readonly lastEntry: TermIndex | undefined;
}

/** TimeoutNow: a leader asks the transfer target to start an election (spec: wire-grpc 7.8). */
export interface StartLeaderElectionRequest extends ServerRpc {
  /** A request without it is rejected. */
  readonly leaderLastEntry: TermIndex | undefined;
}

export interface StartLeaderElectionReply extends ServerRpc {
  readonly accepted: boolean;
}

/** A follower asks for the index that it must apply before serving a read (spec: wire-grpc 7.7). */
export interface ReadIndexRequest extends ServerRpc {
  /** The read, without its message. */
  readonly clientRequest: RaftClientRequest;
  /** The sender's term when it sent the request. Ratis and release 0.4.0 do not send it. */
  readonly followerTerm?: number;
}

export interface ReadIndexReply extends ServerRpc {
  readonly success: boolean;
  /** -1 when not successful. */
  readonly readIndex: number;
}

/** One chunk of one snapshot file. */
export interface FileChunk {
  /** Relative to the group's storage root, below `sm/`. */
  readonly filename: string;
  /** 0 when not sent. */
  readonly totalSizeBytes: number;
  /** MD5 of the whole file; empty where it is not known yet. */
  readonly fileDigest: Uint8Array;
  readonly chunkIndex: number;
  readonly offsetBytes: number;
  readonly data: Uint8Array;
  /** True for the last chunk of the file. */
  readonly done: boolean;
}

export interface SnapshotChunk {
  readonly kind: 'chunk';
  /** The same for all chunks of one snapshot. */
  readonly requestId: string;
  /** Counts from 0 over all files. */
  readonly requestIndex: number;
  /** Last entry that the snapshot covers. */
  readonly termIndex: TermIndex;
  readonly fileChunks: readonly FileChunk[];
  /** Size of all files. */
  readonly totalSizeBytes: number;
  /** True for the last chunk of the snapshot. */
  readonly done: boolean;
}

export interface SnapshotNotification {
  readonly kind: 'notification';
  /** First entry that the leader still has. */
  readonly firstAvailable: TermIndex;
}

export interface InstallSnapshotRequest extends ServerRpc {
  readonly leaderTerm: number;
  /** Undefined when neither kind was sent; the reply is then CONF_MISMATCH. */
  readonly body: SnapshotChunk | SnapshotNotification | undefined;
  /** The leader's configuration; undefined leaves the follower's unchanged. */
  readonly lastConfiguration: RaftConfiguration | undefined;
}

export const InstallSnapshotResult = {
  SUCCESS: 0,
  NOT_LEADER: 1,
  IN_PROGRESS: 2,
  ALREADY_INSTALLED: 3,
  CONF_MISMATCH: 4,
  SNAPSHOT_INSTALLED: 5,
  SNAPSHOT_UNAVAILABLE: 6,
  SNAPSHOT_EXPIRED: 7,
} as const;
export type InstallSnapshotResult =
  (typeof InstallSnapshotResult)[keyof typeof InstallSnapshotResult];

export interface InstallSnapshotReply extends ServerRpc {
  readonly success: boolean;
  readonly term: number;
  /** An InstallSnapshotResult, or a value unknown to this release. */
  readonly result: number;
  /** Matches the kind of the request's body; always written, even when 0. */
  readonly body:
    | { readonly kind: 'requestIndex'; readonly requestIndex: number }
    | { readonly kind: 'snapshotIndex'; readonly snapshotIndex: number }
    | undefined;
  /**
   * The follower accepts the retry cache along with a snapshot. Ratis never sets this field, and
   * ignores it.
   */
  readonly acceptsRetryCache: boolean;
}
