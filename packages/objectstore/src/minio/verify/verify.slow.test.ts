/** Compares and repairs imports of a real MinIO's drives (spec: O-100i, O-100j). */

import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { type TestContext, test } from 'node:test';
import { S3_VOLUME } from '../../model/namespace.js';
import { type EmbeddedStore, startObjectStore } from '../../node/embedded.js';
import type { LostVersions } from '../../rpc/om/imports.js';
import { ErasureSource } from '../drives/erasure-source.js';
import { unknownVersion } from '../drives/source.js';
import { millisecondsOf } from '../drives/values.js';
import { discardUnfinished } from '../importer.js';
import { describeVersion } from '../object-fields.js';
import { acceptImports } from '../records.js';
import { changesSince, digestOf } from '../state-digest.js';
import { clientOf, objectRepliesOf, ROOT } from '../test/content.test-support.js';
import { assertSameReplies } from '../test/differences.test-support.js';
import { readFixture } from '../test/fixture.test-support.js';
import {
  drivesFor,
  importWarnings,
  inventoryOf,
  runImport,
  runVerify,
} from '../test/importing.test-support.js';
import { editVersions } from '../test/older-formats.test-support.js';

const webhooks = [{ name: 'hook', url: 'http://127.0.0.1:9/events' }];
const newStore = () => startObjectStore({ accessKey: ROOT, declarations: { webhooks } });
const REPAIR = { isRepair: true, restore: ['plain/', 'history/', 'locked/'] };

/** Imports while the bytes of some versions are unreadable. `age` is 0 for a key's newest. */
async function importWithout(
  t: TestContext,
  store: EmbeddedStore,
  drives: string[],
  isLost: (key: string, age: number) => boolean,
) {
  const { keys } = ErasureSource.prototype;
  const { read } = unknownVersion('a drive has failed');
  async function* failing(this: ErasureSource, ...args: Parameters<typeof keys>) {
    for await (const entry of keys.apply(this, args)) {
      if (entry === undefined) continue;
      const versions = entry.versions.map((one, at, all) =>
        isLost(entry.key, all.length - 1 - at) ? { ...one, read } : one,
      );
      yield { ...entry, versions };
    }
  }
  const { mock } = t.mock.method(ErasureSource.prototype, 'keys', failing);
  return await runImport(store, drives).finally(() => mock.restore());
}

test('status warns until a comparison succeeds, and again after one that fails', async (t) => {
  const drives = drivesFor(t, /plain/);
  await using store = await newStore();
  await runImport(store, drives);
  assert.deepEqual(await importWarnings(store), ['ImportUnverified']);
  await store.client.delete('plain', 'grown');
  await store.client.put('plain', 'shrunk', 'mine');
  const { equal, superseded, leftOut } = await runVerify(store, drives, REPAIR);
  assert.deepEqual([equal, superseded, leftOut, await importWarnings(store)], [15, 2, [], []]);
  assert.equal(await store.client.head('plain', 'grown'), undefined);
  for (const drive of drives) rmSync(join(drive, 'plain/empty'), { recursive: true });
  assert.deepEqual((await runVerify(store, drives)).leftOut, ['the bucket plain']);
  assert.deepEqual(await importWarnings(store), ['ImportIncomplete']);
  assert.deepEqual(await acceptImports(store.client.admin.cluster.om), ['plain']);
  assert.deepEqual(await importWarnings(store), []);
});

test('status remembers users that were left out, until an import brings them', async (t) => {
  const drives = drivesFor(t, /none/);
  await using store = await newStore();
  await runImport(store, drives, { masterKeys: [] });
  assert.deepEqual(await importWarnings(store), ['ImportIncomplete']);
  await runImport(store, drives);
  assert.deepEqual(await importWarnings(store), []);
});

