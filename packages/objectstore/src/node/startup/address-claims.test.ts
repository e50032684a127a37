import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Member } from '../recovery/running.js';
import { judgeMember } from './address-claims.js';

const memberOf = (id: string, more: Partial<Member> = {}, formerIds: string[] = []): Member => ({
  id: 'node',
  address: 'host:1',
  roles: [],
  peers: [],
  cluster: { id, formerIds, founders: [], om: [], scm: [] },
  ...more,
});

test('an older copy is told from a cluster that has shrunk, and from a successor (O-92b)', () => {
  const self = memberOf('own', { configurationIndex: 10 });
  const others = [
    memberOf('own', { configurationIndex: 5 }),
    memberOf('own', { soleLeaderIndex: 10 }),
    memberOf('own', { soleLeaderIndex: 11 }),
    memberOf('next', { soleLeaderIndex: 1 }, ['own']),
    memberOf('other'),
    memberOf('other', { succession: { addresses: [] } }),
  ];
  assert.deepEqual(
    others.map((other) => judgeMember(self, other)),
    [undefined, 'older-copy', undefined, undefined, 'other-store', undefined],
  );
});
