import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { PeerSet } from '../protocol/configuration.js';
import { createConfiguration } from '../protocol/configuration.js';
import { addsMajority, newMembers } from './new-members.js';
import { peersOf } from './scenario/parse.test-support.js';

function voters(ids: string): PeerSet {
  return { voters: peersOf(ids, new Map()), listeners: [] };
}

for (const [from, to, isMajority] of [
  ['n1', 'n1,n2', false],
  ['n1', 'n2', true],
  ['n1', 'n1,n2,n3', true],
  ['n1,n2,n3', 'n1,n2,n4,n5', true],
  ['n1,n2,n3', 'n1,n4,n5', true],
  ['n1,n2,n3', 'n1,n2,n3,n4,n5', false],
  ['n1,n2,n3,n4,n5', 'n1,n2', false],
  ['n1,n2,n3,n4,n5', 'n1,n2,n3', false],
  ['n1,n2,n3', 'n1,n2,n3,n4', false],
  ['n1,n2,n3,n4,n5', 'n1,n2,n3,n4,n6,n7', false],
] as const) {
  const verdict = isMajority ? 'makes new members the majority' : 'leaves old members the majority';
  test(`a change from ${from} to ${to} ${verdict} (spec: consensus 4.1)`, () => {
    assert.equal(addsMajority(voters(from), voters(to)), isMajority);
  });
}

test('a retried COMPARE_AND_SET that was already executed is not refused', () => {
  const request = {
    mode: 'COMPARE_AND_SET',
    peers: voters('n1,n2,n3').voters,
    listeners: [],
    currentPeers: voters('n1,n2').voters,
    currentListeners: [],
  } as const;
  const ofMembers = (ids: string) =>
    newMembers(createConfiguration(voters(ids), undefined, 0), request);
  for (const ids of ['n1,n2', 'n1,n2,n3']) {
    assert.deepEqual(
      ofMembers(ids)?.voters.map(({ id }) => id),
      ['n1', 'n2', 'n3'],
    );
  }
  assert.equal(ofMembers('n1,n4'), undefined);
});
