import { KontikiError, messageOf } from '../../common/errors.js';

/** A rule that a state machine must follow so that all servers of a group have the same state. */
export type MachinePromise =
  | 'accepts'
  | 'deterministic'
  | 'cancel-changes-nothing'
  | 'query-changes-nothing'
  | 'applied-index'
  | 'snapshot'
  | 'restore'
  | 'restart'
  | 'install'
  | 'pause'
  | 'data'
  | 'unknown-input'
  | 'close'
  | 'settles';

const MEANING: Readonly<Record<MachinePromise, string>> = {
  accepts: 'what the test writes has an answer',
  deterministic: 'the same entries make the same answers and the same state everywhere',
  'cancel-changes-nothing': 'a transaction that is cancelled leaves nothing behind',
  'query-changes-nothing': 'a query changes nothing',
  'applied-index': 'lastAppliedTermIndex is that of the last entry',
  snapshot: 'a snapshot is whole, and says what it is',
  restore: 'a snapshot brings the state back',
  restart: 'a snapshot and the entries behind it bring the state back',
  install: "a snapshot of another server's takes the place of the state",
  pause: 'pause lets go of the files, and reinitialize brings the state back',
  data: 'data beside the log is kept, given back, and cut with the log',
  'unknown-input': 'input that means nothing is refused, and changes nothing',
  close: 'after close nothing is open and nothing is written',
  settles: 'every promise is settled',
};

/**
 * A state machine violates a rule that servers rely on. `promise` names the rule, `index` is the
 * log index, and `seed` reproduces the run.
 *
 * What to do: fix the state machine; `docs/testing.md` lists the rules.
 */
export class StateMachineCheckError extends KontikiError {
  readonly code = 'KONTIKI_TESTING_STATE_MACHINE';
  readonly promise: MachinePromise;
  readonly index: number;
  readonly seed: number;

  constructor(promise: MachinePromise, index: number, seed: number, what: string, cause?: unknown) {
    const at = index < 0 ? '' : ` at index ${index}`;
    super(
      `${promise}${at}: ${what}\nThe promise: ${MEANING[promise]}. ` +
        `The run: { seed: ${seed}, runs: 1 }.`,
      cause === undefined ? {} : { cause },
    );
    this.promise = promise;
    this.index = index;
    this.seed = seed;
  }
}

/** Formats a thrown value for a message. */
export function thrownText(thrown: unknown): string {
  return thrown instanceof Error ? `${thrown.name}: ${thrown.message}` : messageOf(thrown);
}
