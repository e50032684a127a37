import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import {
  connect,
  defineStateMachine,
  InputTooLargeError,
  NULL_LOGGER,
  ResultTooLargeError,
  startNode,
} from '#src/index.js';
import { eventually, findFreePorts, MiniCluster } from '#src/testing/index.js';

const counterAt = (id: string, step = () => 1) =>
  defineStateMachine({
    initial: () => ({ n: 0 }),
    commands: { add: (state) => (state.n += step()), fill: (state, _: string) => state.n },
    queries: { n: ({ n }) => `${n} at ${id}`, text: (_, length: number) => 'x'.repeat(length) },
  });
const counter = counterAt('');

test('a query runs at the member that it names, or at another if that one is down', async () => {
  await using cluster = await MiniCluster.start({
    stateMachine: (id, _group, context) => counterAt(id).create(context),
  });
  await using client = await connect(counter, cluster.client());
  for (const [i, member] of ['n0', 'n1', 'n2'].entries()) {
    await client.add();
    assert.equal(await client.n(undefined, { member }), `${i + 1} at ${member}`);
  }
  await cluster.stopServer('n1');
  assert.match(await client.n(undefined, { member: 'n1' }), /^3 at n[02]$/);
  await cluster.stopServer('n2');
  assert.equal(await client.n(undefined, { member: 'n0', stale: true }), '3 at n0');
  await assert.rejects(client.n(undefined, { member: 'n0', timeoutMs: 200 }), /no reply within/);
  await assert.rejects(client.n(undefined, { member: 'n7' }), /Server n7 not found/);
  await assert.rejects(client.add(undefined, { stale: true }), /stale/);
});

test('a member with another outcome answers no query, stale or not', async () => {
  let wrongId = '';
  await using cluster = await MiniCluster.start({
    stateMachine: (id, _group, context) =>
      counterAt(id, () => (id === wrongId ? 50 : 1)).create(context),
  });
  await using client = await connect(counter, cluster.client());
  await client.add();
  wrongId = client.raft.leaderId === 'n0' ? 'n1' : 'n0';
  await client.add();
  assert.match(await client.n(undefined, { member: wrongId }), /^2 at/);
  assert.match(await client.n(undefined, { member: wrongId, stale: true }), /^2 at/);
});

test('a node is ready until it closes, and sizes above the limits have their errors', async (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'kontiki-typed-'));
  t.after(() => rmSync(dir, { recursive: true, force: true }));
  const peers = `n0:127.0.0.1:${(await findFreePorts(1))[0]}`;
  const limit = { 'raft.grpc.message.size.max': '2MB' };
  const options = { ...limit, 'raft.server.log.appender.buffer.byte-limit': '100KB' };
  await using node = await startNode(counter, {
    id: 'n0',
    peers,
    dir,
    options,
    logger: NULL_LOGGER,
  });
  await eventually('the node is ready', () => node.isReady);
  await using client = await connect(counter, node.address, { options: limit });
  for (const length of [200_000, 3_000_000])
    await assert.rejects(client.fill('x'.repeat(length)), InputTooLargeError);
  await assert.rejects(client.text(3_000_000), ResultTooLargeError);
  assert.equal(await client.add(), 1);
  void node.close();
  assert.equal(node.isReady, false);
});
