/**
 * The mutated sources call these. One program holds all mutants, each behind its number, so that a
 * search pays for the warm-up of the code only once.
 */
export const switches = {
  /** The mutant that is in effect. */
  active: undefined as number | undefined,
  /** The mutants that would have made a difference so far. */
  reached: new Set<number>(),
};

export function isActive(number: number): boolean {
  switches.reached.add(number);
  return switches.active === number;
}

/** The value of a guard's condition. */
export function guard(number: number, condition: unknown, unguarded: boolean): unknown {
  return Boolean(condition) !== unguarded && isActive(number) ? unguarded : condition;
}
