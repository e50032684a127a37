import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { RaftOptions } from '../config/registry.js';
import { StateMachineException } from '../protocol/exceptions.js';
import { LASTING_LEADER } from './cluster/leader-helpers.test-support.js';
import { eventually, WAIT_MS } from './eventually.js';
import { MiniCluster } from './mini-cluster.js';
import { bytes, text } from './recording-state-machine.js';
import { TestStateMachine } from './test-state-machine.js';

function start(data: boolean, options: RaftOptions = {}, servers = 1): Promise<MiniCluster> {
  return MiniCluster.start({
    servers,
    stateMachine: (_id, _group, { fileSystem }) => new TestStateMachine({ fs: fileSystem, data }),
    options,
  });
}

function machineOf(cluster: MiniCluster, id = 'n0'): TestStateMachine {
  return cluster.division(id).stateMachine as TestStateMachine;
}

for (const method of ['startTransaction', 'dataApi.write', 'applyTransaction'] as const) {
  test(`a write waits while ${method} is held`, async () => {
    await using cluster = await start(true);
    const leader = await cluster.waitForLeader();
    const gate = machineOf(cluster).hold(method);
    let isAnswered = false;
    const write = leader.submitClientRequest(cluster.request(bytes('a'))).then((reply) => {
      isAnswered = true;
      return reply;
    });
    await eventually('it is called', () => gate.passes === 1);
    await new Promise((resolve) => setTimeout(resolve, 30));
    assert.equal(isAnswered, false);
    gate.open();
    assert.equal(text((await write).message), '1');
    assert.ok(machineOf(cluster).calls.includes(method));
  });
}

test('a method fails until its error is cleared', async () => {
  await using cluster = await start(false);
  const machine = machineOf(cluster);
  await cluster.write(bytes('a'));
  machine.fail('query', new StateMachineException(undefined, 'RangeError', 'not now'));
  const refused = await cluster.read(bytes('all'));
  assert.match(refused.exception?.message ?? '', /not now/);
  machine.fail('query', undefined);
  assert.equal(text((await cluster.read(bytes('all'))).message), 'a');
});

test('snapshots restore the written strings', async () => {
  await using cluster = await start(false);
  for (const one of ['a', 'b,c']) await cluster.write(bytes(one));
  await cluster.division('n0').takeSnapshot(1, WAIT_MS);
  const before = machineOf(cluster);
  await cluster.killServer('n0');
  await cluster.startServer('n0');
  assert.deepEqual(machineOf(cluster).applied, ['a', 'b,c']);
  assert.deepEqual(machineOf(cluster).positions, before.positions);
  assert.deepEqual(machineOf(cluster).calls.slice(0, 1), ['initialize']);
});

test('notifications of a ready leader, a slow follower and no leader are recorded', async () => {
  await using cluster = await start(
    false,
    {
      ...LASTING_LEADER,
      // Longer than the heartbeat interval, or a healthy follower is reported, too.
      'raft.server.rpc.slowness.timeout': 2_500,
      'raft.server.notification.no-leader.timeout': 300,
    },
    3,
  );
  const id = cluster.idOf(await cluster.waitForLeader());
  const [slow = '', other = ''] = ['n0', 'n1', 'n2'].filter((one) => one !== id);
  const leader = machineOf(cluster, id);
  await eventually('the notification arrives', () => leader.leaderReadyCount === 1);
  const blocked = cluster.blockRequestsTo(slow);
  await eventually('a follower is slow', () => leader.slowFollower?.peer.id === slow);
  blocked.end();
  await cluster.stopServer(slow);
  await cluster.stopServer(id);
  await eventually('nobody leads', () => machineOf(cluster, other).extendedNoLeader !== undefined);
});
