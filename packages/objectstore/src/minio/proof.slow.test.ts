/** Imports a real MinIO's drives whose labels, ETags or shards were changed (spec: O-100f). */
import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import { copyFileSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { test } from 'node:test';
import { S3_VOLUME } from '../model/namespace.js';
import { type EmbeddedStore, startObjectStore } from '../node/embedded.js';
import { ROOT } from './test/content.test-support.js';
import { readFixture } from './test/fixture.test-support.js';
import { drivesFor, inventoryOf, leftOutIn, runImport } from './test/importing.test-support.js';
import { editVersions } from './test/older-formats.test-support.js';

const UUID = '123e4567e89b42d3a456426614174000';
const RANDOM_ETAGS = {
  blocks: UUID,
  grown: `${UUID}-1`,
  'one-part': `${UUID}-1`,
  parts: `${UUID}-2`,
};
const KEYS = Object.keys(RANDOM_ETAGS);
const IN_FILES = KEYS.map((key) => `plain/${key}`);

type Change = 'labels' | 'etags' | 'checksums';

function change(drives: readonly string[], changes: readonly Change[]): void {
  for (const [position, drive] of drives.entries()) {
    for (const [key, etag] of Object.entries(RANDOM_ETAGS)) {
      editVersions(join(drive, 'plain', key), ({ EcDist, MetaUsr }) => ({
        ...(changes.includes('labels') && { EcIndex: EcDist[(position + 1) % 4] }),
        ...(changes.includes('etags') && { MetaUsr: { ...MetaUsr, etag } }),
        ...(changes.includes('checksums') && { MetaSys: {} }),
      }));
    }
  }
}

/** The files of a key's first part. */
const shardsOf = (drives: readonly string[], key: string): string[] =>
  drives.map((drive) => {
    const data = readdirSync(join(drive, key)).find((name) => name !== 'xl.meta') ?? '';
    return join(drive, key, data, 'part.1');
  });

const FAULTS = {
  none: () => undefined,
  rotated(paths: string[]): void {
    const contents = paths.map((path) => readFileSync(path));
    for (const [at, path] of paths.entries()) writeFileSync(path, contents[(at + 1) % 4]!);
  },
  alike(paths: string[]): void {
    for (const path of paths.slice(1)) copyFileSync(paths[0]!, path);
  },
  'none to spare'(paths: string[]): void {
    for (const path of paths.slice(2)) writeFileSync(path, '');
  },
};

const CASES: readonly [Change[], keyof typeof FAULTS, isProved: boolean][] = [
  [['labels', 'checksums'], 'none', true],
  [['labels', 'etags'], 'none to spare', true],
  [['etags', 'checksums'], 'none', true],
  [['labels', 'etags', 'checksums'], 'none', false],
  [['etags'], 'rotated', false],
  [['etags', 'checksums'], 'rotated', false],
  [['etags', 'checksums'], 'alike', false],
  [['etags', 'checksums'], 'none to spare', false],
];

for (const [changes, fault, isProved] of CASES) {
  const result = isProved ? "gets MinIO's bytes" : 'is left out';
  test(`an object with other ${changes.join(', ')} ${result} (fault: ${fault})`, async (t) => {
    const drives = drivesFor(t, /plain/);
    change(drives, changes);
    for (const key of IN_FILES) FAULTS[fault](shardsOf(drives, key));
    await using store = await startObjectStore({ accessKey: ROOT });
    const { leftOut } = await runImport(store, drives.toReversed());
    assert.deepEqual(leftOut, isProved ? [] : IN_FILES);
    for (const key of KEYS) {
      const { md5 } = readFixture().objects[`get plain/${key} null`] as { md5: string };
      if (isProved)
        assert.equal(hash('md5', await buffer(await store.client.get('plain', key))), md5);
      else assert.equal(await store.client.head('plain', key), undefined);
    }
  });
}

/** Begins the import of `plain` as release 0.3.0 did, with wrong bytes for `parts`. */
async function beginUnproved(store: EmbeddedStore, drives: readonly string[]) {
  const { om, data } = store.client.admin.cluster;
  const { source, buckets } = (await inventoryOf(drives)).inventory;
  const { bucketId } = await om.call('beginImport', {
    source: source.id,
    fingerprint: `${buckets[0]?.fingerprint} plain`,
    bucket: 'plain',
    owner: 'admin',
    createdMs: 1,
    hasVersions: false,
    isAgain: false,
  });
  const ref = { volume: S3_VOLUME, bucket: 'plain', bucketId };
  const content = { kind: 'data', data: await data.write(Buffer.from('wrong'), {}) } as const;
  await om.call('importVersion', {
    ...ref,
    key: 'parts',
    versionId: 'null',
    modifiedMs: 1,
    content,
  });
  return () => om.call('finishImport', { ...ref, settings: {}, objects: 1 });
}

test('an import that release 0.3.0 has begun keeps nothing of its copy', async (t) => {
  const drives = drivesFor(t, /plain/);
  change(drives, ['labels']);
  await using store = await startObjectStore({ accessKey: ROOT });
  await beginUnproved(store, drives);
  for (const _ of ['first', 'later'])
    assert.deepEqual((await runImport(store, drives)).leftOut, []);
  assert.equal((await store.client.head('plain', 'parts'))?.size, 5 * 1024 * 1024 + 1001);
});

test('a repeated import asks to verify the work of 0.3.0, and changes nothing', async (t) => {
  const drives = drivesFor(t, /plain/);
  change(drives, ['labels']);
  await using store = await startObjectStore({ accessKey: ROOT });
  const finish = await beginUnproved(store, drives);
  await finish();
  assert.deepEqual((await runImport(store, drives)).leftOut, ['the bucket plain']);
  assert.equal((await store.client.head('plain', 'parts'))?.size, 5);
});

test('an invalid order of shards and an unreadable list of pools are named', async (t) => {
  const drives = drivesFor(t, /plain/);
  for (const drive of drives) {
    editVersions(join(drive, 'plain/grown'), () => ({ EcDist: [1, 2, 2, 4] }));
    writeFileSync(join(drive, '.minio.sys/pool.bin/xl.meta'), 'corrupt');
  }
  assert.deepEqual(leftOutIn((await inventoryOf(drives)).remarks), [
    "MinIO's list of pools",
    'plain/grown',
  ]);
});

test('a bucket that gets object lock for the sake of one object is named', async (t) => {
  const drives = drivesFor(t, /plain/);
  for (const drive of drives) {
    editVersions(join(drive, 'plain/grown'), ({ MetaUsr }) => ({
      MetaUsr: { ...MetaUsr, 'x-amz-object-lock-legal-hold': 'ON' },
    }));
  }
  const { remarks } = await inventoryOf(drives);
  const named = remarks.filter(({ text }) => text.startsWith('it gets object lock'));
  assert.deepEqual(
    named.map(({ subject }) => subject),
    ['the bucket plain'],
  );
});
