/** Requests and replies as the engine sees them: terms and indices, without entry bytes. */
import type { AppendResult, EntryKind } from '../proto/wire/types.js';
import type { RaftConfiguration } from '../protocol/configuration.js';
import type { CallId, RaftPeerId } from '../protocol/ids.js';
import type { RaftPeer } from '../protocol/peer.js';
import type { SetConfigurationMode } from '../protocol/requests.js';
import type { TermIndex } from '../protocol/term-index.js';

/** What the engine knows of an entry. */
export interface EntryHeader {
  readonly term: number;
  readonly index: number;
  readonly kind: EntryKind;
  /** For CONFIGURATION entries. */
  readonly configuration?: RaftConfiguration;
  /** For METADATA entries: the commit index that it records. */
  readonly metadataCommitIndex?: number;
}

export interface VoteRequest {
  readonly candidateId: RaftPeerId;
  readonly candidateTerm: number;
  /** (0, 0) when absent. */
  readonly candidateLastEntry: TermIndex | undefined;
  readonly preVote: boolean;
  /**
   * The previous leader sent this candidate TimeoutNow. Sent only with leases, where it overrides
   * leader stickiness.
   */
  readonly isTransferTarget?: boolean;
  /** Index of the candidate's newest configuration; sent only when that may be stale. */
  readonly configurationIndex?: number;
}

export interface VoteReply {
  readonly granted: boolean;
  readonly term: number;
  readonly shouldShutdown: boolean;
  /**
   * (0, -1) when the voter's log is empty; undefined or (0, 0) when the voter does not report it.
   */
  readonly lastEntry: TermIndex | undefined;
}

/** An AppendEntries request without entry bytes. */
export interface AppendRequest {
  readonly leaderId: RaftPeerId;
  readonly leaderTerm: number;
  readonly previous: TermIndex | undefined;
  readonly entries: readonly EntryHeader[];
  readonly leaderCommit: number;
  readonly initializing: boolean;
}

export interface AppendReply {
  readonly result: AppendResult;
  readonly term: number;
  readonly nextIndex: number;
  readonly matchIndex: number;
  readonly followerCommit: number;
  readonly isHeartbeat: boolean;
}

/** A reply as the leader receives it. `callId` echoes `AppendHeader.callId`. */
export interface AppendReplyReceived extends Omit<AppendReply, 'result'> {
  readonly callId: CallId;
  /** May hold an unknown value; such a reply is ignored. */
  readonly result: number;
  readonly appliedIndex?: number | undefined;
}

/** Fields of the request that is about to be written. */
export interface AppendHeader {
  readonly callId: number;
  readonly leaderTerm: number;
  readonly previous: TermIndex | undefined;
  readonly leaderCommit: number;
  readonly initializing: boolean;
}

/** A request to change the configuration (spec: consensus 4.1). */
export interface SetConfigurationRequest {
  readonly mode: SetConfigurationMode;
  readonly peers: readonly RaftPeer[];
  readonly listeners: readonly RaftPeer[];
  /** What COMPARE_AND_SET expects. */
  readonly currentPeers: readonly RaftPeer[];
  readonly currentListeners: readonly RaftPeer[];
}

/**
 * Asks the transfer target to campaign at once; `startLeaderElection` in Ratis (spec: consensus
 * 2.9).
 */
export interface TimeoutNow {
  readonly leaderId: RaftPeerId;
  readonly leaderLastEntry: TermIndex | undefined;
}

/** A follower's reply to a snapshot chunk or notification (spec: consensus 5.4). */
export type SnapshotReplyReceived =
  | { readonly kind: 'notLeader'; readonly term: number }
  /** The follower is fetching or loading a snapshot. */
  | { readonly kind: 'loading' }
  /** The follower replied to a probe, or refused the snapshot for a local reason. */
  | { readonly kind: 'pending' }
  /** A chunk was accepted, or the attempt has ended. */
  | { readonly kind: 'attempted' };

/** `sent`: the last chunk has left. `unanswered`: a request timed out, but nothing else failed. */
export type SnapshotTransfer =
  | { readonly stage: 'sending' | 'sent'; readonly index: number }
  | { readonly stage: 'unanswered' };
