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
  accepts: 'every write gets a reply',
  deterministic: 'the same entries produce the same replies and state on every server',
  'cancel-changes-nothing': 'a cancelled transaction has no effect',
  'query-changes-nothing': 'a query changes nothing',
  'applied-index': 'lastAppliedTermIndex is that of the last entry',
  snapshot: 'a snapshot is complete and matches its description',
  restore: 'a snapshot restores the state',
  restart: 'a snapshot and the entries after it restore the state',
  install: "another server's snapshot replaces the state",
  pause: 'pause releases the files, and reinitialize restores the state',
  data: 'state machine data is stored, read back, and truncated with the log',
  'unknown-input': 'invalid input is rejected and changes nothing',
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
