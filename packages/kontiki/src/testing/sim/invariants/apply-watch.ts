import type { StateMachine } from '../../../statemachine/types.js';
import type { AgreedLog } from './agreed-log.js';
import { InvariantViolation } from './violation.js';

/**
 * Checks, for one incarnation of a server, that its state machine applies every committed write
 * after the loaded state exactly once and in order (spec: I-7).
 */
export class ApplyWatch {
  readonly #id: string;
  readonly #agreed: AgreedLog;
  readonly #machine: StateMachine;
  /** The last applied index; undefined if nothing was applied since the state was loaded. */
  #last: number | undefined;
  /** Thrown outside the server, which would otherwise treat it as a state machine failure. */
  #violation: InvariantViolation | undefined;

  constructor(id: string, machine: StateMachine, agreed: AgreedLog) {
    this.#id = id;
    this.#agreed = agreed;
    this.#machine = machine;
    const apply = machine.applyTransaction.bind(machine);
    machine.applyTransaction = (context) => {
      if (context.logEntry !== undefined) this.#given(context.logEntry.index);
      return apply(context);
    };
    const reinitialize = machine.reinitialize.bind(machine);
    machine.reinitialize = async () => {
      await reinitialize();
      this.#loaded();
    };
  }

  look(): void {
    if (this.#violation !== undefined) throw this.#violation;
  }

  #given(index: number): void {
    const last = this.#last ?? this.#snapshotIndex;
    if (index <= last || this.#agreed.hasWriteBetween(last, index)) {
      this.#fail(`applies entry ${index} to a state that has all up to ${last}`);
    }
    this.#last = index;
  }

  /** Called when a snapshot from the leader has replaced the state. */
  #loaded(): void {
    const index = this.#snapshotIndex;
    if (index < (this.#last ?? -1)) this.#fail(`goes back from entry ${this.#last} to ${index}`);
    this.#last = index;
  }

  get #snapshotIndex(): number {
    return this.#machine.getLatestSnapshot()?.termIndex.index ?? -1;
  }

  #fail(what: string): void {
    this.#violation ??= new InvariantViolation('I-7', `${this.#id} ${what}`);
  }
}
