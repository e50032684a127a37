import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { RoutingTable } from '#src/index.js';
import { canShareSockets } from '#src/rpc/threads/accepting.js';
import { replaceSharedPool } from '#src/rpc/threads/elastic/elastic-pool.js';
import { eventually } from '#src/testing/eventually.js';
import { startStreamCluster, text } from './stream-machine.test-support.js';

const machine = { isBusy: false };
const pool = replaceSharedPool({
  ...{ threadsMax: 2, checkMs: 20, spareCores: () => 8, mainCores: () => 0 },
  mainBusy: () => Number(machine.isBusy),
  threadBusy: () => (machine.isBusy ? 0.5 : 0),
});
/** Only the data streams may use the pool. */
const options = {
  'raft.grpc.server.worker-group.size': 0,
  'raft.grpc.client.worker-group.size': 0,
};
const skip = !canShareSockets() && 'threads cannot share a port here';

test('data streams move to threads and back, and every stream is stored', { skip }, async () => {
  await using t = await startStreamCluster(options, { rpc: 'grpc', tls: true });
  await using client = t.cluster.client({ options });
  const route = { routingTable: RoutingTable.chain(t.ids) };
  const stored = new Map<string, Buffer>();
  const upload = async (sizeBytes: number, key = `s${stored.size}`): Promise<void> => {
    const data = randomBytes(sizeBytes);
    stored.set(key, data);
    const output = client.dataStream().stream(key, route);
    await pipeline(Readable.from([data.subarray(0, 5), data.subarray(5)]), output);
    assert.equal(text(output.reply?.message), `${sizeBytes} bytes`);
    await sleep(50);
  };
  const uploadUntil = (what: string, sizeBytes: number, isTrue: () => boolean) =>
    eventually(what, () => upload(sizeBytes).then(isTrue), 120_000);
  // This stream stays open while its connections are asked to move in both directions.
  const longStream = client.dataStream().stream('long', route);
  longStream.write('begun on the main thread, ');

  await uploadUntil('bulk traffic', 100_000, () => pool.flows().length === 6);
  assert.equal(pool.threadCount, 0);
  machine.isBusy = true;
  // The three connections of the chain have two ends each.
  const isMoved = () => pool.flows().filter(({ thread }) => thread !== undefined).length === 6;
  await uploadUntil('all ends on threads', 100_000, isMoved);
  await upload(3_000_000);
  await upload(3_000_000, 'shared');
  const read = await client.dataStream().streamReadOnly('s0').toArray();
  assert.ok(stored.get('s0')?.equals(Buffer.concat(read)));

  machine.isBusy = false;
  await uploadUntil('no thread', 10, () => pool.threadCount === 0);
  await upload(100_000);
  await pipeline(Readable.from(['and ended there']), longStream);
  stored.set('long', Buffer.from('begun on the main thread, and ended there'));

  await t.cluster.waitForAgreement();
  for (const id of t.ids) {
    assert.deepEqual(t.machine(id).applied, stored);
    assert.deepEqual([...t.machine(id).inSharedMemory], ['shared']);
    assert.deepEqual([t.metric(id, 'failed_streams'), t.metric(id, 'fetched_streams')], [0, 0]);
  }
});
