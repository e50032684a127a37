import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { nodeRuntime } from 'kontiki';
import { MessagePool } from 'kontiki/internal';
import { SEGMENT_BYTES, storedSizeOf } from '../../model/segments.js';
import { BlockBuffer } from './block-buffer.js';
import type { DataAccess } from './data-access.js';
import { encrypt, readContent } from './encryption.js';

const { random, timers } = nodeRuntime();
const ENCRYPTION = { dataKey: randomBytes(32), partNumber: 0 };
const SLAB_BYTES = 8 * SEGMENT_BYTES;

async function decrypted(stored: Buffer, size: number): Promise<Buffer> {
  const data: Pick<DataAccess, 'read'> = {
    async *read(_, range) {
      yield stored.subarray(range?.start, range?.end);
    },
  };
  const range = { start: 0, end: size };
  const chunks: Uint8Array[] = [];
  for await (const chunk of readContent(data, { blocks: [], size }, ENCRYPTION.dataKey, range)) {
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}

test('chunks of any size decrypt to their bytes, with and without lent buffers', async () => {
  const sizes = [1, SLAB_BYTES, 0, SEGMENT_BYTES - 1, 3 * SLAB_BYTES + 5, SLAB_BYTES];
  const chunks = sizes.map((size) => randomBytes(size));
  const plain = Buffer.concat(chunks);
  for (const pool of [undefined, new MessagePool(timers)]) {
    const block = new BlockBuffer();
    for await (const chunk of encrypt(chunks, ENCRYPTION, random, pool)) block.add(chunk);
    assert.equal(block.length, storedSizeOf(plain.length));
    assert.ok((await decrypted(Buffer.concat(block.chunks), plain.length)).equals(plain));
  }
});

test('a lent buffer that nobody has retained serves the next chunk', async () => {
  const plain = randomBytes(4 * SLAB_BYTES);
  const buffers: ArrayBufferLike[] = [];
  for await (const chunk of encrypt(plain, ENCRYPTION, random, new MessagePool(timers))) {
    buffers.push(chunk.buffer);
  }
  assert.equal(buffers.length, 4);
  assert.equal(new Set(buffers).size, 1);
});

test('whole segments are yielded before the source is asked for more', async () => {
  let yieldedBytes = 0;
  const seen: number[] = [];
  function* source(): Generator<Uint8Array> {
    for (const size of [SLAB_BYTES, SEGMENT_BYTES]) {
      yield randomBytes(size);
      seen.push(yieldedBytes);
    }
  }
  for await (const chunk of encrypt(source(), ENCRYPTION, random, new MessagePool(timers))) {
    yieldedBytes += chunk.length;
  }
  assert.deepEqual(seen, [SLAB_BYTES, SLAB_BYTES + SEGMENT_BYTES].map(storedSizeOf));
});
