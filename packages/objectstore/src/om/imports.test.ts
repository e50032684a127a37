import assert from 'node:assert/strict';
import { test } from 'node:test';
import { S3_VOLUME } from '../model/namespace.js';
import type { OmCommands } from '../rpc/api/om-api.js';
import type { ArgsOf } from '../rpc/control/service.js';
import {
  allBlocks,
  newBucket,
  refused,
  START_MS,
  stillOm,
  written,
} from './fixture.test-support.js';

const uuid = (n: number): string => `${n}`.repeat(8).concat('-0000-4000-8000-000000000000');
const NAME = { volume: S3_VOLUME, bucket: 'photos' };
const BEGIN = {
  source: 'minio',
  bucket: 'photos',
  fingerprint: 'f',
  owner: 'ann',
  createdMs: 5,
  hasVersions: true,
};

async function importing() {
  const om = await stillOm();
  const ref = { ...NAME, bucketId: (await om.call('beginImport', BEGIN)).bucketId };
  type More = Partial<ArgsOf<OmCommands, 'importVersion'>>;
  return {
    om,
    ref,
    async add(versionId: string, modifiedMs: number, more: More = {}) {
      const content = more.content ?? { kind: 'data', data: await written(om, 10) };
      await om.call('importVersion', { ...ref, key: 'k', versionId, modifiedMs, content, ...more });
    },
    finish: (objects: number) =>
      om.call('finishImport', { ...ref, settings: { versioning: 'enabled' }, objects }),
    async versions(more: object = {}) {
      const { items } = await om.call('listVersions', { ...NAME, limit: 100, ...more });
      return items.map(({ versionId }) => versionId);
    },
    remove: (versionId: string) =>
      om.call('deleteKeys', { ...NAME, keys: [{ key: 'k', versionId }] }),
    used: async () => (await allBlocks(om)).filter(({ state }) => state !== 'deleting').length,
  };
}

test('a bucket is hidden and its name is reserved until its import is whole (O-100)', async () => {
  const { om, ref, add, finish } = await importing();
  await using _ = om;
  await add(uuid(1), 1000);
  await refused(om.call('getKey', { ...ref, key: 'k', withBlocks: false }), 'NoSuchBucket');
  await refused(om.call('listVersions', { ...NAME, limit: 1 }), 'NoSuchBucket');
  assert.deepEqual((await om.call('listBuckets', { volume: S3_VOLUME, limit: 9 })).items, []);
  await refused(om.call('createBucket', { ...NAME, owner: 'bob', layout: 'flat' }), 'BucketExists');
  await refused(om.call('beginImport', { ...BEGIN, source: 'other' }), 'BucketExists');
  await refused(finish(2), 'PreconditionFailed');
  await finish(1);
  const { createdMs, keyCount, versioning } = await om.call('getBucket', NAME);
  assert.deepEqual([createdMs, keyCount, versioning], [5, 1, 'enabled']);
});

test('no command of an import reaches a bucket that clients can see (O-100)', async () => {
  const { om, ref, add, finish } = await importing();
  await using _ = om;
  await finish(0);
  const other = await newBucket(om);
  const { id: bucketId } = await om.call('getBucket', other.ref);
  await refused(om.call('beginImport', { ...BEGIN, ...other.ref, isAgain: true }), 'BucketExists');
  for (const target of [ref, { ...other.ref, bucketId }]) {
    await refused(add(uuid(1), 1000, target), 'PreconditionFailed');
    await refused(om.call('discardImport', target), 'PreconditionFailed');
    const args = { ...target, settings: {}, objects: 0 };
    await refused(om.call('finishImport', args), 'PreconditionFailed');
  }
});

test('a bucket that was deleted after its import comes back only on request (O-100a)', async () => {
  const { om, finish } = await importing();
  await using _ = om;
  await finish(0);
  await om.call('deleteBucket', NAME);
  await refused(om.call('beginImport', BEGIN), 'PreconditionFailed');
  assert.equal((await om.call('beginImport', { ...BEGIN, isAgain: true })).isNew, true);
});

