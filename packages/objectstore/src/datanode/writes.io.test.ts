import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import type { TlsOptions } from 'kontiki';
import { MessagePool } from 'kontiki/internal';
import { createCertificateAuthority, Gate } from 'kontiki/testing';
import type { BlockRef } from '../model/blocks.js';
import { overwriteReturnedBuffers } from '../rpc/loans.test-support.js';
import { Datanodes, KIB, logged, MIB, until } from './datanodes.test-support.js';

test('blocks of every size and path reach all members, and are read in ranges', async () => {
  await using cluster = await Datanodes.start(3, { isReal: true });
  const pipeline = await cluster.pipeline();
  const blocks: BlockRef[] = [];
  for (const path of ['raft', 'stream'] as const) {
    for (const length of [0, 1, 4 * KIB, 256 * KIB, 256 * KIB + 1, 5 * MIB + 7]) {
      blocks.push(await cluster.write(pipeline, 1, length, path));
    }
  }
  await cluster.assertStored(blocks);
  for (const block of blocks.filter(({ length }) => length > 1)) {
    const { length } = block;
    for (const [start, end] of [
      [1, 2],
      [length - 1, length],
      [Math.floor(length / 3), length - 100],
    ]) {
      const bytes = await cluster.read(cluster.node(1), block, start, end);
      ok(bytes.equals(cluster.bytesOf(block).subarray(start, end)), `${start}-${end} of ${length}`);
    }
  }
  const usedBytes = blocks.reduce((sum, { length }) => sum + length, 0);
  for (const node of cluster.nodes) {
    const commitSequenceId = blocks.at(-1)?.commitSequenceId;
    const totals = { usedBytes, blockCount: 12, commitSequenceId, deletionSequence: 0 };
    const identity = { origin: pipeline.id, idSum: cluster.node(0).replicas.get(1)?.idSum };
    deepEqual(node.replicas.get(1), { containerId: 1, state: 'open', ...identity, ...totals });
    const files = [5, 6, 8, 9, 10, 11, 12].map((id) => `${id}.block`);
    deepEqual(node.filesOf(1), ['1.pack', ...files].sort());
  }
  const log = (await cluster.node(0).divisionOf(pipeline)?.readLog()) ?? [];
  ok(log.reduce((sum, { stored }) => sum + stored.length, 0) < 16 * KIB, 'the log holds data');
  const from = { containerId: 1, localId: 3 };
  deepEqual(
    await cluster.client.listBlocks(cluster.node(2).ref, from, { limit: 2, verify: true }),
    [
      { localId: 3, length: 4 * KIB },
      { localId: 4, length: 256 * KIB },
    ],
  );
});

test('writes through Raft and reads keep their bytes while buffers are reused', async (t) => {
  const returned = overwriteReturnedBuffers(t);
  await using cluster = await Datanodes.start(3);
  const pipeline = await cluster.pipeline();
  let operations = 0;
  // Disks of uneven speed, so that each holder of a buffer is sometimes the last.
  for (const { lossy } of cluster.nodes) {
    lossy.intercept = (operation, path) =>
      operation === 'write' && path.endsWith('.block') && ++operations % 5 === 0
        ? sleep(150)
        : undefined;
  }
  const blocks: BlockRef[] = [];
  for (let round = 0; round < 4; round++) {
    const lengths = [200 * KIB, 2 * MIB + round, 200 * KIB, 3 * MIB];
    const writes = lengths.map((length) => cluster.write(pipeline, 1, length, 'raft'));
    blocks.push(...(await Promise.all(writes)));
  }
  ok(returned.count > 20, `${returned.count} buffers were reused`);
  await Promise.all(cluster.nodes.map((node) => cluster.assertStored(blocks, [node])));
  // A follower would hide bytes that fail their checksums by fetching them again.
  for (const node of cluster.nodes) equal(node.metric('fetched'), 0);
});

