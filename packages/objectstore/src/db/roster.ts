/**
 * Decides who votes in the OM or the SCM. Pure.
 *
 * A new voter must never be one that the majority depends on, or its failure would stop a store
 * that ran without it. A node therefore joins as a listener, and listeners begin to vote only when
 * that gives an odd number of voters: one beside an even number, or two together beside an odd one.
 */
import type { NodeRef } from '../model/blocks.js';

export interface Roster {
  readonly voters: readonly NodeRef[];
  readonly listeners: readonly NodeRef[];
}

export function without({ voters, listeners }: Roster, id: string): Roster {
  const isOther = (member: NodeRef): boolean => member.id !== id;
  return { voters: voters.filter(isOther), listeners: listeners.filter(isOther) };
}

/** The roster after the promotions that are due; the same object if none is. */
export function withPromotions(roster: Roster, isCaughtUp: (member: NodeRef) => boolean): Roster {
  const { voters, listeners } = roster;
  const candidates = listeners.filter(isCaughtUp);
  const isOdd = (voters.length + candidates.length) % 2 === 1;
  const promoted = isOdd ? candidates : candidates.slice(0, -1);
  if (promoted.length === 0) return roster;
  return {
    voters: [...voters, ...promoted],
    listeners: listeners.filter((member) => !promoted.includes(member)),
  };
}

export function hasRunningMajority(
  { voters }: Roster,
  isRunning: (member: NodeRef) => boolean,
): boolean {
  return 2 * voters.filter(isRunning).length > voters.length;
}
