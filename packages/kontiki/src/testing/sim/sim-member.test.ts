import assert from 'node:assert/strict';
import { test } from 'node:test';
import { keyValueWorkload } from './key-value-workload.js';
import { drawScenario } from './scenario.js';
import { SimCluster } from './sim-cluster.js';

test('the lock file of a simulated server names no real process or host', async () => {
  const { members, world } = new SimCluster({ ...drawScenario(1), clients: 0 }, keyValueWorkload);
  const [member] = members;
  assert.ok(member !== undefined);
  member.start();
  await world.loop.run(() => member.division?.inspection !== undefined);
  const owners = [...member.disk.tree.files()]
    .filter(([path]) => path.endsWith('/in_use.lock'))
    .map(([, file]) => new TextDecoder().decode(file.content));
  assert.deepEqual(owners, ['1@simulated']);
});
