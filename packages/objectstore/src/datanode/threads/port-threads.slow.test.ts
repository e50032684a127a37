import { deepEqual, equal, match, ok, rejects } from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { connect } from 'node:net';
import { test } from 'node:test';
import type { Worker } from 'node:worker_threads';
import { createCertificateAuthority } from 'kontiki/testing';
import { addressOf, parseAddress } from '../../model/address.js';
import type { BlockRef } from '../../model/blocks.js';
import { Result, Type } from '../../proto/gen/datanode_pb.js';
import { overwriteReturnedBuffers } from '../../rpc/loans.test-support.js';
import { Datanodes, KIB, MIB, type TestNode, until } from '../datanodes.test-support.js';
import { blockId, chunkInfo, OzoneClient, writeChunk } from '../ozone-client.test-support.js';
import type { ChecksumPlatform } from './checksum-jobs.js';
import { MACHINE_CHECKSUMS } from './machine-checksums.js';

const settings = { portThreads: 1, threadTimeoutMs: 120_000 };

function isOpen(address: string): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect(parseAddress(address), () => {
      socket.destroy();
      resolve(true);
    }).on('error', () => resolve(false));
  });
}

/** Real checksum threads, and the kinds of job that each node has given them. */
function watchedThreads() {
  const kinds = new Map<TestNode, Set<string>>();
  const checksumPlatform = (node: TestNode): ChecksumPlatform => ({
    suits: MACHINE_CHECKSUMS.suits,
    start(events) {
      const thread = MACHINE_CHECKSUMS.start(events);
      const own = kinds.get(node) ?? new Set();
      kinds.set(node, own);
      return {
        kill: () => thread.kill(),
        post(jobs) {
          for (const { kind } of jobs) own.add(kind);
          thread.post(jobs);
        },
      };
    },
  });
  return { kinds, checksumPlatform };
}

test('with threads and TLS, all paths keep their bytes while buffers are reused', async (t) => {
  overwriteReturnedBuffers(t);
  const ca = createCertificateAuthority('test');
  const { certificatePem: certificateChain, keyPem: privateKey } = ca.issue({
    commonName: 'node',
    ipAddresses: ['127.0.0.1'],
  });
  const tls = { trustCertificates: ca.certificatePem, certificateChain, privateKey, mutual: true };
  const { kinds, checksumPlatform } = watchedThreads();
  await using cluster = await Datanodes.start(2, { settings, tls, checksumPlatform, isReal: true });
  const pipeline = await cluster.pipeline();
  const blocks: BlockRef[] = [];
  // The main thread does the work until its thread has started.
  while (!cluster.nodes.every((node) => kinds.get(node)?.size === 3)) {
    const writes = (['raft', 'stream'] as const).flatMap((path) =>
      [200 * KIB, 3 * MIB + 7].map((length) => cluster.write(pipeline, 1, length, path)),
    );
    blocks.push(...(await Promise.all(writes)));
    ok(blocks.length < 400, 'the checksum threads get no work');
  }
  await Promise.all(cluster.nodes.map((node) => cluster.assertStored(blocks.slice(-8), [node])));
  const block = blocks.at(-1) as BlockRef;
  const [start, end] = [MIB - 3, 2 * MIB + 5];
  const bytes = await cluster.read(cluster.node(1), block, start, end);
  ok(bytes.equals(cluster.bytesOf(block).subarray(start, end)));
  cluster.node(0).flipBit(1, `${block.localId}.block`, MIB + 1);
  await rejects(cluster.read(cluster.node(0), block), { reason: 'Corrupt' });
});

test("a thread verifies the chunks of Ozone's client, and dead threads are replaced", async (t) => {
  const returned = overwriteReturnedBuffers(t);
  const workers: Worker[] = [];
  const note = (worker: Worker): void => void workers.push(worker);
  process.on('worker', note);
  t.after(() => process.off('worker', note));
  const { kinds, checksumPlatform } = watchedThreads();
  await using cluster = await Datanodes.start(1, { settings, checksumPlatform });
  const [node, pipeline] = [cluster.node(0), await cluster.pipeline()];
  await using ozone = new OzoneClient(pipeline);
  const data = randomBytes(MIB);
  const chunkData = chunkInfo(0, data);
  const send = (bytes: Buffer) => ozone.send(writeChunk(cluster.newLocalId(), chunkData), bytes);
  await until('a job', async () => (await send(data)) && kinds.get(node)?.has('verify'));
  const refusal = await send(randomBytes(MIB)).catch((error: Error) => error.message);
  match(`${refusal}`, /does not match its length or checksums/);
  equal(node.metric('refusedWrites'), 1);

  // Ozone's client ends each call after one request, and its buffer must return all the same.
  const block = await cluster.write(pipeline, 1, MIB, 'stream');
  const blockID = blockId(block.localId);
  const readChunk = { blockID, chunkData: chunkInfo(0, cluster.bytesOf(block)) };
  const before = returned.count;
  const response = await ozone.read(node.ref, { cmdType: Type.ReadChunk, readChunk });
  equal(response.result, Result.SUCCESS);
  await until('the buffer', () => returned.count > before);

  await Promise.all(workers.splice(0).map((worker) => worker.terminate()));
  const blocks = [block];
  const write = async (path: 'raft' | 'stream') => {
    blocks.push(await cluster.write(pipeline, 1, 2 * MIB, path));
  };
  for (const port of ['datanodeRaft', 'dataStream', 'datanodeRead'] as const) {
    await until(`the port ${port}`, () => isOpen(addressOf(node.ref.address, port)));
  }
  await write('stream');
  await write('raft');
  await until('a read', () => cluster.read(node, block).catch(() => undefined));
  await cluster.assertStored(blocks);
  deepEqual(node.replicas.get(1)?.blockCount, 3);
});

test('the number of threads is checked', async () => {
  await using cluster = await Datanodes.start(1);
  const node = cluster.node(0);
  await node.stop();
  for (const portThreads of [1.5, 17]) {
    node.settings = { portThreads };
    await rejects(node.start(), /portThreads must be a whole number from 0 to 16, not 1/);
  }
});
