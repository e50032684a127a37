/** Tells a lack of copies that failures explain from one that they do not (spec: O-87e). Pure. */
import { isOutOfSpace } from '../drive/errors.js';
import { type Candidate, choosePlaces } from './placement.js';
import type { Roster } from './roster.js';

/**
 * - `growing`: copies are being made that the node never had.
 * - `moving`: a copy is being made in place of one whose drive became full.
 * - `full`: only full drives could take the copies that are lacking.
 */
export type Shortfall = 'growing' | 'moving' | 'full';

/** `problem` says why a place has lost its copy, or has not got one. */
export function shortfallOf(
  places: readonly (Candidate & { readonly problem: unknown })[],
  wanted: number,
  roster: Roster | undefined,
): Shortfall | undefined {
  const copiesOn = (isFit: (problem: unknown) => boolean): number => {
    const fit = places.filter(({ isMember, problem }) => isMember || isFit(problem));
    return choosePlaces(fit, wanted).length;
  };
  const possible = copiesOn((problem) => problem === undefined);
  const isCopying = possible > places.filter(({ isMember }) => isMember).length;
  const hasRisen = roster === undefined || roster.isGrowing || roster.wanted < wanted;
  if (isCopying && hasRisen) return 'growing';
  if (copiesOn((problem) => problem === undefined || isOutOfSpace(problem)) > possible) {
    return 'full';
  }
  return isCopying && roster?.wasFull ? 'moving' : undefined;
}
