import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { PassThrough, Readable } from 'node:stream';
import { after, before, test } from 'node:test';
import { eventually } from 'kontiki/testing';
import { type EmbeddedStore, startObjectStore } from '../node/embedded.js';
import { reservePorts } from '../node/ports.js';
import { QUICK, untilHealthy, WAIT_MS } from '../node/test/cluster.test-support.js';
import { overwriteReturnedBuffers } from '../rpc/loans.test-support.js';
import { ObjectStore } from './object-store.js';

const BLOCK = 512 * 1024;
let embedded: EmbeddedStore;
let store: ObjectStore;

before(async () => {
  const om = { settings: { ...QUICK.om.settings, minPartBytes: 1 } };
  embedded = await startObjectStore({ ...QUICK, om, buckets: ['main'] });
  store = await ObjectStore.connect(embedded.node.address, { transfer: { blockBytes: BLOCK } });
});
after(async () => {
  await store.close();
  await embedded.close();
});

async function keysOf(bucket: string, options = {}) {
  const keys: string[] = [];
  for await (const { key } of store.list(bucket, options)) keys.push(key);
  return keys;
}

const noOpenKeys = () =>
  eventually('no open key', async () => (await store.admin.status()).om?.openKeys === 0, WAIT_MS);

test('keys of every size class read back, whole and in ranges', async () => {
  for (const size of [0, 1, 256 * 1024, 256 * 1024 + 1, BLOCK, 3 * BLOCK + 17]) {
    const bytes = randomBytes(size);
    assert.equal((await store.put('main', `size/${size}`, bytes)).size, size);
    assert.ok(bytes.equals(await store.getBytes('main', `size/${size}`)), `${size} bytes`);
    const [start, end] = [Math.floor(size / 3), Math.floor(size * 0.9)];
    const range = await store.getBytes('main', `size/${size}`, { start, end });
    assert.ok(bytes.subarray(start, end + 1).equals(range), `a range of ${size} bytes`);
  }
});

test('read reuses a chunk after it was consumed, and get never does', async (t) => {
  const returned = overwriteReturnedBuffers(t);
  const bytes = randomBytes(6 * BLOCK + 5);
  await store.put('main', 'lent', bytes);
  const kept = await (await store.get('main', 'lent')).toArray();
  const copies: Buffer[] = [];
  const before = returned.count;
  const consume = async (chunk: Uint8Array) => {
    await store.head('main', 'lent');
    copies.push(Buffer.from(chunk));
  };
  assert.equal((await store.read('main', 'lent', consume, { start: 3 })).size, bytes.length);
  assert.ok(returned.count >= before + 6);
  assert.ok(bytes.subarray(3).equals(Buffer.concat(copies)));
  assert.ok(bytes.equals(Buffer.concat(kept)));
  const refusal = new Error('no room');
  const refuse = () => Promise.reject(refusal);
  await assert.rejects(store.read('main', 'lent', refuse), refusal);
  await assert.rejects(store.read('main', 'lent', {} as never), { reason: 'InvalidArgument' });
});

test('a stream of tiny chunks is stored, and progress reaches its size', async () => {
  const bytes = randomBytes(BLOCK + 1000);
  const chunks = Array.from({ length: Math.ceil(bytes.length / 37) }, (_, index) =>
    bytes.subarray(index * 37, index * 37 + 37),
  );
  const seen: number[] = [];
  await store.put('main', 'tiny', Readable.from(chunks), {
    onProgress: ({ bytes }) => seen.push(bytes),
  });
  assert.deepEqual([seen.length, seen.at(-1)], [2, bytes.length]);
  assert.ok(bytes.equals(await store.getBytes('main', 'tiny')));
});

test('an upload reads no further ahead than its window', async () => {
  let durable = 0;
  let ahead = 0;
  function* body() {
    for (let index = 0; index < 12; index++) {
      ahead = Math.max(ahead, index * BLOCK - durable);
      yield Buffer.alloc(BLOCK);
    }
  }
  await store.put('main', 'window', body(), {
    onProgress: ({ bytes }) => {
      durable = bytes;
    },
  });
  assert.equal(ahead, 2 * BLOCK);
});

test('a failing source, a wrong size and an abort leave the old key and no open one', async () => {
  await store.put('main', 'kept', 'old');
  async function* failing() {
    yield randomBytes(2 * BLOCK);
    throw new RangeError('the source broke');
  }
  await assert.rejects(store.put('main', 'kept', failing()), RangeError);
  const short = store.put('main', 'kept', [randomBytes(BLOCK)], { size: BLOCK + 1 });
  await assert.rejects(short, { reason: 'InvalidArgument' });
  const controller = new AbortController();
  const stalled = new PassThrough();
  stalled.write(randomBytes(BLOCK));
  const options = { signal: controller.signal, onProgress: () => controller.abort() };
  await assert.rejects(store.put('main', 'kept', stalled, options), { name: 'AbortError' });
  assert.equal(String(await store.getBytes('main', 'kept')), 'old');
  await noOpenKeys();
});

