/** Web APIs refuse shared memory, so a program gets none unless it has asked for it. */
import assert from 'node:assert/strict';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { test } from 'node:test';
import { BaseStateMachine, RoutingTable, type TransactionContext } from '#src/index.js';
import { ThreadedTransport } from '#src/rpc/threads/transport.js';
import { MiniCluster } from '#src/testing/mini-cluster.js';
import { startStreamCluster } from './stream-machine.test-support.js';

const THREADS = {
  'raft.netty.dataStream.server.worker-group.size': 1,
  'raft.netty.dataStream.client.worker-group.size': 1,
};

test('no hook and no reply gets shared memory from an I/O thread', async (t) => {
  // A cluster ignores the settings for gRPC's threads, because it brings its own transport.
  const transport = new ThreadedTransport({ clientThreads: 1, serverThreads: 1 });
  t.after(() => transport.close());
  const [seen, shared] = [new Set<string>(), new Set<string>()];
  const look = (where: string, bytes: Uint8Array | undefined): Uint8Array => {
    assert.ok(bytes !== undefined && bytes.length > 0, where);
    seen.add(where);
    if (bytes.buffer instanceof SharedArrayBuffer) shared.add(where);
    return bytes;
  };
  class Echo extends BaseStateMachine {
    override get streamApi() {
      const sink = { write: (data: Uint8Array) => void look('sink', data), close() {} };
      return {
        stream: ({ message }: { message: Uint8Array }) => {
          look('header', message);
          return { ...sink, sync() {}, cleanUp() {} };
        },
        link() {},
        query: ({ message }: { message: Uint8Array }) => [
          look('stream query', message),
          new Uint8Array(2_000_000),
        ],
      };
    }
    override startTransaction({ logData }: TransactionContext): void {
      look('start', logData);
    }
    override applyTransaction({ logData }: TransactionContext) {
      return look('apply', logData);
    }
    override query(message: Uint8Array) {
      return look('query', message);
    }
  }
  await using cluster = await MiniCluster.start({
    ...{ stateMachine: () => new Echo(), rpc: 'grpc', dataStreams: true, transport },
    options: THREADS,
  });
  await cluster.waitForLeader();
  await using client = cluster.client({ options: THREADS });
  const routingTable = RoutingTable.chain(cluster.serverIds);
  for (const sizeBytes of [10, 20_000, 70_000, 1_500_000, 1_500_000, 10]) {
    const bytes = Buffer.alloc(sizeBytes, 1);
    for (const api of [client.async(), client.io()]) {
      look('reply to a write', (await api.send(bytes)).message);
      look('reply to a read', (await api.sendReadOnly(bytes)).message);
    }
    const output = client.dataStream().stream('header', { routingTable });
    await pipeline(Readable.from([bytes]), output);
    look('reply to a stream', output.reply?.message);
  }
  for await (const chunk of client.dataStream().streamReadOnly('name')) look('read stream', chunk);
  await cluster.waitForAgreement();
  assert.equal(seen.size, 10);
  assert.deepEqual([...shared], []);
});

test('a sink gets a fetched stream in shared memory only if it accepts that', async () => {
  await using t = await startStreamCluster(THREADS, { rpc: 'grpc' });
  await using client = t.cluster.client();
  const [leader, follower, omitted] = t.ids;
  const routingTable = RoutingTable.chain([leader, follower]);
  for (const name of ['plain', 'shared']) {
    await client.dataStream().stream(name, { routingTable }).end('data').close();
  }
  await t.cluster.waitForAgreement();
  assert.equal(t.metric(omitted, 'fetched_streams'), 2);
  assert.deepEqual([...t.machine(omitted).inSharedMemory], ['shared']);
});