test('imported versions keep their ids, times and order among later ones (O-100b)', async () => {
  const { om, add, finish, versions, remove } = await importing();
  await using _ = om;
  await add(uuid(9), 1000);
  await add('null', 2000);
  await add(uuid(1), 3000, { content: { kind: 'marker' } });
  await add(uuid(5), 4000);
  await add(uuid(9), 1000);
  await refused(add(uuid(2), 3999), 'PreconditionFailed');
  await finish(3);
  const data = await written(om, 1);
  const { versionId: own } = await om.call('commitKey', { ...NAME, key: 'k', owner: 'ann', data });
  assert.deepEqual(await versions(), [own, uuid(5), uuid(1), 'null', uuid(9)]);
  const found = await om.call('getKey', {
    ...NAME,
    key: 'k',
    versionId: uuid(9),
    withBlocks: false,
  });
  assert.equal(found.modifiedMs, 1000);
  await remove(uuid(5));
  const after = { after: 'k', afterVersionId: uuid(5) };
  assert.deepEqual(await versions(after), [uuid(1), 'null', uuid(9)]);
  for (const versionId of await versions()) await remove(versionId);
  assert.deepEqual(await versions(after), []);
  await om.call('deleteBucket', NAME);
});

test('a discarded import frees its blocks and its name, although it has locks', async () => {
  const { om, ref, add, used } = await importing();
  await using _ = om;
  const lock = { retention: { mode: 'COMPLIANCE', untilMs: 2 * START_MS } } as const;
  await add(uuid(1), 1000, { lock });
  await add(uuid(1), 1000, { lock });
  await add(uuid(2), 2000, { lock });
  await add(uuid(3), 1000, { key: 'k2' });
  assert.equal(await used(), 3);
  await om.call('discardImport', { ...ref, key: 'k' });
  assert.equal(await used(), 1);
  assert.deepEqual(await om.call('discardImport', ref), { isDone: true });
  assert.equal(await used(), 0);
  await om.call('createBucket', { ...NAME, owner: 'bob', layout: 'flat' });
});

test('a repair replaces only bytes that it has seen, and no locked ones (O-100j)', async () => {
  const { om, ref, add, finish, used } = await importing();
  await using _ = om;
  await add(uuid(1), 1000, { lock: { hasLegalHold: true } });
  await add(uuid(2), 2000, { lock: { retention: { mode: 'COMPLIANCE', untilMs: 2 * START_MS } } });
  await add(uuid(3), 3000);
  await finish(3);
  const replace = async (versionId: string, more: object = {}, size = 10) => {
    const version = { ...ref, key: 'k', versionId };
    const { objectId: ifObjectId } = await om.call('getKey', { ...version, withBlocks: false });
    const content = { kind: 'data', data: await written(om, size) } as const;
    await om.call('replaceImportedBytes', {
      ...version,
      source: 'minio',
      ifObjectId,
      content,
      ...more,
    });
  };
  for (const n of [1, 2]) await refused(replace(uuid(n)), 'PreconditionFailed');
  for (const more of [{ ifObjectId: 1 }, { source: 'other' }]) {
    await refused(replace(uuid(3), more), 'PreconditionFailed');
  }
  await refused(replace(uuid(3), {}, 11), 'PreconditionFailed');
  await replace(uuid(3));
  assert.equal(await used(), 3);
});

test('a version is restored once, and only into the history that was seen (O-100j)', async () => {
  const { om, ref, add, finish, versions, remove, used } = await importing();
  await using _ = om;
  await add(uuid(2), 2000);
  await finish(1);
  const restore = async (history = [{ versionId: uuid(2), modifiedMs: 2000 }]) => {
    const content = { kind: 'data', data: await written(om, 10) } as const;
    const version = { ...ref, key: 'k', versionId: uuid(1), modifiedMs: 1000, content };
    await om.call('restoreImportedVersion', { ...version, source: 'minio', history, newer: 1 });
  };
  await refused(restore([]), 'PreconditionFailed');
  await restore();
  assert.deepEqual(await versions(), [uuid(2), uuid(1)]);
  await remove(uuid(1));
  await refused(restore(), 'PreconditionFailed');
  await remove(uuid(2));
  assert.deepEqual([await versions(), await used()], [[], 0]);
});
