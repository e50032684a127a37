/** What the engine asks its driver to do. */
import type { RaftConfiguration } from '../protocol/configuration.js';
import type { RaftPeerId } from '../protocol/ids.js';
import type { RaftPeer, RaftPeerRole } from '../protocol/peer.js';
import type { TermIndex } from '../protocol/term-index.js';
import type { AppendReply, EntryHeader, VoteReply, VoteRequest } from './messages.js';

export type StepDownReason =
  | 'HIGHER_TERM'
  | 'LOST_MAJORITY_HEARTBEATS'
  | 'STATE_MACHINE_EXCEPTION'
  | 'JVM_PAUSE'
  | 'LOG_STALLED'
  | 'APPLY_STALLED'
  | 'NO_PROGRESS'
  | 'FORCE';

export type ConfigurationFailure =
  | { readonly kind: 'notLeader' | 'notReady' | 'steppingDown' }
  /**
   * `inProgress`: another change is running. `refused`: this change is not allowed. `invalid`: no
   * group can have these members. `timeout`: a new peer did not catch up.
   */
  | {
      readonly kind: 'inProgress' | 'refused' | 'invalid' | 'timeout';
      readonly message: string;
    };

export type TransferFailure =
  | { readonly kind: 'notLeader' | 'notReady' }
  | { readonly kind: 'refused'; readonly message: string };

export type AppendFailure =
  | { readonly kind: 'notRunning' }
  /** Entries with a gap, a wrong first index, or a term above the leader's. */
  | { readonly kind: 'malformed'; readonly message: string }
  | { readonly kind: 'logFailed'; readonly message: string };

export type EngineCommand =
  | {
      readonly kind: 'persistMetadata';
      readonly term: number;
      readonly votedFor: RaftPeerId | undefined;
      readonly sequence: number;
    }
  /**
   * Follower: truncate from `truncateFrom` if set, then append the request's entries from position
   * `skip` on.
   */
  | {
      readonly kind: 'appendEntries';
      readonly requestId: number;
      readonly skip: number;
      readonly truncateFrom: number | undefined;
      readonly generation: number;
    }
  /** Leader: append a configuration or metadata entry of its own. */
  | { readonly kind: 'appendOwn'; readonly header: EntryHeader; readonly generation: number }
  | {
      readonly kind: 'replyVote';
      readonly requestId: number;
      readonly reply: VoteReply;
      /** Why the vote is refused, for the log. */
      readonly refusal?: string | undefined;
    }
  /**
   * `malformed` says why no correct candidate sends this; without it, the server is not running.
   */
  | { readonly kind: 'failVote'; readonly requestId: number; readonly malformed?: string }
  | { readonly kind: 'replyAppend'; readonly requestId: number; readonly reply: AppendReply }
  | { readonly kind: 'failAppend'; readonly requestId: number; readonly failure: AppendFailure }
  /**
   * Ask `to` for its vote; report by `onVoteReply(electionId, ...)`. Replaces older elections,
   * whose calls may be cancelled.
   */
  | {
      readonly kind: 'requestVote';
      readonly to: RaftPeerId;
      readonly electionId: number;
      readonly request: VoteRequest;
    }
  /** This election round is over; its open calls may be cancelled. */
  | { readonly kind: 'electionEnded'; readonly electionId: number }
  | {
      readonly kind: 'roleChanged';
      readonly role: RaftPeerRole;
      readonly term: number;
      /**
       * Set when a leader stepped down; the driver fails its pending requests (spec: consensus
       * 3.12).
       */
      readonly stepDownReason: StepDownReason | undefined;
    }
  | { readonly kind: 'leaderChanged'; readonly leaderId: RaftPeerId | undefined }
  /**
   * Start, stop or wake the appender of a follower or listener. Starting one that exists replaces
   * it (new epoch).
   */
  | {
      readonly kind: 'startAppender';
      readonly peerId: RaftPeerId;
      readonly epoch: number;
      /** The peer's addresses; a staged peer is in no configuration yet. */
      readonly peer: RaftPeer;
    }
  | { readonly kind: 'stopAppender'; readonly peerId: RaftPeerId; readonly epoch: number }
  | { readonly kind: 'wakeAppender'; readonly peerId: RaftPeerId }
  | { readonly kind: 'commit'; readonly commitIndex: number }
  /** The leader's no-op entry is applied (spec: L-2). */
  | { readonly kind: 'leaderReady'; readonly startIndex: number }
  /**
   * A configuration is in force (appended or received, spec: C-1), or an older one again after
   * truncation.
   */
  | { readonly kind: 'configurationInForce'; readonly configuration: RaftConfiguration }
  | { readonly kind: 'readReady'; readonly readId: number; readonly readIndex: number }
  /** 'notLeader': leadership was lost; 'timeout': no quorum replied in time. */
  | {
      readonly kind: 'readFailed';
      readonly readId: number;
      readonly reason: 'notLeader' | 'timeout';
    }
  /** The requested configuration is committed, or was already in force. */
  | { readonly kind: 'configurationDone'; readonly requestId: number }
  | {
      readonly kind: 'configurationFailed';
      readonly requestId: number;
      readonly failure: ConfigurationFailure;
    }
  | { readonly kind: 'transferDone'; readonly requestId: number }
  | {
      readonly kind: 'transferFailed';
      readonly requestId: number;
      readonly failure: TransferFailure;
    }
  /** Send TimeoutNow to `to`; report with `onStartLeaderElectionReply(transferId, ...)`. */
  | {
      readonly kind: 'startLeaderElection';
      readonly to: RaftPeerId;
      readonly transferId: number;
      readonly leaderLastEntry: TermIndex;
    }
  | {
      readonly kind: 'replyStartLeaderElection';
      readonly requestId: number;
      readonly accepted: boolean;
    }
  /** The division is not running. */
  | { readonly kind: 'failStartLeaderElection'; readonly requestId: number }
  | { readonly kind: 'extendedNoLeader' }
  | { readonly kind: 'followerSlow'; readonly peerId: RaftPeerId; readonly elapsedMs: number }
  | { readonly kind: 'becameRunning' }
  /** Close this division: a peer or the configuration says that it left the group. */
  | { readonly kind: 'closeDivision'; readonly reason: string };
