import type { SeededRandom } from '../../common/seeded-random.js';
import type { RaftGroupId, RaftPeerId } from '../../protocol/ids.js';
import type { StateMachine } from '../../statemachine/types.js';
import type { MachineContext } from '../cluster/options.js';

/** What a machine is made with. */
export interface SubjectContext extends MachineContext {
  readonly serverId: RaftPeerId;
  readonly groupId: RaftGroupId;
}

/** A state machine as `checkStateMachine` needs to know it. */
export interface StateMachineSubject {
  /** Makes a machine with nothing in it; all of them together stand for the servers of a group. */
  readonly create: (context: SubjectContext) => StateMachine;
  /**
   * Gives messages of clients, for as long as it is asked; all chance comes from `random`. Most
   * should be acceptable, some may be refused.
   */
  readonly transactions: (random: SeededRandom) => Iterable<Uint8Array>;
  /** Queries whose answers show the whole state, or as much as can be seen of it. */
  readonly queries: readonly Uint8Array[];
  /** Messages that mean nothing to it, besides those that the check has by itself. */
  readonly unknown?: readonly Uint8Array[];
  /**
   * Whether two machines with the same state write the same bytes into their snapshots. Default:
   * true. False is for forms with a time in them, for example.
   */
  readonly sameSnapshots?: boolean;
}

/** Options of `checkStateMachine`. */
export interface MachineCheckOptions {
  /** Chooses transactions and moments; each run has the next one. Default: 1. */
  readonly seed?: number;
  /** Default: 3. */
  readonly runs?: number;
  /** Transactions of a run. Default: 30. */
  readonly transactions?: number;
  /** How long a call may take to settle. Default: 10 s. */
  readonly settleTimeoutMs?: number;
}

/** What was checked. */
export interface MachineCheckReport {
  readonly seeds: readonly number[];
  /** Entries of all runs. */
  readonly entries: number;
  /** Requests that the machine refused before they were logged. */
  readonly refused: number;
  /** It wrote snapshots; without any, those promises were not checked. */
  readonly hasSnapshots: boolean;
  /** It kept data beside the log; without any, those promises were not checked. */
  readonly hasData: boolean;
}
