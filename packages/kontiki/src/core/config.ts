/** What the engine is created with. */
import type { EntryKind } from '../proto/wire/types.js';
import type { RaftConfiguration } from '../protocol/configuration.js';
import type { RaftPeerId } from '../protocol/ids.js';
import type { TermIndex } from '../protocol/term-index.js';

/** Time-outs and limits, milliseconds and counts. */
export interface EngineConfig {
  readonly rpcTimeoutMinMs: number;
  /** How much earlier than due a heartbeat may be sent, so that those of many groups meet. */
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
  /** Followers fetch snapshots by themselves when told to. */
  readonly snapshotByNotification?: boolean;
  /** Requests with entries in flight to one follower. */
  readonly outstandingAppendsMax: number;
  readonly appenderWaitTimeMinMs: number;
  /**
   * Pauses after consecutive errors of an appender: (milliseconds, count) pairs, walked in order.
   */
  readonly appenderRetryPauses: readonly (readonly [number, number])[];
  /** `write.follower.gap.ratio.max` and `write.element-limit`; -1 turns the throttle off. */
  readonly followerGapRatioMax: number;
  readonly writeElementLimit: number;
  /** A linearizable read that is not confirmed in this time fails. */
  readonly readTimeoutMs: number;
  /**
   * A leader with a valid lease answers reads at once, and voters keep what leases rest on. To be
   * the same on all members.
   */
  readonly leaderLeaseEnabled: boolean;
  /** Length of a lease, as a part of `rpcTimeoutMinMs`. */
  readonly leaderLeaseTimeoutRatio: number;
  /** False: reads are answered without asking anybody whether this is still the leader. */
  readonly readHeartbeatCheckEnabled: boolean;
  /** A new peer that is silent for longer fails the change. */
  readonly stagingTimeoutMs: number;
  /** The same for a new peer that has a snapshot to load. */
  readonly stagingLoadTimeoutMs: number;
  /** Entries that a new peer may lack of what is committed. */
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
  /**
   * Indices of entries above commitIndex that are metadata entries or configuration entries need
   * not be told: the engine asks `kindAt`.
   */
  readonly kindAt: (index: number) => EntryKind;
}
