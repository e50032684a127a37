/** What the engine is created with. */
import type { EntryKind } from '../proto/wire/types.js';
import type { RaftConfiguration } from '../protocol/configuration.js';
import type { RaftPeerId } from '../protocol/ids.js';
import type { TermIndex } from '../protocol/term-index.js';

/** Timeouts in milliseconds, and limits (spec: consensus 9). */
export interface EngineConfig {
  readonly rpcTimeoutMinMs: number;
  /** How early a heartbeat may be sent, so that those of many groups can be batched. */
  readonly heartbeatSlackMs: number;
  readonly rpcTimeoutMaxMs: number;
  readonly firstElectionTimeoutMinMs: number;
  readonly firstElectionTimeoutMaxMs: number;
  readonly rpcRequestTimeoutMs: number;
  readonly rpcSlownessTimeoutMs: number;
  readonly stepDownWaitTimeMs: number;
  readonly preVote: boolean;
  readonly noLeaderTimeoutMs: number;
  readonly sleepDeviationThresholdMs: number;
  readonly logMetadataEnabled: boolean;
  readonly composeEnabled: boolean;
  /** Followers fetch snapshots by themselves when notified (spec: consensus 5.4). */
  readonly snapshotByNotification?: boolean;
  /** Requests with entries in flight to one follower. */
  readonly outstandingAppendsMax: number;
  readonly appenderWaitTimeMinMs: number;
  /**
   * Back-off after consecutive errors of an appender: (milliseconds, count) pairs, in order (spec:
   * consensus 3.3, H-19).
   */
  readonly appenderRetryPauses: readonly (readonly [number, number])[];
  /** `write.follower.gap.ratio.max` and `write.element-limit`; -1 turns the throttle off. */
  readonly followerGapRatioMax: number;
  readonly writeElementLimit: number;
  /** A linearizable read that is not confirmed in this time fails. */
  readonly readTimeoutMs: number;
  /**
   * A leader with a valid lease serves reads at once, and voters enforce leader stickiness (spec:
   * consensus 7.4, H-25). Must be the same on all members.
   */
  readonly leaderLeaseEnabled: boolean;
  /** Length of a lease, as a fraction of `rpcTimeoutMinMs`. */
  readonly leaderLeaseTimeoutRatio: number;
  /** When false, reads are served without confirming leadership. */
  readonly readHeartbeatCheckEnabled: boolean;
  /** A new peer that is silent for longer fails the change. */
  readonly stagingTimeoutMs: number;
  /** The same for a new peer that has a snapshot to load. */
  readonly stagingLoadTimeoutMs: number;
  /** How long a leader may be behind its followers in storing or applying an entry. */
  readonly stallTimeoutMs: number;
  /** How many committed entries a new peer may lack and still count as caught up. */
  readonly stagingCatchupGap: number;
  /** Allows changes whose new voters are a majority. */
  readonly memberMajorityAdd: boolean;
}

/** Persistent state as it was found at start. */
export interface EngineState {
  readonly term: number;
  readonly votedFor: RaftPeerId | undefined;
  /** First and last index in the log; lastIndex = startIndex - 1 when empty. */
  readonly startIndex: number;
  readonly lastIndex: number;
  /** Terms of the log as runs: the first index of each run and its term, ascending. */
  readonly termRuns: readonly TermIndex[];
  /** The state machine's latest snapshot. */
  readonly snapshot: TermIndex | undefined;
  /** max(snapshot index, commit index of the last metadata entry), -1 if none. */
  readonly commitIndex: number;
  /** Commit index recorded by the last metadata entry, -1 if none. */
  readonly lastMetadataCommitIndex: number;
  /**
   * All configurations by ascending index: initial one or configuration file first, then the log's.
   * Empty without any peer.
   */
  readonly configurations: readonly RaftConfiguration[];
  /** The kind of an entry; the engine asks this for uncommitted entries at start. */
  readonly kindAt: (index: number) => EntryKind;
}
