import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { test } from 'node:test';
import { InvalidArgumentError, RoutingTable, UnsupportedOperationException } from '#src/index.js';
import { eventually } from '#src/testing/eventually.js';
import { startStreamCluster, text } from './stream-machine.test-support.js';

const MIB = 1024 * 1024;
const THREADS = {
  'raft.netty.dataStream.server.worker-group.size': 1,
  'raft.netty.dataStream.client.worker-group.size': 1,
} as const;

for (const [name, options, more] of [
  ['in memory', {}, {}],
  ['over TCP', {}, { rpc: 'grpc' }],
  ['over TLS', {}, { rpc: 'grpc', tls: true }],
  ['in worker threads', THREADS, { rpc: 'grpc' }],
] as const) {
  test(`every route stores the same bytes on all members, ${name}`, async () => {
    await using t = await startStreamCluster(options, more);
    await using client = t.cluster.client({ options });
    const reversed = t.ids.toReversed();
    const routes = {
      default: {},
      follower: { primary: t.ids[1] },
      chain: { routingTable: RoutingTable.chain(reversed) },
      star: { routingTable: RoutingTable.star(reversed) },
    };
    const chunks = [3 * MIB + 1, 0, 1, 70_000, 5].map((size) => randomBytes(size));
    const whole = Buffer.concat(chunks);
    await Promise.all(
      Object.entries(routes).map(async ([key, route]) => {
        const output = client.dataStream().stream(key, route);
        await pipeline(Readable.from(chunks), output);
        assert.equal(text(output.reply?.message), `${whole.length} bytes`);
        assert.equal(output.bytesAcknowledged, whole.length);
      }),
    );
    await t.cluster.waitForAgreement();
    for (const id of t.ids) {
      const copies = [...t.machine(id).applied.values()].map((data) => data?.equals(whole));
      assert.deepEqual(copies, [true, true, true, true]);
      assert.equal(t.metric(id, 'received_bytes'), 4 * whole.length);
      assert.deepEqual([t.metric(id, 'open_streams'), t.metric(id, 'fetched_streams')], [0, 0]);
      assert.equal(t.cluster.division(id).dataStreams?.size, 0);
    }
    const read = await client.dataStream().streamReadOnly('chain').toArray();
    assert.ok(whole.equals(Buffer.concat(read)));
  });
}

test('packets reach the sink in order with their SYNC and CLOSE', async () => {
  await using t = await startStreamCluster();
  await using client = t.cluster.client();
  const { logIndex } = await client.async().send('so that there is a commit index');
  const output = client
    .dataStream()
    .stream('a', { packetBytes: 4, sync: false, primary: t.ids[0] });
  output.write('123456');
  const replies = await Promise.all([
    output.writePacket(Buffer.from('1234567'), { sync: true }),
    output.writePacket(new Uint8Array(0), { sync: true }),
    output.writePacket(Buffer.from('8'), { close: true }),
  ]);
  assert.deepEqual(
    replies.map(({ bytesWritten }) => bytesWritten),
    [7, 0, 1],
  );
  const own = replies[0].commitInfos.find(({ server }) => server.id === t.ids[0]);
  assert.ok((own?.commitIndex ?? -1) >= logIndex);
  assert.equal(text((await output.close())?.message), '14 bytes');
  await assert.rejects(output.writePacket(new Uint8Array(1)), { code: 'RAFT_ALREADY_CLOSED' });
  assert.equal(
    t.machine(t.ids[0]).calls.join(', ').replaceAll(' a', ''),
    'stream, write 0+4, write 4+2, write 6+7, sync, sync, write 13+1, close, start, link',
  );
  await client.dataStream().stream('empty').close();
  assert.deepEqual(t.machine(t.ids[0]).calls.slice(-4, -2), ['sync empty', 'close empty']);
});

test('a slow state machine at the end of a chain holds the source back', async () => {
  // Sockets have buffers of their own, so the window is exact only in memory.
  await using t = await startStreamCluster({}, { rpc: 'memory' });
  await using client = t.cluster.client();
  t.machine(t.ids[2]).writes.close();
  let produced = 0;
  function* source() {
    for (const chunk = new Uint8Array(MIB); produced < 40; produced++) yield chunk;
  }
  const output = client.dataStream().stream('a', { routingTable: RoutingTable.chain(t.ids) });
  const done = pipeline(source, output);
  await eventually('the windows fill', () => t.metric(t.ids[2], 'received_bytes') >= 8 * MIB);
  await client.async().send('a round trip');
  assert.deepEqual([t.metric(t.ids[0], 'received_bytes'), produced], [8 * MIB, 8]);
  t.machine(t.ids[2]).writes.open();
  await done;
  assert.equal(output.bytesAcknowledged, 40 * MIB);
});

