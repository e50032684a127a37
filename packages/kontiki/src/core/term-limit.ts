import type { CoreState } from './state.js';

/**
 * Terms grow by one for each election, so no correct peer reaches this. Adopting a higher term
 * would leave no room below 2^53 for further elections, and lose the group for good.
 */
const PLAUSIBLE_TERM_MAX = 2 ** 52;
/** How far above this server's term a peer may be in a group that is already beyond the limit. */
const PLAUSIBLE_STEP = 2 ** 20;

/** Whether a peer's term can be real; an implausible one is never adopted. */
export function isPlausibleTerm(s: CoreState, term: number): boolean {
  return term <= Math.max(PLAUSIBLE_TERM_MAX, s.term + PLAUSIBLE_STEP);
}

export function implausible(term: number): string {
  return `term ${term} cannot be reached by elections`;
}
