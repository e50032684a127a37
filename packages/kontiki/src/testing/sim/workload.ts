import type { Runtime } from '../../common/runtime.js';
import type { SeededRandom } from '../../common/seeded-random.js';
import type { StateMachineException } from '../../protocol/exceptions.js';
import type { VirtualFileSystem } from '../../runtime/index.js';
import type { StateMachine } from '../../statemachine/types.js';
import type { Model } from '../linearizability/model.js';

/** What a state machine of a simulation is made with; it may use nothing else of the world. */
export interface SimMachineContext {
  /** The simulated disk of its server. */
  readonly fileSystem: VirtualFileSystem;
  /** Clock, timers and random numbers of its process. */
  readonly runtime: Runtime;
}

/**
 * What a simulation runs and how its answers are judged: a state machine, what clients ask of it,
 * and the model that says which answers are right.
 */
export interface Workload<State, Input, Output> {
  /** Makes the machine of a server, at each of its starts. */
  stateMachine(context: SimMachineContext): StateMachine;
  readonly model: Model<State, Input, Output>;
  /** The next thing that a client asks; all choices must come from `random`. */
  draw(random: SeededRandom): Input;
  /** True: it is sent as a read, to `query`. */
  isRead(input: Input): boolean;
  encode(input: Input): Uint8Array;
  decode(message: Uint8Array, input: Input): Output;
  /**
   * What the model answers where the state machine refused by a StateMachineException. Absent: such
   * a write may have happened or not, and nobody sees a wrong refusal.
   */
  refused?(exception: StateMachineException, input: Input): Output;
}