for (const [which, isLost] of Object.entries({
  all: () => true,
  'the newest and every second': (_: string, age: number) => age % 2 === 0,
  'older ones': (_: string, age: number) => age > 0,
})) {
  test(`a repair puts versions back where MinIO has them: ${which}`, async (t) => {
    const drives = drivesFor(t);
    await using store = await newStore();
    const { leftOut } = await importWithout(t, store, drives, isLost);
    assert.ok(leftOut.length > 5);
    assert.deepEqual((await runVerify(store, drives)).leftOut, leftOut);
    const repair = await runVerify(store, drives, REPAIR);
    assert.deepEqual([repair.leftOut, repair.repaired], [[], leftOut.length]);
    assertSameReplies(await objectRepliesOf(store.endpoint), readFixture().objects);
    assert.equal((await store.client.getBucket('history')).keyCount, 13);
    assert.deepEqual(await importWarnings(store), []);
  });
}

test('a repair undoes no later change, and brings nothing twice', async (t) => {
  const drives = drivesFor(t, /plain|history/);
  await using store = await newStore();
  const { client } = store;
  const lost = ['grown 0', 'shrunk 0', 'back 0', 'old-null 0', 'many 1'];
  await importWithout(t, store, drives, (key, age) => lost.includes(`${key} ${age}`));
  await client.put('plain', 'shrunk', 'mine');
  await client.put('history', 'back', 'mine');
  const s3 = clientOf(store.endpoint);
  const Bucket = 'history';
  const { Versions = [], DeleteMarkers = [] } = await s3.listObjectVersions({ Bucket });
  for (const one of [
    Versions.findLast(({ Key }) => Key === 'many')!,
    DeleteMarkers.find(({ Key }) => Key === 'old-null')!,
  ]) {
    await s3.deleteObject({ Bucket, Key: one.Key, VersionId: one.VersionId });
  }
  const { repaired, leftOut } = await runVerify(store, drives, REPAIR);
  assert.deepEqual([repaired, leftOut], [1, ['history/back', 'history/many', 'history/old-null']]);
  assert.equal((await client.head('plain', 'shrunk'))?.size, 4);
  for (const key of ['grown', 'shrunk']) await client.delete('plain', key);
  assert.equal((await runVerify(store, drives, REPAIR)).repaired, 0);
});

test('a key whose deletion would leave no trace comes back only if it is named', async (t) => {
  const drives = drivesFor(t, /plain|locked/);
  await using store = await newStore();
  const { client } = store;
  const lost = ['locked/free', 'plain/folder/inside', 'plain/grown', 'plain/shrunk'];
  await importWithout(t, store, drives, (key) => lost.some((one) => one.endsWith(`/${key}`)));
  await client.put('plain', 'grown', 'mine');
  await client.delete('plain', 'grown');
  const repair = (...restore: string[]) => runVerify(store, drives, { isRepair: true, restore });
  assert.deepEqual([...new Set((await repair()).leftOut)], lost);
  const { leftOut } = await repair('locked/', 'plain/folder/', 'plain/shrunk', 'plain/grow');
  assert.deepEqual(leftOut, ['plain/grown']);
  assert.equal(await client.head('plain', 'grown'), undefined);
  assert.deepEqual(await importWarnings(store), ['ImportIncomplete']);
});

/** Leaves `plain` as release 0.3.0 did: wrong bytes in two objects, and no others. */
async function importAsBefore(store: EmbeddedStore, drives: string[], lost: LostVersions) {
  for (const [position, drive] of drives.entries()) {
    for (const key of ['parts', 'one-part', 'grown']) {
      editVersions(join(drive, 'plain', key), ({ EcDist }) => ({
        EcIndex: EcDist[(position + 1) % 4],
      }));
    }
  }
  const { om, data } = store.client.admin.cluster;
  const { source, buckets } = (await inventoryOf(drives)).inventory;
  const fingerprint = `${buckets[0]?.fingerprint} plain`;
  const bucket = { bucket: 'plain', owner: 'admin', createdMs: 1, hasVersions: false };
  const { bucketId } = await om.call('beginImport', { source: source.id, fingerprint, ...bucket });
  const ref = { volume: S3_VOLUME, bucket: 'plain', bucketId };
  for (const key of ['parts', 'one-part']) {
    const [stored] = await source.versions(`plain/${key}`);
    const { version, fields } = describeVersion({ ...ref, key }, stored!, []);
    const content = { kind: 'data', data: await data.write(Buffer.alloc(version.size)) } as const;
    const modifiedMs = millisecondsOf(version.modifiedNs);
    await om.call('importVersion', {
      ...ref,
      ...fields,
      key,
      versionId: 'null',
      modifiedMs,
      content,
    });
  }
  await om.call('finishImport', { ...ref, settings: {}, objects: 2, lost });
  return ref;
}