test('a leader reuses the buffers in which it reads chunks for a lagging follower', async (t) => {
  overwriteReturnedBuffers(t);
  await using cluster = await Datanodes.start(3, { settings: { followerCacheBytes: 0 } });
  const pipeline = await cluster.pipeline();
  const blocks = [await cluster.write(pipeline, 1, KIB)];
  await cluster.node(2).stop();
  const lend = t.mock.method(MessagePool.prototype, 'lend');
  for (let n = 0; n < 12; n++) blocks.push(await cluster.write(pipeline, 1, MIB, 'raft'));
  await cluster.node(2).start();
  // A message is longer than its chunk, so only the reads have exactly this length.
  const reads = () => lend.mock.calls.filter(({ result }) => result?.length === MIB);
  const overwritten = Buffer.alloc(MIB, 0xee);
  const returned = () => reads().filter(({ result }) => overwritten.equals(result as Uint8Array));
  await until('the return of the buffers', () => returned().length >= 12);
  await cluster.assertStored(blocks, [cluster.node(2)]);
  equal(cluster.node(2).metric('fetched'), 0);
});

test('concurrent small blocks share fsyncs of one pack', async () => {
  await using cluster = await Datanodes.start(1);
  const pipeline = await cluster.pipeline();
  // A client sends nothing more until its first request is answered.
  await cluster.write(pipeline, 1, KIB);
  const gate = new Gate();
  gate.close();
  cluster.node(0).lossy.intercept = (operation, path) =>
    operation === 'sync' && path.endsWith('.pack') ? gate.pass() : undefined;
  const writes = Array.from({ length: 100 }, () => cluster.write(pipeline, 1, 4 * KIB));
  await until('all writes', () => cluster.node(0).last?.bytesWritten === 401 * KIB);
  gate.open();
  await cluster.assertStored(await Promise.all(writes));
  ok(gate.passes <= 2, `${gate.passes} fsyncs`);
  deepEqual(cluster.node(0).filesOf(1), ['1.pack']);
});

test('a closed container refuses writes on both paths, and others go on', async () => {
  await using cluster = await Datanodes.start(3);
  const pipeline = await cluster.pipeline();
  const block = await cluster.write(pipeline, 1, KIB);
  await cluster.closeContainer(pipeline, 1);
  await cluster.closeContainer(pipeline, 2);
  for (const containerId of [1, 2]) {
    await rejects(cluster.write(pipeline, containerId, KIB), { reason: 'ContainerClosed' });
    for (const path of ['raft', 'stream'] as const) {
      const write = cluster.write(pipeline, containerId, 2 * MIB, path);
      await rejects(write, { reason: 'ContainerClosed' });
    }
  }
  await cluster.assertStored([block, await cluster.write(pipeline, 3, MIB)]);
  equal(cluster.node(2).replicas.get(2)?.blockCount, 0);
  // The refusal is routine: no node warns, and the client goes on using streams.
  equal(logged.filter((line) => /^warn .*container \d+ is closed/.test(line)).join(), '');
  match(logged.join('\n'), /a data stream to pipeline .*container 2 is closed/);
});

test('a write may be repeated, but never changes a block', async () => {
  await using cluster = await Datanodes.start(1);
  const pipeline = await cluster.pipeline();
  for (const length of [KIB, 2 * MIB]) {
    const block = await cluster.write(pipeline, 1, length, 'raft');
    const again = (data: Buffer) =>
      cluster.client.writeBlock({ ...block, pipeline }, [data], { path: 'raft' });
    const repeated = await again(cluster.bytesOf(block));
    for (const other of [KIB, 2 * MIB]) {
      await rejects(again(Buffer.alloc(other)), { message: /already has other bytes/ });
    }
    await cluster.assertStored([block, repeated]);
  }
});

