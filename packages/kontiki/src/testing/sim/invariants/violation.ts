import { KontikiError } from '../../../common/errors.js';

/**
 * The simulator found a violated invariant; the message names the rule and the seed.
 *
 * What to do: replay the seed. The cause is a bug in the state machine or in Kontiki.
 */
export class InvariantViolation extends KontikiError {
  readonly code = 'KONTIKI_TESTING_INVARIANT';
  readonly invariant: string;
  /** The virtual time of the violation, if it was detected much later. */
  readonly atMs: number | undefined;

  constructor(
    invariant: string,
    message: string,
    options?: { readonly cause?: unknown; readonly atMs?: number },
  ) {
    super(`${invariant}: ${message}`, options);
    this.invariant = invariant;
    this.atMs = options?.atMs;
  }
}

/** Throws InvariantViolation unless `condition` holds. */
export function check(condition: boolean, invariant: string, message: () => string): void {
  if (!condition) throw new InvariantViolation(invariant, message());
}
