import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { nodeRuntime } from 'kontiki';
import { loanOf, MessagePool } from 'kontiki/internal';
import { SEGMENT_BYTES, storedSizeOf } from '../../model/segments.js';
import { overwriteReturnedBuffers } from '../../rpc/loans.test-support.js';
import { BlockBuffer } from './block-buffer.js';
import type { DataAccess } from './data-access.js';
import { encrypt, readContent } from './encryption.js';
import { type Lender, SLAB_BYTES } from './slabs.js';

const { random, timers } = nodeRuntime();
const ENCRYPTION = { dataKey: randomBytes(32), partNumber: 0 };

async function decrypted(
  stored: Buffer,
  size: number,
  buffers?: Lender,
  start = 0,
): Promise<Buffer> {
  const data: Pick<DataAccess, 'read'> = {
    async *read(_, range) {
      const wanted = stored.subarray(range?.start, range?.end);
      for (let at = 0; at < wanted.length; at += SLAB_BYTES)
        yield wanted.subarray(at, at + SLAB_BYTES);
    },
  };
  const range = { start, end: size, buffers };
  const chunks: Uint8Array[] = [];
  for await (const chunk of readContent(data, { blocks: [], size }, ENCRYPTION.dataKey, range)) {
    chunks.push(Buffer.from(chunk));
    loanOf(chunk)?.release();
  }
  return Buffer.concat(chunks);
}

test('chunks of any size decrypt to their bytes, with and without lent buffers', async (t) => {
  overwriteReturnedBuffers(t);
  const sizes = [1, SLAB_BYTES, 0, SEGMENT_BYTES - 1, 3 * SLAB_BYTES + 5, SLAB_BYTES];
  const chunks = sizes.map((size) => randomBytes(size));
  const plain = Buffer.concat(chunks);
  for (const pool of [undefined, new MessagePool(timers)]) {
    const block = new BlockBuffer();
    const output = pool && { buffers: pool };
    for await (const chunk of encrypt(chunks, ENCRYPTION, random, output)) block.add(chunk);
    assert.equal(block.length, storedSizeOf(plain.length));
    for (const start of [0, SEGMENT_BYTES + 7]) {
      const found = await decrypted(Buffer.concat(block.chunks), plain.length, pool, start);
      assert.ok(found.equals(plain.subarray(start)));
    }
  }
});

test('slabs are full, and those that nobody has retained are used again', async () => {
  const output = { buffers: new MessagePool(timers) };
  const buffers = new Set<ArrayBufferLike>();
  const lengths: number[] = [];
  for await (const chunk of encrypt(randomBytes(4 * SLAB_BYTES), ENCRYPTION, random, output)) {
    buffers.add(chunk.buffer);
    lengths.push(chunk.length);
  }
  const rest = storedSizeOf(4 * SLAB_BYTES) - 4 * SLAB_BYTES;
  assert.deepEqual(lengths, [SLAB_BYTES, SLAB_BYTES, SLAB_BYTES, SLAB_BYTES, rest]);
  assert.equal(buffers.size, 2);
});

test('nothing is held back where the source may pause', async () => {
  let yieldedBytes = 0;
  const seen: number[] = [];
  function* source(): Generator<Uint8Array> {
    for (const size of [SLAB_BYTES, SLAB_BYTES]) {
      yield randomBytes(size);
      seen.push(yieldedBytes);
    }
  }
  const output = { buffers: new MessagePool(timers), pausesEvery: 2 * SLAB_BYTES };
  for await (const chunk of encrypt(source(), ENCRYPTION, random, output)) {
    yieldedBytes += chunk.length;
  }
  assert.deepEqual(seen, [SLAB_BYTES, storedSizeOf(2 * SLAB_BYTES)]);
});