test('with a member down, writes succeed on the majority, and it catches up', async () => {
  await using cluster = await Datanodes.start(3, { settings: { followerCacheBytes: 0 } });
  const pipeline = await cluster.pipeline();
  const blocks = [await cluster.write(pipeline, 1, MIB, 'stream')];
  await cluster.node(2).stop();
  blocks.push(await cluster.write(pipeline, 1, 3 * MIB, 'stream'));
  blocks.push(await cluster.write(pipeline, 1, MIB, 'stream'));
  blocks.push(await cluster.write(pipeline, 2, KIB));
  await cluster.node(2).start();
  await cluster.assertStored(blocks);
});

test('without a majority a write fails, and the next one does not wait', async () => {
  const client = { writeTimeoutMs: 300, stalledPipelineMs: 600_000 };
  await using cluster = await Datanodes.start(2, { client });
  const pipeline = await cluster.pipeline();
  await cluster.node(1).stop();
  const failure = await cluster.write(pipeline, 1, KIB).catch((error: unknown) => error);
  await rejects(Promise.reject(failure), { reason: 'Unavailable', message: /no reply within/ });
  equal(await cluster.write(pipeline, 1, KIB).catch((error: unknown) => error), failure);
});

test('a write to a removed pipeline fails at once, and other pipelines go on', async () => {
  await using cluster = await Datanodes.start(1);
  const [removed, kept] = [await cluster.pipeline(), await cluster.pipeline()];
  await Promise.all([cluster.write(removed, 1, KIB), cluster.write(kept, 2, KIB)]);
  await rejects(cluster.write(kept, 1, KIB), { message: /on another pipeline/ });
  await cluster.node(0).closePipeline(removed);
  await rejects(cluster.write(removed, 1, KIB), { reason: 'Unavailable', message: /not found/ });
  await cluster.assertStored([await cluster.write(kept, 2, KIB)]);
});

test('writes above the byte limit of the process wait, and then succeed', async () => {
  await using cluster = await Datanodes.start(1, { settings: { maxPendingBytes: 1 } });
  const pipelines = [await cluster.pipeline(), await cluster.pipeline()];
  const writes = pipelines.flatMap((pipeline, n) =>
    [KIB, 2 * MIB, KIB].map((length) => cluster.write(pipeline, n + 1, length, 'raft')),
  );
  await cluster.assertStored(await Promise.all(writes));
});

test('a member whose disk hangs holds up one data stream, and no later write', async () => {
  await using cluster = await Datanodes.start(3, { client: { writeTimeoutMs: 600_000 } });
  const pipeline = await cluster.pipeline();
  const blocks = [await cluster.write(pipeline, 1, KIB)];
  const gate = new Gate();
  gate.close();
  cluster.node(2).lossy.intercept = (_operation, path) =>
    path.endsWith('.block') ? gate.pass() : undefined;
  blocks.push(await cluster.write(pipeline, 1, MIB, 'stream'));
  const before = cluster.node(0).metric('written');
  blocks.push(await cluster.write(pipeline, 1, MIB, 'stream'));
  // A failed stream would have written the bytes twice.
  equal(cluster.node(0).metric('written') - before, MIB);
  gate.open();
  await cluster.assertStored(blocks);
});

test('every port works with mutual TLS, also after a renewal', async () => {
  const authority = createCertificateAuthority('test');
  const issue = (): TlsOptions => {
    const { certificatePem, keyPem } = authority.issue({
      commonName: 'node',
      ipAddresses: ['127.0.0.1'],
    });
    const own = { certificateChain: certificatePem, privateKey: keyPem };
    return { ...own, trustCertificates: authority.certificatePem, mutual: true };
  };
  await using cluster = await Datanodes.start(2, { tls: issue() });
  for (const containerId of [1, 2]) {
    const pipeline = await cluster.pipeline();
    const small = await cluster.write(pipeline, containerId, KIB);
    await cluster.assertStored([small, await cluster.write(pipeline, containerId, MIB)]);
    for (const { role } of cluster.nodes) role?.updateTls(issue());
    cluster.client.updateTls(issue());
  }
});