test('chains that begin at each server do not wait for each other in a circle', async () => {
  await using t = await startStreamCluster({ 'raft.server.data-stream.client.pool.size': 1 });
  await using client = t.cluster.client();
  const [a, b, c] = t.ids;
  const data = new Uint8Array(20 * MIB);
  const chains = [
    [a, b, c],
    [b, c, a],
    [c, a, b],
  ].map((ids) => RoutingTable.chain(ids));
  const outputs = chains.map((routingTable) => client.dataStream().stream('a', { routingTable }));
  await Promise.all(outputs.map((output) => output.end(data).close()));
  assert.deepEqual(
    outputs.map((output) => output.bytesAcknowledged / MIB),
    [20, 20, 20],
  );
});

test('a client has no more packets without a reply than its setting allows', async () => {
  await using t = await startStreamCluster();
  const options = { 'raft.client.data-stream.outstanding-requests.max': 3 };
  await using client = t.cluster.client({ options });
  t.machine(t.ids[1]).writes.close();
  const outputs = ['a', 'b'].map((name) => client.dataStream().stream(name, { packetBytes: 1 }));
  const done = outputs.map((output) => output.end('12345').close());
  await eventually('packets arrive', () => t.metric(t.ids[1], 'received_bytes') >= 3);
  await client.async().send('a round trip');
  assert.equal(t.metric(t.ids[1], 'received_bytes'), 3);
  t.machine(t.ids[1]).writes.open();
  await Promise.all(done);
});

test('packets are held back until the flush thresholds are reached', async () => {
  await using t = await startStreamCluster();
  const options = {
    'raft.client.data-stream.flush.request.count.min': 3,
    'raft.client.data-stream.flush.request.bytes.min': 100,
  };
  await using client = t.cluster.client({ options });
  const output = client.dataStream().stream('a', { primary: t.ids[0] });
  await output.writePacket(new Uint8Array(0));
  const reused = Buffer.alloc(100);
  const received: number[] = [];
  for (const length of [1, 2, 3, 100, 4]) {
    await new Promise((done) => output.write(reused.fill(length).subarray(0, length), done));
    await client.async().send('a round trip');
    received.push(t.metric(t.ids[0], 'received_bytes'));
  }
  assert.deepEqual(received, [0, 0, 6, 106, 106]);
  await output.close();
  assert.deepEqual([...t.machine(t.ids[0]).applied.get('a')!.subarray(0, 6)], [1, 2, 2, 3, 3, 3]);
});

test('a stream that is not committed is cleaned up after the link timeout', async () => {
  await using t = await startStreamCluster({ 'kontiki.datastream.server.link.timeout': 50 });
  await using client = t.cluster.client({ options: { 'raft.datastream.skip.send-forward': true } });
  assert.equal(await client.dataStream().stream('a').end('data').close(), undefined);
  await t.called('cleanUp a');
  assert.equal(t.machine(t.ids[0]).calls.includes('start a'), false);
});

test('bad arguments are named', async () => {
  await using t = await startStreamCluster();
  await using client = t.cluster.client({
    options: { 'kontiki.datastream.packet.size.max': 1024 },
  });
  const api = client.dataStream();
  const routingTable = RoutingTable.chain(t.ids);
  assert.throws(() => api.stream('a', { routingTable, primary: t.ids[1] }), InvalidArgumentError);
  assert.throws(() => api.stream('a', { packetBytes: 0 }), InvalidArgumentError);
  assert.throws(() => api.stream(5 as never), InvalidArgumentError);
  await assert.rejects(api.stream('a', { primary: 'n7' }).close(), /n7 is not a member/);
  await assert.rejects(api.stream('a').writePacket(new Uint8Array(1025)), /packet\.size\.max/);
  const stranger = { routingTable: RoutingTable.chain([t.ids[0], 'n7']) };
  await assert.rejects(api.stream('a', stranger).close(), {
    serverId: 'n7',
    message: /not a member/,
  });
  await using disabled = t.cluster.client({ options: { 'raft.datastream.type': 'DISABLED' } });
  await assert.rejects(disabled.dataStream().stream().close(), UnsupportedOperationException);
});
