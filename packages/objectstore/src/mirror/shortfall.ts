/** Tells a lack of copies that failures explain from one that they do not (spec: O-87e). Pure. */
import { codeOf } from '../common/files.js';
import { HostEnded } from '../db/host/host-link.js';
import { isOutOfSpace } from '../drive/errors.js';
import { type Candidate, choosePlaces } from './placement.js';
import type { Roster } from './roster.js';

/**
 * - `growing`: copies are being made that the node never had, or has lost on a sound drive.
 * - `moving`: a copy is being made in place of one whose drive became full.
 * - `full`: only full drives could take the copies that are lacking.
 */
export type Shortfall = 'growing' | 'moving' | 'full';

/** A copy lacks a change that a crash may have interrupted. Its drive does not count as failed. */
export class InterruptedChange extends Error {}

/** LevelDB has only the system's text for these. */
const SHORTAGE = /Too many open files|Cannot allocate memory/i;

/** Whether an error is due to a process or to the limits of the machine, and not to a drive. */
export function isOfProcess(error: unknown): boolean {
  if (error instanceof InterruptedChange) return true;
  if (error instanceof HostEnded) return error.isKilled;
  if (['EMFILE', 'ENFILE', 'ENOMEM'].includes(codeOf(error) as string)) return true;
  return error instanceof Error && (SHORTAGE.test(error.message) || isOfProcess(error.cause));
}

const isSound = (problem: unknown): boolean => problem === undefined || isOfProcess(problem);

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
  const possible = copiesOn(isSound);
  const isCopying = possible > places.filter(({ isMember }) => isMember).length;
  const hasRisen = roster === undefined || roster.isGrowing || roster.wanted < wanted;
  if (isCopying && hasRisen) return 'growing';
  if (copiesOn((problem) => isSound(problem) || isOutOfSpace(problem)) > possible) {
    return 'full';
  }
  return isCopying && roster?.wasFull ? 'moving' : undefined;
}
