/**
 * Each file in `testdata` is a copy that a release has written, with the replies of its store.
 * Never change one. `KONTIKI_WRITE_FIXTURE=level-N npm test -- --slow frozen-copies` adds one.
 */
import assert from 'node:assert/strict';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { brotliCompressSync, brotliDecompressSync } from 'node:zlib';
import { decode, encode } from '@msgpack/msgpack';
import { dirname, join } from 'kontiki/internal';
import { RELEASE_LEVEL } from '../../db/levels.js';
import { bytesOf, clientOf } from '../../minio/test/content.test-support.js';
import type { EmbeddedStore } from '../../node/embedded.js';
import { untilHealthy } from '../../node/test/cluster.test-support.js';
import { objectsIn, sites, verify } from './stores.test-support.js';

const FOLDER = new URL('../../../src/site/test/testdata/', import.meta.url);

interface Fixture {
  readonly files: Readonly<Record<string, Uint8Array>>;
  /** The time of a point in the first history, and what the store had then. */
  readonly earlier: { readonly atMs: number; readonly content: unknown };
  readonly content: unknown;
}

/** Only what every later release must still answer, so that new fields do not change it. */
async function contentOf({ endpoint, client }: EmbeddedStore): Promise<unknown> {
  const s3 = clientOf(endpoint, 'reader');
  const lines: unknown[] = [];
  for (const Bucket of ['plain', 'locked', 'tree']) {
    const { Versions = [], DeleteMarkers = [] } = await s3.listObjectVersions({ Bucket });
    lines.push(DeleteMarkers.map(({ Key, VersionId }) => [Key, VersionId]));
    for (const { Key = '', VersionId, ETag, LastModified } of Versions) {
      const reply = await s3.getObject({ Bucket, Key, VersionId });
      const { Metadata, ServerSideEncryption, ObjectLockMode, TagCount } = reply;
      const text = await reply.Body!.transformToString('base64');
      lines.push([
        Key,
        VersionId,
        ETag,
        LastModified,
        Metadata,
        ServerSideEncryption,
        ObjectLockMode,
        TagCount,
        text,
      ]);
    }
  }
  s3.destroy();
  lines.push(`${await client.getBytes('tree', '.snapshot/before/a/one')}`);
  return JSON.parse(JSON.stringify(lines));
}

async function fill({ endpoint, client }: EmbeddedStore): Promise<void> {
  const s3 = clientOf(endpoint);
  await client.admin.createAccessKey({ id: 'reader', secret: 'reader-secret', user: 'admin' });
  await s3.createBucket({ Bucket: 'plain' });
  await s3.createBucket({ Bucket: 'locked', ObjectLockEnabledForBucket: true });
  const lock = {
    ObjectLockMode: 'COMPLIANCE',
    ObjectLockRetainUntilDate: new Date('2200-01-01'),
  } as const;
  await s3.putObject({ Bucket: 'locked', Key: 'kept', Body: 'first', ...lock, Tagging: 'a=b' });
  await s3.putObject({
    Bucket: 'locked',
    Key: 'kept',
    Body: 'second',
    Metadata: { colour: 'red' },
  });
  await s3.deleteObject({ Bucket: 'locked', Key: 'kept' });
  s3.destroy();
  await client.put('plain', 'blöcke', bytesOf(66_000, 'blocks'));
  await client.put('plain', 'empty', '');
  const upload = await client.createMultipartUpload('plain', 'sealed-parts', { encrypt: true });
  for (const number of [1, 2]) await upload.putPart(number, Buffer.from(`part ${number}`));
  await upload.complete();
  await client.createBucket('tree', { layout: 'directories' });
  await client.put('tree', 'a/one', 'saved');
  await client.snapshots.create('tree', { name: 'before' });
  await client.put('tree', 'a/one', 'changed');
}

async function writeFixture(name: string): Promise<void> {
  await using world = sites();
  const settings = { minPartBytes: 0, inlineDelayMs: 60_000 };
  const store = await world.start('source', { transfer: { blockBytes: 65_536 }, om: { settings } });
  const { site } = store.client.admin;
  await site.set(world.access);
  await site.sync();
  await fill(store);
  await site.sync({ handsOver: true });
  const earlier = { atMs: Date.now(), content: await contentOf(store) };
  await site.promote();
  await site.sync();
  await store.client.delete('plain', 'empty');
  await store.client.rename('tree', 'a', 'b');
  await site.sync();
  const files = Object.fromEntries(
    world.files().map((one) => [one, readFileSync(join(world.access.url, one))]),
  );
  const fixture: Fixture = { files, earlier, content: await contentOf(store) };
  writeFileSync(new URL(`${name}.msgpack.br`, FOLDER), brotliCompressSync(encode(fixture)), {
    flag: 'wx',
  });
}

const { KONTIKI_WRITE_FIXTURE: added } = process.env;
if (added !== undefined) await writeFixture(added);
const names = readdirSync(FOLDER);

test('there is a frozen copy of the present level', () => {
  assert.ok(names.includes(`level-${RELEASE_LEVEL}.msgpack.br`), `${names}`);
});

for (const name of names) {
  test(`the copy ${name} is verified, restored and continued`, async () => {
    const { files, earlier, content } = decode(
      brotliDecompressSync(readFileSync(new URL(name, FOLDER))),
    ) as Fixture;
    await using world = sites();
    for (const [path, bytes] of Object.entries(files)) {
      mkdirSync(dirname(join(world.access.url, path)), { recursive: true });
      writeFileSync(join(world.access.url, path), bytes);
    }
    assert.deepEqual((await verify(world.access)).damaged, []);
    assert.equal(`${(await objectsIn(world.access, 'plain'))['sealed-parts']}`, 'part 1part 2');
    const store = await world.start('restored');
    const { site } = store.client.admin;
    await site.follow({ ...world.access, atMs: earlier.atMs });
    assert.deepEqual(await contentOf(store), earlier.content);
    await site.follow({ ...world.access, discards: true });
    await site.promote();
    await site.sync();
    assert.deepEqual(await contentOf(store), content);
    await untilHealthy(store.client, 1);
  });
}
