import assert from 'node:assert/strict';
import { renameSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { NULL_LOGGER, nodeRuntime } from 'kontiki';
import { loanOf } from 'kontiki/internal';
import { Datanodes, KIB, MIB, until } from '../../datanode/datanodes.test-support.js';
import type { BlockRef } from '../../model/blocks.js';
import type { BlockPlace, LocalBlocks } from '../../rpc/datanode/local-blocks.js';
import { machineFileSystem, type StoreFileSystem } from '../../rpc/file-system.js';
import { PlacedReads } from './placed-reads.js';

const CONTAINER = 1;

interface Changes {
  readonly place?: (place: BlockPlace) => BlockPlace;
  readonly fileSystem?: StoreFileSystem;
}

/** A reader to which places come as JSON, and which counts the bytes of the datanode's reads. */
function readerOf(cluster: Datanodes, changes: Changes = {}) {
  const { place = (same: BlockPlace) => same, fileSystem = machineFileSystem() } = changes;
  const { reads } = cluster.node(0).role!;
  const blocks: LocalBlocks = {
    async place(range) {
      const found: BlockPlace = JSON.parse(JSON.stringify(await reads.place(range)));
      // A busy machine must not pass for a slow disk.
      return place({ ...found, diskTimeoutMs: 3_600_000 });
    },
    read(range) {
      reader.fallbackBytes += range.end - range.start;
      return reads.read(range);
    },
    noteRead: (bytes) => reads.noteRead(bytes),
  };
  const basics = { runtime: nodeRuntime(), logger: NULL_LOGGER };
  const placed = new PlacedReads({ ...basics, blocks: () => blocks, fileSystem });
  const reader = {
    fallbackBytes: 0,
    placed,
    async read(block: BlockRef, start = 0, end = block.length): Promise<Buffer> {
      const parts: Buffer[] = [];
      for await (const part of placed.read({ block, start, end }, undefined)!) {
        parts.push(Buffer.from(part));
        loanOf(part)?.release();
      }
      return Buffer.concat(parts);
    },
    [Symbol.asyncDispose]: () => placed.close(),
  };
  return reader;
}

test('ranges are read at their place, and counted, without a read of the datanode', async () => {
  await using cluster = await Datanodes.start(1);
  const pipeline = await cluster.pipeline();
  await using reader = readerOf(cluster);
  await cluster.write(pipeline, CONTAINER, 100);
  let total = 0;
  for (const size of [4 * KIB, 17 * MIB + 5]) {
    const block = await cluster.write(pipeline, CONTAINER, size);
    const ranges = [
      [0, size],
      [1, size - 1],
      [size >> 1, (size >> 1) + 1],
    ] as const;
    for (const [start, end] of ranges) {
      const expected = cluster.bytesOf(block).subarray(start, end);
      assert.ok((await reader.read(block, start, end)).equals(expected), `${start} to ${end}`);
      total += end - start;
    }
  }
  assert.deepEqual([reader.fallbackBytes, cluster.node(0).metric('read')], [0, total]);
});

test('a slice keeps its bytes until its consumer releases it', async () => {
  await using cluster = await Datanodes.start(1);
  const block = await cluster.write(await cluster.pipeline(), CONTAINER, 4 * MIB);
  await using reader = readerOf(cluster);
  const held: Uint8Array[] = [];
  for await (const part of reader.placed.read({ block, start: 0, end: 4 * MIB }, undefined)!) {
    if (held.push(part) === 2) break;
  }
  await reader.read(block, 2 * MIB);
  assert.ok(Buffer.concat(held).equals(cluster.bytesOf(block).subarray(0, 2 * MIB)));
});

test('a stale place gives the right bytes and marks nothing (O-19a)', async () => {
  await using cluster = await Datanodes.start(1);
  const [node, pipeline] = [cluster.node(0), await cluster.pipeline()];
  const block = await cluster.write(pipeline, CONTAINER, MIB + 7);
  await cluster.write(pipeline, CONTAINER, MIB + 7);
  for (const name of ['2.block', 'none.block']) {
    const path = `${node.containerDirectory(CONTAINER)}/${name}`;
    await using reader = readerOf(cluster, { place: (place) => ({ ...place, path }) });
    assert.ok((await reader.read(block, 3)).equals(cluster.bytesOf(block).subarray(3)));
    assert.equal(reader.fallbackBytes, MIB + 4);
  }
  assert.equal(node.metric('corruptions'), 0);
});

test('a reader gets no shared memory from a datanode whose ports have threads', async () => {
  await using cluster = await Datanodes.start(1, { settings: { portThreads: 1 } });
  const block = await cluster.write(await cluster.pipeline(), CONTAINER, 3 * MIB);
  const path = `${cluster.node(0).containerDirectory(CONTAINER)}/none.block`;
  await using reader = readerOf(cluster, { place: (place) => ({ ...place, path }) });
  const parts: Uint8Array[] = [];
  for await (const part of reader.placed.read({ block, start: 0, end: 3 * MIB }, undefined)!) {
    // This refuses shared memory, and so does `fetch`.
    await crypto.subtle.digest('SHA-256', part as Uint8Array<ArrayBuffer>);
    parts.push(part);
  }
  assert.ok(Buffer.concat(parts).equals(cluster.bytesOf(block)));
  assert.equal(reader.fallbackBytes, 3 * MIB);
});

test('the datanode reports a corrupt block, and its repaired file is read again', async () => {
  await using cluster = await Datanodes.start(1);
  const [node, pipeline] = [cluster.node(0), await cluster.pipeline()];
  const block = await cluster.write(pipeline, CONTAINER, 2 * MIB);
  await using reader = readerOf(cluster);
  node.flipBit(CONTAINER, '1.block', MIB + 1);
  await assert.rejects(reader.read(block), { reason: 'Corrupt' });
  await until('it is reported', () => node.replicas.get(CONTAINER)?.isCorrupt);
  const path = `${node.containerDirectory(CONTAINER)}/1.block`;
  writeFileSync(`${path}.new`, cluster.bytesOf(block));
  renameSync(`${path}.new`, path);
  assert.ok((await reader.read(block)).equals(cluster.bytesOf(block)));
  assert.equal(reader.fallbackBytes, MIB);
});

test('another digest and a range beyond the block get no place (O-19)', async () => {
  await using cluster = await Datanodes.start(1);
  const block = await cluster.write(await cluster.pipeline(), CONTAINER, KIB);
  await using reader = readerOf(cluster);
  await assert.rejects(reader.read({ ...block, digest: block.digest! + 1 }), { reason: 'Corrupt' });
  await assert.rejects(reader.read({ ...block, length: KIB + 1 }), { reason: 'NoSuchBlock' });
});

test('a read that hangs is left to the datanode, and its disk gets no further one', async () => {
  await using cluster = await Datanodes.start(1);
  const block = await cluster.write(await cluster.pipeline(), CONTAINER, KIB);
  const ends: ((error: Error) => void)[] = [];
  const open = () => new Promise<never>((_, reject) => ends.push(reject));
  await using reader = readerOf(cluster, {
    fileSystem: Object.assign(machineFileSystem(), { open }),
    place: (place) => ({ ...place, diskTimeoutMs: 120 }),
  });
  assert.ok((await reader.read(block)).equals(cluster.bytesOf(block)));
  assert.ok((await reader.read(block)).equals(cluster.bytesOf(block)));
  assert.deepEqual([ends.length, reader.fallbackBytes], [1, 2 * KIB]);
  ends[0]!(new Error('the disk answers again'));
});
