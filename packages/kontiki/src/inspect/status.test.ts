import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RaftGroupId } from '../protocol/ids.js';
import { createPeer } from '../protocol/peer.js';
import { statusOf } from './status.js';
import type { MemberView } from './survey.js';

test("a server that the leader's configuration lacks is noted as no member", () => {
  const peers = ['n0', 'n1', 'n2'].map((id) => createPeer({ id }));
  const conf = { index: 1, cur: { voters: [peers[0]], listeners: [peers[1]] } };
  const members = peers.map((peer, n) => {
    const role = { role: n, ...(n === 0 && { leaderInfo: { term: 1 } }) };
    return { peer, info: { role, conf, logInfo: {} } } as unknown as MemberView;
  });
  const status = statusOf({ groupId: RaftGroupId.parse('0123456789abcdef'), members, atMs: 0 });
  assert.deepEqual(
    status.members.map(({ error }) => error?.split(':')[0]),
    [undefined, undefined, 'it is no member of the group'],
  );
});
