import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SnapshotNotSupportedError } from './errors.js';
import { inBlocks, readableAtOnce } from './snapshot-content.js';

const MEGABYTE = 1 << 20;

test('chunks of any size are written in blocks of a megabyte', async () => {
  const sizes = [1, 0, 300, MEGABYTE, 3 * MEGABYTE + 5, 70_000, 2];
  const chunks = sizes.map((size, i) => new Uint8Array(size).fill(i + 1));
  const blocks: Uint8Array[] = [];
  for await (const block of inBlocks(chunks)) blocks.push(block.slice());
  assert.ok(Buffer.concat(blocks).equals(Buffer.concat(chunks)));
  assert.deepEqual(
    blocks.map((block) => block.length),
    [MEGABYTE, MEGABYTE, MEGABYTE, MEGABYTE, 70_308],
  );
});

test('the caller may reuse a chunk after yielding it', async () => {
  const chunk = new Uint8Array(1);
  function* content() {
    for (chunk[0] = 1; chunk[0] < 4; chunk[0]++) yield chunk;
  }
  for await (const block of inBlocks(content())) assert.deepEqual([...block], [1, 2, 3]);
});

test('content that does not fit in a single buffer is rejected', async () => {
  const chunks = [new Uint8Array(60), new Uint8Array(40), new Uint8Array(1)];
  const read: number[] = [];
  await assert.rejects(async () => {
    for await (const chunk of readableAtOnce(chunks, 100)) read.push(chunk.length);
  }, SnapshotNotSupportedError);
  assert.deepEqual(read, [60, 40]);
});
