import assert from 'node:assert/strict';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { kontiki, temporaryFolder } from '#src/cli/cli.test-support.js';
import {
  connect,
  defineStateMachine,
  type Logger,
  type NodeOptions,
  type RaftNode,
  startNode,
} from '#src/index.js';
import { nodeRuntime } from '#src/runtime/node-runtime.js';
import { eventually, findFreePorts } from '#src/testing/index.js';

const counter = defineStateMachine({
  initial: () => ({ count: 0 }),
  commands: { next: (state) => ++state.count },
});

async function groupOf(t: TestContext, size: number) {
  const folder = await temporaryFolder(t);
  const peers = (await findFreePorts(size)).map((port, i) => `n${i}:127.0.0.1:${port}`);
  const lines: string[] = [];
  const logger: Logger = {
    isEnabled: () => true,
    log: (level, message) => void lines.push(`${level} ${message}`),
  };
  let skippedMs = 0;
  const real = nodeRuntime();
  const clock = { nowMs: () => real.clock.nowMs() + skippedMs, wallTimeMs: () => Date.now() };
  const runtime = { ...real, clock };
  return {
    peers,
    start: (id: string, more: Partial<NodeOptions> = {}) =>
      startNode(counter, { id, peers, dir: join(folder, id), logger, runtime, ...more }),
    async pauseForAnHour() {
      skippedMs += 3_600_000;
      await eventually('the pause', () => lines.find((line) => /paused for \d{7} ms/.test(line)));
    },
    async assertReported(node: RaftNode, name: string) {
      const failure = await eventually(`the failure of ${node.id}`, () => node.failure);
      assert.equal(failure.name, name);
      assert.ok(lines.some((line) => line.startsWith('error') && line.includes(failure.message)));
    },
  };
}

test('a node goes on after a long pause', async (t) => {
  const group = await groupOf(t, 1);
  await using node = await group.start('n0');
  await group.pauseForAnHour();
  assert.equal(node.server.isClosed, false);
  await using client = await connect(counter, node.address);
  assert.equal(await client.next(), 1);
  await node.close();
  assert.equal(node.failure, undefined);
});

test('a pause beyond a threshold that was set is a failure', async (t) => {
  const group = await groupOf(t, 1);
  await using node = await group.start('n0', { options: { 'raft.server.close.threshold': '60s' } });
  await group.pauseForAnHour();
  await group.assertReported(node, 'ProcessPausedError');
  assert.equal(node.server.getDivision(node.groupId).failure, node.failure);
});

test('a node reports that its group was removed from its server', async (t) => {
  const group = await groupOf(t, 1);
  await using node = await group.start('n0');
  await using client = await connect(counter, node.address);
  await client.raft.groupManagement('n0').remove(node.groupId);
  await group.assertReported(node, 'NodeRemovedError');
});

for (const role of ['leader', 'follower']) {
  test(`a ${role} reports its removal from the group`, async (t) => {
    const group = await groupOf(t, 2);
    await using first = await group.start('n0');
    await using second = await group.start('n1');
    await using client = await connect(counter, group.peers);
    await client.next();
    const node = first.isLeader === (role === 'leader') ? first : second;
    const { code, err } = await kontiki('member', 'remove', node.id, '--peers', group.peers.join());
    assert.equal(code, 0, err);
    await group.assertReported(node, 'NodeRemovedError');
  });
}
