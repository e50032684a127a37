import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ClientId, RaftGroupId } from '../protocol/ids.js';
import type { AdminRequest, RaftClientReply } from '../protocol/requests.js';
import { AdminResults } from './admin-results.js';

const CLIENT = ClientId.parse('01234567-89ab-cdef-0123-456789abcdef');
const GROUP = RaftGroupId.parse('02511d47-d67c-49a3-9011-abb3109a44c1');

function request(callId: number): AdminRequest {
  return {
    ...{ clientId: CLIENT, serverId: 'n0', groupId: GROUP, callId, toLeader: false, timeoutMs: 0 },
    operation: { kind: 'electionPause' },
  };
}

function reply(success: boolean): RaftClientReply {
  return {
    ...{ clientId: CLIENT, serverId: 'n0', groupId: GROUP, callId: 0, success },
    ...{ message: undefined, exception: undefined, logIndex: 0, commitInfos: [] },
  };
}

test('a retried admin change is executed once until its result expires', async () => {
  let nowMs = 0;
  let changes = 0;
  const outcomes = new AdminResults(() => nowMs, 60_000);
  const change = async () => {
    changes++;
    await new Promise((resolve) => setImmediate(resolve));
    return reply(true);
  };
  const [first, second] = [1, 2].map(() => outcomes.once(request(1), change));
  assert.equal(await first, await second);
  nowMs = 59_999;
  assert.equal(await outcomes.once(request(1), change), await first);
  assert.equal(changes, 1);
  await outcomes.once(request(2), change);
  assert.equal(changes, 2, 'another call is another change');
  nowMs = 60_000;
  await outcomes.once(request(1), change);
  assert.equal(changes, 3);
});

test('a failed admin change is executed again on retry', async () => {
  const outcomes = new AdminResults(() => 0, 60_000);
  const fail = () => Promise.reject(new RangeError('no room'));
  await assert.rejects(outcomes.once(request(1), fail), RangeError);
  assert.equal((await outcomes.once(request(1), async () => reply(false))).success, false);
  assert.equal((await outcomes.once(request(1), async () => reply(true))).success, true);
});