test('what release 0.3.0 has scrambled or left out is found and repaired', async (t) => {
  const drives = drivesFor(t, /plain/);
  await using store = await newStore();
  const { client } = store;
  const { om } = client.admin.cluster;
  const ref = await importAsBefore(store, drives, { count: 1, names: ['plain/grown'] });
  const tags = [['added', 'later']] as const;
  await om.call('updateKey', { ...ref, key: 'parts', tags });
  const source = { ...ref, key: 'one-part' };
  await om.call('copyKey', { ...source, source, owner: 'admin', attributes: { tags } });
  const keys = ['grown', 'one-part', 'parts'];
  assert.deepEqual(
    (await runVerify(store, drives)).leftOut,
    keys.map((key) => `plain/${key}`),
  );
  const { repaired, leftOut } = await runVerify(store, drives, REPAIR);
  assert.deepEqual([repaired, leftOut], [3, []]);
  for (const key of keys) {
    const { md5 } = readFixture().objects[`get plain/${key} null`] as { md5: string };
    const body = await client.get('plain', key);
    assert.equal(hash('md5', await buffer(body)), md5);
    assert.deepEqual(body.info.tags, key === 'grown' ? undefined : tags);
  }
  assert.deepEqual((await runImport(store, drives)).leftOut, []);
});

test('beyond the names that 0.3.0 has kept, only a certain loss is repaired', async (t) => {
  const drives = drivesFor(t, /plain/);
  await using store = await newStore();
  await importAsBefore(store, drives, { count: 1, names: [] });
  const { repaired, failed, superseded } = await runVerify(store, drives, REPAIR);
  assert.deepEqual([repaired, failed, superseded], [3, 14, 0]);
  assert.equal((await store.client.head('plain', 'grown'))?.size, 700_001);
});

test('a bucket whose files have gone before its import or its comparison is named', async (t) => {
  const drives = drivesFor(t, /plain|history/);
  await using store = await newStore();
  const before = digestOf((await runImport(store, drives, { only: ['plain'] })).inventory);
  const remove = (name) => drives.map((drive) => rmSync(join(drive, name), { recursive: true }));
  remove('plain');
  const found = await changesSince(before, (await inventoryOf(drives)).inventory);
  assert.deepEqual(found, { changes: [], unknown: ['history'], freed: ['plain'] });
  remove('history');
  assert.ok((await runImport(store, drives)).leftOut.includes('the bucket history'));
  const { leftOut } = await runVerify(store, drives);
  assert.deepEqual(leftOut, ['the bucket history', 'the bucket plain']);
});

test('a repair with a drive that was missing at the import ends verified', async (t) => {
  const drives = drivesFor(t, /plain/);
  await using store = await newStore();
  rmSync(join(drives[0]!, 'plain/grown'), { recursive: true });
  const lost = ['plain/described', 'plain/grown'];
  assert.deepEqual((await runImport(store, drives.slice(0, 2))).leftOut, lost);
  const { repaired, leftOut } = await runVerify(store, drives, REPAIR);
  assert.deepEqual([repaired, leftOut, await importWarnings(store)], [2, [], []]);
  assert.deepEqual((await runImport(store, drives)).leftOut, []);
});

test('a waiting bucket that was discarded is missed until its import', async (t) => {
  const drives = drivesFor(t, /plain|history/);
  await using store = await newStore();
  const { om } = store.client.admin.cluster;
  await runImport(store, drives, { only: ['plain'] });
  await discardUnfinished(om, () => true);
  const [after, second] = (await om.call('listOpenImports', { limit: 2 })).items;
  assert.deepEqual((await om.call('listOpenImports', { after, limit: 2 })).items, [second]);
  assert.deepEqual(await acceptImports(om, ['plain']), ['plain']);
  assert.deepEqual(await importWarnings(store), ['ImportIncomplete']);
  await runImport(store, drives);
  assert.deepEqual(await importWarnings(store), ['ImportUnverified']);
});
