import assert from 'node:assert/strict';
import { test } from 'node:test';
import { chooseLeader, type Group, hasRejoined, isBlind, isIsolated } from './leader-choice.js';
import type { Link } from './link.js';
import { SILENT, SLOW, SOUND, type ViewsOptions, viewsOf } from './views.test-support.js';

const at = (selfId: string, links: Record<string, Link>, options: ViewsOptions = {}): Group => ({
  selfId,
  voterIds: options.ids ?? ['a', 'b', 'c'],
  port: 'omRaft',
  views: viewsOf(links, options),
});

test('a leader with sound links stays', () => {
  assert.deepEqual(chooseLeader(at('a', {})), { avoided: [] });
});

test('a leader that takes no connections is cut off, and the others avoid it', () => {
  const links = { ba: SILENT, ca: SILENT };
  assert.equal(chooseLeader(at('a', links)).isCutOff, true);
  assert.equal(isIsolated(at('a', links)), true);
  assert.deepEqual(chooseLeader(at('b', links)), { avoided: ['a'] });
  assert.equal(isIsolated(at('b', links)), false);
});

test('a node stays cut off until a link works, also while it or its peers are busy', () => {
  const links = { ba: SILENT, ca: SILENT };
  const unsteady: Link = { ...SOUND, quality: 'unsteady' };
  const unheard = { unheard: ['b', 'c'] };
  assert.equal(hasRejoined(at('a', { ...links, bc: unsteady }), true), false);
  assert.equal(hasRejoined(at('a', links, unheard), false), false);
  assert.equal(hasRejoined(at('a', links, unheard), true), true);
  assert.equal(hasRejoined(at('a', { ba: SILENT }), false), true);
  assert.equal(hasRejoined(at('a', { ...links, bc: SILENT }), true), true);
});

test('a filter on the Raft port alone counts for its group, and leaves the node ready', () => {
  const raft: Link = { quality: 'sound', silentMs: { control: 0, omRaft: 3000 } };
  const group = at('a', { ba: raft, ca: raft });
  assert.equal(chooseLeader(group).isCutOff, true);
  assert.equal(chooseLeader({ ...group, port: 'scmRaft' }).reason, undefined);
  assert.equal(isIsolated({ ...group, port: 'control' }), false);
});

test('either end of a cut link hands over to the node that reaches both', () => {
  for (const links of [{ ab: SILENT }, { ab: SILENT, ba: SILENT }]) {
    for (const id of ['a', 'b']) {
      const { successor, reason } = chooseLeader(at(id, links));
      assert.deepEqual([successor, reason], ['c', 'unreachable']);
    }
    assert.equal(chooseLeader(at('c', links)).successor, undefined);
  }
});

test('a dead or overloaded follower moves no leadership, even if one node notices it later', () => {
  const later: Link = { quality: 'sound', silentMs: { control: 1800 } };
  for (const bc of [SILENT, later]) {
    const choice = chooseLeader(at('a', { ac: SILENT, bc }, { unheard: ['c'] }));
    assert.deepEqual(choice, { avoided: ['c'] });
  }
});

test('nor does one that has just returned', () => {
  const links = { ac: SILENT, bc: { ...SOUND, quality: 'unsteady' } } as const;
  assert.equal(chooseLeader(at('a', links, { unheard: ['c'] })).successor, undefined);
});

test('when all links are equally bad, nobody gives way or counts as cut off', () => {
  for (const link of [SILENT, SLOW]) {
    const links = Object.fromEntries(['ab', 'ba', 'ac', 'ca', 'bc', 'cb'].map((n) => [n, link]));
    assert.equal(chooseLeader(at('a', links)).reason, undefined);
    assert.equal(isIsolated(at('a', links)), false);
  }
});

test('a leader with slow links hands over, and is not chosen again', () => {
  const links = { ab: SLOW, ac: SLOW };
  assert.equal(chooseLeader(at('a', links)).reason, 'slow');
  assert.deepEqual(chooseLeader(at('b', links, { preferred: ['a'] }), 'a'), { avoided: ['a'] });
});

test('leadership moves into the zone for leaders, and stays there', () => {
  const zone = { preferred: ['b', 'c'] };
  assert.deepEqual(chooseLeader(at('a', {}, zone)), {
    avoided: ['a'],
    successor: 'b',
    reason: 'zone',
  });
  assert.equal(chooseLeader(at('c', {}, zone), 'a').successor, undefined);
  assert.equal(chooseLeader(at('c', {}, zone), 'b').reason, 'beside-om');
});

test('a working link counts for more than the zone', () => {
  const zone = { preferred: ['a'] };
  assert.equal(chooseLeader(at('a', { ab: SILENT }, zone)).successor, 'c');
  assert.equal(chooseLeader(at('c', { ab: SILENT }, zone), 'a').successor, undefined);
});

test('a node of an earlier release, which sends no view, gets no leadership by advice', () => {
  assert.equal(chooseLeader(at('a', {}, { unheard: ['b'] }), 'b').successor, undefined);
});

test('whatever links are cut among five voters, following the advice comes to an end', () => {
  const ids = ['a', 'b', 'c', 'd', 'e'];
  const pairs = ids.flatMap((one, n) => ids.slice(n + 1).map((other) => one + other));
  for (let cuts = 0; cuts < 2 ** pairs.length; cuts++) {
    const links = Object.fromEntries(
      pairs.filter((_, n) => cuts & (1 << n)).map((n) => [n, SILENT]),
    );
    const leaders: string[] = [];
    for (let id: string | undefined = 'a'; id !== undefined; ) {
      assert.ok(!leaders.includes(id), `${leaders} with ${Object.keys(links)} cut`);
      leaders.push(id);
      id = chooseLeader(at(id, links, { ids, preferred: ['b'] }), 'c').successor;
    }
  }
});

test('a node is blind if only the Raft ports of the others reply', () => {
  const control: Link = { quality: 'sound', silentMs: { control: 3000, omRaft: 0 } };
  const unheard = { unheard: ['b', 'c'] };
  assert.equal(isBlind(at('a', { ab: control, ac: control }, unheard)), true);
  assert.equal(isBlind(at('a', { ab: control, ac: SILENT }, unheard)), false);
  assert.equal(isBlind(at('a', {}, unheard)), false);
});
