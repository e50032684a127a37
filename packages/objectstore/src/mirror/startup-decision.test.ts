import assert from 'node:assert/strict';
import { test } from 'node:test';
import { quorumFor } from './quorum.js';
import { hasDiverged } from './roster.js';
import { decideStartup } from './startup-decision.js';
import { errorOf } from './startup-errors.js';

function rosterOf(drives: number, copies: number) {
  const places = Array.from({ length: drives }, (_, n) => `${n}`).map((id) => ({
    id,
    device: id,
    path: `/${id}`,
  }));
  const members = places.slice(0, copies).map(({ id }) => id);
  return { generation: 5, wanted: copies, members, places };
}

const folder = (roster, placeId: string, fields = {}, path = `/${placeId}`) => ({
  ...{ path, isNamed: true, isDirectory: false, names: [] },
  stamp: { nodeId: 'node', placeId, roster, history: [5], ...fields },
});

function outcomeOf(found, isForced = false): string {
  const decision = decideStartup(found, isForced);
  if (decision.kind !== 'copies') return decision.kind;
  return [...decision.members.map(({ path }) => path), decision.doubt ?? []].flat().join(' ');
}

test('the table of quorums in quorum.ts is right', () => {
  const rows = [2, 3, 4, 5, 6, 7, 8].map((drives) => {
    const roster = rosterOf(drives, (drives >> 1) + 1);
    const all = roster.places.map(({ id }) => folder(roster, id));
    const starts = (count: number) => decideStartup(all.slice(-count), false).kind === 'copies';
    return `${quorumFor(roster)} ${[1, 2, 3, 4, 5].find(starts)}`;
  });
  assert.deepEqual(rows, ['1 2', '2 2', '2 3', '3 3', '3 4', '4 4', '4 5']);
});

test('a copy whose progress counter has gone back starts no node (O-83b)', () => {
  const roster = rosterOf(3, 2);
  const [image, copy, voter] = [
    folder(roster, '0', { progress: 6 }),
    folder(roster, '1', { progress: 8 }),
    folder(roster, '2', { progress: 7, commonProgress: 7 }),
  ];
  assert.equal(outcomeOf([image, voter]), 'drives-missing');
  assert.equal(outcomeOf([image, voter], true), '/0 outdated');
  assert.equal(outcomeOf([image, copy, voter]), '/1');
  // A crash may come between the members' records, and release 0.4.0 writes no counter.
  for (const fields of [{ progress: 7 }, {}]) {
    assert.equal(outcomeOf([folder(roster, '0', fields), copy, voter]), '/1 /0');
  }
});

test('an image from an earlier run is reported as an image, and not as a missing drive', () => {
  const roster = rosterOf(4, 3);
  const image = folder({ ...roster, generation: 4 }, '0', { history: [4] });
  for (const [present, absent] of [
    [['3'], '/1, /2'],
    [['1', '3'], '/2'],
  ] as const) {
    const found = [image, ...present.map((id) => folder(roster, id))];
    const { message } = errorOf(decideStartup(found, false));
    assert.ok(message.includes(`last seen at ${absent}, whatever`), message);
    assert.match(message, /The metadata in \/0 has gone back to an earlier image/);
  }
});

test('an image from before its folder got a new copy is reported as an image too', () => {
  const roster = rosterOf(4, 3);
  const image = folder({ ...roster, generation: 4 }, 'former', { history: [4] }, '/0');
  const { message } = errorOf(decideStartup([image, folder(roster, '3')], false));
  assert.match(message, /last seen at \/1, \/2, whatever.*The metadata in \/0 has gone back/);
});

test('a folder that is mounted, but has a damaged record, is named as such', () => {
  const roster = rosterOf(4, 3);
  const damaged = { ...folder(roster, '1'), stamp: undefined, names: ['mirror.json'] };
  const found = [damaged, folder(roster, '2'), folder(roster, '3')];
  assert.match(errorOf(decideStartup(found, false)).message, /\/1\/mirror\.json is damaged/);
});

test('of a copy and its older clone, the copy is used in either order', () => {
  const roster = rosterOf(2, 2);
  const found = [
    folder(roster, '0', { progress: 3 }, '/clone'),
    folder(roster, '0', { progress: 4 }),
    folder(roster, '1', { progress: 4 }),
  ];
  assert.equal(outcomeOf(found), '/0 /1');
  assert.equal(outcomeOf(found.toReversed()), '/1 /0');
});

test('a copy that was away has diverged if all had passed the one that was used (O-85c)', () => {
  const roster = rosterOf(3, 2);
  const own = folder(roster, '0', { absences: [{ placeId: '1', progress: 6 }] }).stamp;
  const late = (commonProgress: number) => folder(roster, '1', { commonProgress }).stamp;
  assert.deepEqual([hasDiverged(late(6), own), hasDiverged(late(7), own)], [false, true]);
});

test('a folder that the user may not read is no reason to repair its drive', () => {
  const roster = rosterOf(2, 2);
  const problem = Object.assign(new Error('EACCES: permission denied'), { code: 'EACCES' });
  const [first, second] = ['0', '1'].map((id) => ({ ...folder(roster, id), problem }));
  for (const found of [
    [first, second],
    [{ ...first, stamp: undefined }, folder(roster, '1')],
  ]) {
    const { message } = errorOf(decideStartup(found, false));
    assert.match(message, /EACCES.*chown -R/);
    assert.doesNotMatch(message, /Repair/);
  }
});