test('a download ends on abort', async () => {
  await store.put('main', 'aborted', randomBytes(4 * BLOCK));
  const controller = new AbortController();
  const download = await store.get('main', 'aborted', { signal: controller.signal });
  await assert.rejects(download.map(() => controller.abort()).toArray(), { name: 'AbortError' });
});

test('of racing conditional writes, one wins', async () => {
  const puts = ['a', 'b', 'c', 'd'].map((text) =>
    store.put('main', 'race', text, { ifNoneMatch: '*' }).then(
      () => text,
      (error) => error.reason,
    ),
  );
  const results = await Promise.all(puts);
  const winner = String(await store.getBytes('main', 'race'));
  assert.deepEqual(
    results.filter((result) => result !== 'PreconditionFailed'),
    [winner],
  );
});

test('a listing pages through keys and prefixes in byte order', async () => {
  await store.createBucket('listing');
  const many = Array.from({ length: 1001 }, (_, index) => `k${String(index).padStart(4, '0')}`);
  await Promise.all(
    [...many, 'a/1', 'a/2', '😀', '～'].map((key) => store.put('listing', key, '')),
  );
  assert.deepEqual(await keysOf('listing', { delimiter: '/' }), ['a/', ...many, '～', '😀']);
});

test('directories are renamed and deleted whole', async () => {
  await store.createVolume('vol');
  await store.createBucket('/vol/tree', { layout: 'directories' });
  await store.put('/vol/tree', 'a/b/c', 'leaf', { metadata: { colour: 'red' } });
  await store.rename('/vol/tree', 'a', 'z');
  assert.deepEqual((await store.head('/vol/tree', 'z/b/c'))?.metadata, [['colour', 'red']]);
  await assert.rejects(store.delete('/vol/tree', 'z'), { reason: 'DirectoryNotEmpty' });
  assert.equal(await store.delete('/vol/tree', 'z', { recursive: true }), true);
  assert.deepEqual(await keysOf('/vol/tree'), []);
});

test('a multipart upload joins its parts by number', async () => {
  const upload = await store.createMultipartUpload('main', 'parts');
  await Promise.all([upload.putPart(2, 'world'), upload.putPart(1, 'hello ')]);
  assert.equal(await store.head('main', 'parts'), undefined);
  await upload.complete();
  assert.equal(String(await store.getBytes('main', 'parts')), 'hello world');
});

test('mistakes are refused by name', async () => {
  const wrong = (options: object) => store.put('main', 'k', '', options);
  await assert.rejects(wrong({ contenType: 'a' }), /put: unknown option "contenType"; there are/);
  await assert.rejects(wrong({ size: '1' }), /put: option "size" must be number/);
  await assert.rejects(store.put('main', 'k', 7 as never), /the body must be/);
  await assert.rejects(store.put('main', 'k', ['text'] as never), /yielded a string/);
  await assert.rejects(store.put('missing', 'k', 'x'), { code: 'KONTIKI_STORE_NO_SUCH_BUCKET' });
  await assert.rejects(store.get('main', 'missing'), { reason: 'NoSuchKey' });
  const range = await reservePorts();
  const address = `127.0.0.1:${range.port}`;
  await assert.rejects(ObjectStore.connect(address), new RegExp(`cannot reach ${address}`));
  await range.release();
  const refusal = { reason: 'InvalidArgument', message: /its options second/ };
  for (const wrong of [{ addresses: [address] }, range.port, null]) {
    await assert.rejects(ObjectStore.connect(wrong as never), refusal);
  }
});

test('deleted data is reclaimed, and fsck finds no leak', async () => {
  for (const key of await keysOf('main')) await store.delete('main', key);
  await eventually(
    'the datanode holds no block',
    async () => {
      const { blocks, pendingBlocks } = await untilHealthy(store, 1);
      return blocks + pendingBlocks === 0;
    },
    WAIT_MS,
  );
});

test('an option that would have no effect is refused', async () => {
  await store.put('main', 'guarded', 'old');
  const map = new Map([['a', 'b']]) as never;
  for (const options of [{ ifNoneMatch: '' }, { ifNoneMatch: '"a", "b"' }, { metadata: map }]) {
    await assert.rejects(store.put('main', 'guarded', 'new', options), {
      reason: 'InvalidArgument',
    });
  }
  await assert.rejects(store.delete('main', 'guarded', { versionId: '' }), /must not be empty/);
  await assert.rejects(store.createBucket('main', { ifMissing: true, layout: 'directories' }), {
    reason: 'BucketExists',
  });
  assert.equal(String(await store.getBytes('main', 'guarded')), 'old');
});
