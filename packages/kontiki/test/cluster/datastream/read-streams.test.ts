import assert from 'node:assert/strict';
import { once } from 'node:events';
import { text as readText } from 'node:stream/consumers';
import { test } from 'node:test';
import { NotLeaderException } from '#src/index.js';
import { eventually } from '#src/testing/eventually.js';
import { startStreamCluster } from './stream-machine.test-support.js';

test('a read-only stream finds the leader, and a follower refuses as for any read', async () => {
  await using t = await startStreamCluster({ 'raft.server.read.option': 'DEFAULT' });
  await using writer = t.cluster.client();
  await writer.dataStream().stream('a').end('data').close();
  await using client = t.cluster.client({ leaderId: t.ids[1] });
  const atFollower = client.dataStream().streamReadOnly('a', { serverId: t.ids[1] });
  await assert.rejects(readText(atFollower), NotLeaderException);
  assert.equal(await readText(client.dataStream().streamReadOnly('a')), 'data');
});

test('a follower serves a linearizable read-only stream', async () => {
  await using t = await startStreamCluster({ 'raft.server.read.option': 'LINEARIZABLE' });
  await using client = t.cluster.client();
  await client.dataStream().stream('a').end('data').close();
  const input = client.dataStream().streamReadOnly('a', { serverId: t.ids[2] });
  assert.equal(await readText(input), 'data');
});

test('a source that fails, or stalls, fails the reader', async () => {
  await using t = await startStreamCluster();
  await using client = t.cluster.client({ leaderId: t.ids[0] });
  const expected = { code: 'RAFT_DATA_STREAM', serverId: t.ids[0], message: /bad sector/ };
  await assert.rejects(readText(client.dataStream().streamReadOnly('broken')), expected);
  t.machine(t.ids[0]).reads.close();
  const options = { 'raft.client.data-stream.request.timeout': 20 };
  await using hasty = t.cluster.client({ leaderId: t.ids[0], options });
  await assert.rejects(readText(hasty.dataStream().streamReadOnly('a')), /no packet .* 20 ms/);
});

test('the source waits for a slow reader, and ends when the reader aborts', async () => {
  // Sockets have buffers of their own, so the window is exact only in memory.
  await using t = await startStreamCluster({}, { rpc: 'memory' });
  await using client = t.cluster.client({ leaderId: t.ids[0] });
  const controller = new AbortController();
  const input = client.dataStream().streamReadOnly('endless', { signal: controller.signal });
  await once(input, 'readable');
  const chunks = () => t.machine(t.ids[0]).calls.length;
  await eventually('the window is full', () => chunks() >= 9);
  await client.async().send('a round trip');
  assert.equal(chunks(), 9);
  controller.abort();
  assert.equal((await once(input, 'error'))[0].name, 'AbortError');
  await t.called('end endless', [t.ids[0]]);
  await eventually('it is forgotten', () => t.metric(t.ids[0], 'open_streams') === 0);
});

test('a reader that stalls does not keep its server from closing', async () => {
  await using t = await startStreamCluster();
  await using client = t.cluster.client({ leaderId: t.ids[0] });
  const input = client.dataStream().streamReadOnly('endless');
  await once(input, 'readable');
  const machine = t.machine(t.ids[0]);
  await eventually('the window is full', () => machine.calls.length >= 9);
  await t.cluster.server(t.ids[0]).close();
  assert.equal(machine.calls.at(-1), 'end endless');
  await assert.rejects(input.toArray(), { code: 'RAFT_DATA_STREAM' });
});
