import assert from 'node:assert/strict';
import { test } from 'node:test';
import { inProcessCluster } from '../node/cluster.test-support.js';
import { fill } from '../node/mistakes.test-support.js';
import { clientOf } from '../node/upgrade-members.test-support.js';
import { fsck } from './fsck.js';
import { repair } from './repair.js';

test('a plan calls no key lost whose replica the SCM does not know (O-29)', async (t) => {
  await using cluster = await inProcessCluster(1);
  await fill((await cluster.start(0)).client, 'key');
  await using client = await clientOf(cluster.addresses[0]!);
  // As a new leader answers before the datanodes have reported.
  const call = client.scm.call.bind(client.scm) as (
    ...args: unknown[]
  ) => Promise<{ items: object[] }>;
  t.mock.method(client.scm, 'call', async (...args: unknown[]) => {
    const reply = await call(...args);
    if (args[0] !== 'listContainers') return reply;
    return { ...reply, items: reply.items.map((one) => ({ ...one, replicas: [] })) };
  });
  assert.notEqual((await fsck(client, {})).lostKeyCount, 0);
  assert.deepEqual((await repair(client, { confirm: () => false })).lostKeys, []);
});
