import assert from 'node:assert/strict';
import { test } from 'node:test';
import { finishWarmUp } from './warm-up.js';

function serversAt(perSecond) {
  const servers = {
    seconds: 0,
    write: async (seconds) => {
      servers.seconds += seconds;
      return perSecond * seconds;
    },
  };
  return servers;
}

test('a warm-up that has written enough entries takes no more time', async () => {
  const servers = serversAt(100);
  await finishWarmUp(-500, servers.write);
  assert.equal(servers.seconds, 0);
});

test('a warm-up on a slow machine continues until the entries are written', async () => {
  const servers = serversAt(40);
  await finishWarmUp(1_500, servers.write);
  assert.equal(servers.seconds, 40);
});

test('a row whose warm-up does not finish in two minutes has no result', async () => {
  const servers = serversAt(5);
  await assert.rejects(finishWarmUp(1_500, servers.write), /lacks 900 entries after 120 /);
  assert.equal(servers.seconds, 120);
});
