import assert from 'node:assert/strict';
import { test } from 'node:test';
import { eventually } from '#src/testing/eventually.js';
import { LooseServers } from './loose-servers.test-support.js';

const MALFORMED = /refused a malformed request from \S+: .+\. Check the log of the server/;

test('a follower warns of malformed appends, and continues once they are sound', async () => {
  await using servers = await LooseServers.create();
  const members = await servers.startAll('n0 n1 n2');
  const leader = await servers.leaderOf(members);
  const follower = members.find((member) => member !== leader)!;
  let spoiled = 0;
  servers.rewrite = (message, _from, to) => {
    if (to !== follower.server.id || !message.includes('spoil this')) return;
    // The value claims more bytes than its entry has.
    message[message.indexOf('spoil this') - 1] = 0x7f;
    spoiled++;
  };
  await servers.write(members, 'spoil this');
  await eventually('the leader has retried', () => spoiled >= 2);
  assert.equal(follower.lines.filter((line) => MALFORMED.test(line)).length, 1);
  servers.rewrite = undefined;
  await eventually('the follower has the write', () => follower.applied.includes('spoil this'));
});
