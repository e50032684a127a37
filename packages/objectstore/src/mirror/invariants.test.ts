import { throws } from 'node:assert/strict';
import { test } from 'node:test';
import { assertAnnounced, assertHeld, assertUnclaimed } from './invariants.js';

const rosterOf = (generation, members, places = 'abcd') => ({
  generation,
  members: [...members],
  wanted: 3,
  places: [...places].map((id) => ({ id, device: id })),
});
const before = rosterOf(1, 'abc');
const placesOf = (ids, ...announced) =>
  [...ids].map((placeId) => ({ path: placeId, stamp: { placeId, roster: before, announced } }));

test('a change that a copy of the roster lacks is not acknowledged', () => {
  assertHeld(before, placesOf('abc'));
  throws(() => assertHeld(before, placesOf('abd')), /O-82/);
});

test('a roster is stored only if it is later, and its copies and a quorum know it', () => {
  const store = (next, told) => () => assertAnnounced(next, [before], placesOf(told, next));
  store(rosterOf(2, 'a'), 'ad')();
  throws(store(rosterOf(2, 'a'), 'a'), /O-84/);
  throws(store(rosterOf(2, 'ab'), 'acd'), /O-83\./);
  throws(store(rosterOf(1, 'a'), 'ad'), /O-83a/);
  throws(store(rosterOf(2, 'a', 'aa'), 'ad'), /O-81/);
});

test('a copy that its stamp claims is not removed', () => {
  assertUnclaimed(placesOf('d')[0]);
  throws(() => assertUnclaimed(placesOf('a')[0]), /O-85/);
});
