import type { SeededRandom } from '../../common/seeded-random.js';
import type { RaftGroupId, RaftPeerId } from '../../protocol/ids.js';
import type { StateMachine } from '../../statemachine/types.js';
import type { MachineContext } from '../cluster/options.js';

/** What `checkStateMachine` passes to `StateMachineSubject.create`. */
export interface SubjectContext extends MachineContext {
  readonly serverId: RaftPeerId;
  readonly groupId: RaftGroupId;
}

/** Describes the state machine under test to `checkStateMachine`. */
export interface StateMachineSubject {
  /** Creates an empty state machine. Each instance represents one server of a group. */
  readonly create: (context: SubjectContext) => StateMachine;
  /**
   * Generates an endless sequence of client messages, using `random` as the only source of
   * randomness. Most messages should be valid; some may be rejected.
   */
  readonly transactions: (random: SeededRandom) => Iterable<Uint8Array>;
  /** Queries whose replies reveal the whole state, or as much of it as is observable. */
  readonly queries: readonly Uint8Array[];
  /** Invalid messages to send in addition to the built-in ones. */
  readonly unknown?: readonly Uint8Array[];
  /**
   * Whether two machines with the same state write byte-identical snapshots. Default: true. Use
   * false if the format includes a timestamp, for example.
   */
  readonly sameSnapshots?: boolean;
}

/** Options of `checkStateMachine`. */
export interface MachineCheckOptions {
  /** Seeds the choice of transactions and timing; each run uses the next seed. Default: 1. */
  readonly seed?: number;
  /** Number of runs. Default: 3. */
  readonly runs?: number;
  /** Transactions per run. Default: 30. */
  readonly transactions?: number;
  /** How long a call may take to settle. Default: 10 s. */
  readonly settleTimeoutMs?: number;
}

/** What was checked. */
export interface MachineCheckReport {
  readonly seeds: readonly number[];
  /** The total number of log entries in all runs. */
  readonly entries: number;
  /** Requests that the machine refused before they were logged. */
  readonly refused: number;
  /** Whether the machine took snapshots. If not, the snapshot rules were not checked. */
  readonly hasSnapshots: boolean;
  /** Whether the machine used state machine data. If not, the data rules were not checked. */
  readonly hasData: boolean;
}
