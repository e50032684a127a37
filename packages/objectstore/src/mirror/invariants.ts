/** Asserts the invariants at the head of `mirror.ts`, from the stamps that places have stored. */
import { assertRule } from '../model/rules.js';
import type { Place } from './place.js';
import { isQuorum } from './quorum.js';
import { isOfCopy, type Roster } from './roster.js';

type Stamped = Pick<Place, 'path' | 'stamp'>;

/** Invariant 1, before a change is acknowledged that `done` have made. */
export function assertHeld({ members }: Roster, done: readonly Stamped[]): void {
  const isHeld = members.every((id) => done.some(({ stamp }) => stamp?.placeId === id));
  assertRule(isHeld, 'O-82', 'the roster names a copy that has missed a change');
}

/** Invariants 2 to 4, before a roster replaces those that bind. */
export function assertAnnounced(
  { generation, members, places }: Roster,
  binding: readonly Roster[],
  told: readonly Stamped[],
): void {
  const ids = new Set(places.map(({ id }) => id));
  const isWhole = ids.size === places.length && members.every((id) => ids.has(id));
  assertRule(isWhole && members.length > 0, 'O-81', 'a roster lacks a copy, or names one twice');
  const isLater = binding.every((before) => before.generation < generation);
  assertRule(isLater, 'O-83a', 'a roster is no later than the one before');
  const knows = (id: string): boolean =>
    told.some(
      ({ stamp }) =>
        stamp?.placeId === id && stamp.announced?.some((one) => one.generation === generation),
    );
  assertRule(members.every(knows), 'O-83', 'a copy lacks the announcement of its roster');
  assertRule(isQuorum(binding, knows), 'O-84', 'no quorum has the announcement of a roster');
}

/** Invariant 5, before the files of a copy are removed. */
export function assertUnclaimed({ path, stamp }: Stamped): void {
  assertRule(stamp === undefined || !isOfCopy(stamp), 'O-85', `${path} still claims its copy`);
}
