import type { Logger } from '../../common/logger.js';
import type { Runtime } from '../../common/runtime.js';
import type { Tracing } from '../../common/tracing.js';
import type { RaftEngine } from '../../core/types.js';
import type { RaftGroupId, RaftPeerId } from '../../protocol/ids.js';
import type { RaftPeer } from '../../protocol/peer.js';
import type { PeerStubs } from '../../rpc/ratis/server/peer-stubs.js';
import type { VirtualFileSystem } from '../../runtime/index.js';
import type { StateMachine } from '../../statemachine/types.js';
import type { RaftLog, RaftStorage } from '../../storage/types.js';
import type { StateMachineCalls } from '../apply/state-machine-calls.js';
import type { GroupStreams } from '../datastream/group-streams.js';
import type { IdentityGuard } from '../identity/identity-guard.js';
import type { RetryCache } from '../retry-cache/retry-cache.js';
import type { RetryCacheStore } from '../retry-cache/retry-cache-store.js';
import type { CommitInfos } from '../shared/commit-infos.js';
import type { Replies } from '../shared/replies.js';
import type { Scheduler } from '../shared/scheduler.js';
import type { ServerConfig } from '../shared/server-config.js';
import type { SnapshotTransfers } from '../snapshot/send/snapshot-transfers.js';
import type { DivisionMeter } from '../telemetry/division-meter.js';
import type { OperatorLog } from '../telemetry/operator-log.js';
import type { PendingWrite } from '../write/pending-write.js';

/**
 * Everything that `DivisionCore` creates or receives when a division starts. Only the wiring sees
 * this type: each component declares the members that it uses in an interface of its own.
 */
export interface DivisionContext {
  readonly selfId: RaftPeerId;
  readonly groupId: RaftGroupId;
  /** `peer@group`. */
  readonly memberId: string;
  readonly config: ServerConfig;
  readonly fileSystem: VirtualFileSystem;
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly operatorLog: OperatorLog;
  readonly meter: DivisionMeter;
  /** Records spans; undefined when tracing is off. */
  readonly tracing: Tracing | undefined;
  readonly stateMachine: StateMachine;
  /** Tracks the pending state machine calls that a close must wait for. */
  readonly calls: StateMachineCalls;
  readonly storage: RaftStorage;
  readonly log: RaftLog;
  readonly engine: RaftEngine;
  readonly commitInfos: CommitInfos;
  readonly retryCache: RetryCache<PendingWrite>;
  readonly dataStreams: GroupStreams | undefined;
  readonly retryCacheStore: RetryCacheStore<PendingWrite>;
  readonly replies: Replies;
  readonly identity: IdentityGuard;
  /** Schedules the snapshot transfers of all groups to each follower. */
  readonly snapshotTransfers: SnapshotTransfers;
  /** Returns the connections to a peer, or undefined if the peer has no address. */
  stubsOf(peer: RaftPeer): PeerStubs | undefined;
  nowMs(): number;
  /**
   * Executes an engine input immediately, or queues it if another is executing. Returns false if
   * the division is closed.
   */
  submit(input: () => void): boolean;
  /** True while an input is executing. */
  isBusy(): boolean;
  /** Schedules a driver step (commands and pending work) for the end of this event-loop tick. */
  settleLater(): void;
  /** True while the division's life cycle state is RUNNING. */
  isRunning(): boolean;
  /** Fails the division: logs the error, closes the division and fails client requests. */
  fail(error: Error): void;
}

/** The dependencies that `Division` passes to its core. */
export type CoreEnvironment = Pick<
  DivisionContext,
  | 'selfId'
  | 'groupId'
  | 'memberId'
  | 'config'
  | 'fileSystem'
  | 'runtime'
  | 'logger'
  | 'meter'
  | 'tracing'
  | 'stateMachine'
  | 'calls'
  | 'stubsOf'
  | 'snapshotTransfers'
  | 'fail'
> & {
  readonly scheduler: Scheduler;
  /**
   * Called when the leader steps down, to end the group's ordered client streams (spec: consensus
   * 3.12).
   */
  leadershipLost(): void;
  /** Closes the division because this server left the group. */
  closeDivision(reason: string): void;
  isServing(): boolean;
};

/** The internals of a division that invariant checkers read. */
export type DivisionInspection = Pick<
  DivisionContext,
  'engine' | 'log' | 'storage' | 'config' | 'retryCache'
>;
