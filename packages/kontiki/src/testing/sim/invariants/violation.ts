import { KontikiError } from '../../../common/errors.js';

/**
 * The simulator saw something that must never happen; the message names the
 * rule and the seed.
 *
 * What to do: replay the seed: a fault of the state machine, or of Kontiki.
 */
export class InvariantViolation extends KontikiError {
  readonly code = 'KONTIKI_TESTING_INVARIANT';
  readonly invariant: string;
  /** When it happened, in virtual time, if that was long before it was seen. */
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
