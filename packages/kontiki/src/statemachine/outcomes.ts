/**
 * Under this key a state machine says what each command has done, so that members find a difference
 * at its entry. Such a member stops serving once it is known to differ. The symbol is shared with
 * other copies of the package.
 */
export const OUTCOMES = Symbol.for('kontiki.outcomes');

export interface Outcomes {
  /** A hash of the outcome of the latest apply, from 1 to 2^32 - 1. Applies must not overlap. */
  readonly lastHash: number;
  /** Whether the hash covers the changes to the state, and not only the reply. */
  readonly coversChanges: boolean;
}

export function outcomesOf(machine: object): Outcomes | undefined {
  return (machine as { readonly [OUTCOMES]?: Outcomes })[OUTCOMES];
}
