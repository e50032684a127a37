import assert from 'node:assert/strict';
import { hash, randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { NULL_LOGGER, nodeRuntime } from 'kontiki';
import { MessagePool } from 'kontiki/internal';
import { BlockBuffer } from '../../client/data/block-buffer.js';
import { SLAB_BYTES } from '../../client/data/slabs.js';
import { overwriteReturnedBuffers } from '../../rpc/loans.test-support.js';
import { HashQueue } from './hash-queue.js';
import { BodyHashes } from './hashing.js';
import { Md5Lanes } from './md5-lanes.js';

const { timers, clock } = nodeRuntime();
const BODY = randomBytes(2 * SLAB_BYTES + 77);

const newServices = () => ({
  md5: new Md5Lanes(timers, NULL_LOGGER),
  slabs: MessagePool.pageAligned(timers),
  hashQueue: new HashQueue({ timers, clock }),
});

function sourceOf(body: Buffer, chunkBytes: number) {
  let at = 0;
  return {
    async read(): Promise<Buffer | undefined> {
      if (at >= body.length) return undefined;
      at += chunkBytes;
      return body.subarray(at - chunkBytes, at);
    },
  };
}

test('bodies that pass side by side keep their bytes and their digests', async (t) => {
  const returned = overwriteReturnedBuffers(t);
  const services = newServices();
  async function upload(chunkBytes: number, n: number): Promise<void> {
    const body = BODY.subarray(n * 77);
    using hashes = new BodyHashes(services, ['MD5', 'SHA1']);
    const block = new BlockBuffer();
    for await (const slab of hashes.pass(sourceOf(body, chunkBytes))) block.add(slab);
    assert.ok(Buffer.concat(block.chunks).equals(body));
    block.release();
    const expected = { MD5: hash('md5', body, 'buffer'), SHA1: hash('sha1', body, 'buffer') };
    assert.deepEqual(await hashes.digests(), expected);
  }
  await Promise.all([65_537, SLAB_BYTES, 3 * SLAB_BYTES].map(upload));
  assert.equal(returned.count, 7);
});

test('a body that is refused yields no last slab, and keeps no buffer', async (t) => {
  const returned = overwriteReturnedBuffers(t);
  const services = newServices();
  services.md5.start();
  const lengths: number[] = [];
  const refusal = new Error('another digest');
  await assert.rejects(async () => {
    using hashes = new BodyHashes(services, ['MD5']);
    const slabs = hashes.pass(sourceOf(BODY, 65_536), {
      verified: ['MD5'],
      verify({ MD5 }) {
        assert.equal(MD5?.toString('hex'), hash('md5', BODY));
        throw refusal;
      },
    });
    for await (const slab of slabs) lengths.push(slab.length);
  }, refusal);
  assert.deepEqual([lengths, returned.count], [[SLAB_BYTES, SLAB_BYTES], 3]);
});
