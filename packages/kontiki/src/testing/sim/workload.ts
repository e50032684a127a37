import type { Runtime } from '../../common/runtime.js';
import type { SeededRandom } from '../../common/seeded-random.js';
import type { StateMachineException } from '../../protocol/exceptions.js';
import type { VirtualFileSystem } from '../../runtime/index.js';
import type { StateMachine } from '../../statemachine/types.js';
import type { Model } from '../linearizability/model.js';

/** The environment of a simulated state machine, which must not use the real one. */
export interface SimMachineContext {
  /** The server's simulated disk. */
  readonly fileSystem: VirtualFileSystem;
  /** The clock, timers and random numbers of the server's process. */
  readonly runtime: Runtime;
}

/**
 * Defines what a simulation runs and how replies are checked: a state machine, the operations that
 * clients send, and the model that specifies the correct replies.
 */
export interface Workload<State, Input, Output> {
  /** Creates a server's state machine. Called on every start. */
  stateMachine(context: SimMachineContext): StateMachine;
  readonly model: Model<State, Input, Output>;
  /** Draws a client's next operation. All random choices must come from `random`. */
  draw(random: SeededRandom): Input;
  /** Whether the operation is sent as a read, to `query`. */
  isRead(input: Input): boolean;
  encode(input: Input): Uint8Array;
  decode(message: Uint8Array, input: Input): Output;
  /**
   * Maps a StateMachineException to the model's output. If absent, a rejected write has an unknown
   * outcome, so incorrect rejections go undetected.
   */
  refused?(exception: StateMachineException, input: Input): Output;
}
