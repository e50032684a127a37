import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { BlockRef } from '../model/blocks.js';
import { StoreError } from '../model/errors.js';
import type { BucketLayout, BucketSettings } from '../model/namespace.js';
import type { FoundKey } from '../rpc/api/om-api.js';
import { FileSettler } from './file-settler.js';
import { allBlocks, localIds, newBucket, refused, stillOm } from './fixture.test-support.js';

/** A file of two allocated blocks, with three bytes synced. `stored` stands for the datanodes. */
async function openFile(
  key: string,
  layout: BucketLayout = 'directories',
  settings?: BucketSettings,
) {
  const om = await stillOm({ deletionGraceMs: 0 });
  const bucket = await newBucket(om, layout, settings);
  const target = { ...bucket.ref, key };
  const { openId, blocks } = await om.call('openKey', { blockCount: 2, target, isLongLived: true });
  const dataOf = (...lengths: number[]) => ({
    openId,
    size: lengths.reduce((sum, length) => sum + length, 0),
    blocks: lengths.map((length, at) => {
      const { containerId = 0, localId = 0 } = blocks[at] ?? {};
      return { containerId, localId, length, commitSequenceId: 1 };
    }),
  });
  const stored = { length: 3, isReachable: true };
  const files = new FileSettler({
    om,
    read: (body) => om.database.read(body),
    async measure(block: BlockRef) {
      if (!stored.isReachable) throw new StoreError('Unavailable', 'no datanode answers');
      return { ...block, length: stored.length };
    },
  });
  const sync = (...lengths: number[]) =>
    om.call('syncFile', { ...target, data: dataOf(...lengths) });
  await sync(3);
  return {
    om,
    bucket,
    target,
    openId,
    stored,
    files,
    sync,
    ids: localIds(blocks),
    close: (...lengths: number[]) => bucket.put(key, { data: dataOf(...lengths) }),
    read: (withBlocks = true) =>
      files.read(() => bucket.get(key), { withBlocks }) as Promise<FoundKey>,
    async expire() {
      om.advance(om.settings.longLivedOpenKeyMs + 1);
      await om.maintain();
      await files.recoverAll(new AbortController().signal);
      await om.maintain();
    },
    [Symbol.asyncDispose]: () => om[Symbol.asyncDispose](),
  };
}

test('a reader gets what was synced since the OM last heard, with another entity tag', async () => {
  await using file = await openFile('d/log');
  const before = await file.read();
  file.stored.length = 8;
  const after = await file.read();
  assert.deepEqual([before.size, after.size, after.openId], [3, 8, file.openId]);
  assert.notEqual(after.etag, before.etag);
  await file.sync(5);
  assert.deepEqual(await file.bucket.usage(), [1, 8], 'a late sync does not shorten it');
  file.stored.isReachable = false;
  await refused(file.read(), 'Unavailable');
  assert.equal((await file.read(false)).size, 8);
});

test('a copy keeps the blocks that it shares with the file, and each is freed once', async () => {
  await using file = await openFile('log');
  const { om, bucket, target } = file;
  await file.sync(6, 2);
  await om.call('copyKey', { ...target, key: 'copy', source: target, owner: 'bob' });
  await file.close(6, 9);
  assert.deepEqual(await bucket.usage(), [2, 23]);
  assert.equal((await bucket.get('log')).openId, undefined);
  await bucket.delete('log');
  await om.maintain();
  assert.deepEqual(om.scm.deleted, []);
  await bucket.delete('copy');
  await om.maintain();
  assert.deepEqual(localIds(om.scm.deleted), file.ids);
});

for (const how of ['delete', 'put'] as const) {
  test(`after a ${how}, the writer fails and its blocks are freed once`, async () => {
    await using file = await openFile('log');
    await (how === 'put'
      ? file.bucket.put('log', { data: { size: 0, blocks: [] } })
      : file.bucket.delete('log'));
    await refused(file.sync(3, 1), 'NoSuchKey');
    await refused(file.close(3, 1), 'NoSuchKey');
    await file.expire();
    assert.deepEqual(localIds(file.om.scm.deleted), file.ids);
    assert.deepEqual(await allBlocks(file.om), []);
  });
}

test('a recovery waits for the soft limit, and then refuses the writer', async () => {
  await using file = await openFile('log');
  const { om, target, openId } = file;
  const leaseOf = async (call: Promise<unknown>) =>
    (await refused(call, 'PreconditionFailed')).details['lease'];
  assert.equal(await leaseOf(om.call('renameKey', { ...target, to: 'b' })), 'open');
  assert.equal(await leaseOf(om.call('recoverLease', target)), 'fresh');
  om.advance(60_000);
  assert.deepEqual(await om.call('recoverLease', target), { openId });
  assert.equal(await leaseOf(file.sync(3, 1)), 'recovering');
  assert.equal(await leaseOf(om.call('allocateBlocks', { openId, blockCount: 1 })), 'recovering');
  assert.equal(await leaseOf(file.close(3, 1)), 'recovering');
  file.stored.length = 7;
  await file.files.recover(openId, 'log');
  await refused(file.close(9), 'UploadExpired');
  assert.deepEqual(await om.call('recoverLease', target), {});
  assert.equal((await file.read()).size, 7);
  await om.call('renameKey', { ...target, to: 'b' });
});

test('an abandoned file is closed, also in a renamed directory and above the quota', async () => {
  await using file = await openFile('wal/log', 'directories', { quota: { bytes: 4 } });
  const { om, bucket } = file;
  await refused(file.close(5), 'QuotaExceeded');
  await om.call('renameKey', { ...bucket.ref, key: 'wal', to: 'old' });
  Object.assign(file.stored, { length: 5, isReachable: false });
  await refused(file.expire(), 'Unavailable');
  file.stored.isReachable = true;
  await file.expire();
  const { size, openId } = await bucket.get('old/log');
  assert.deepEqual([size, openId], [5, undefined]);
  assert.deepEqual(localIds(om.scm.deleted), file.ids.slice(1));
  assert.equal((await om.call('getStatistics', {})).openKeys, 0);
  await bucket.delete('old', { recursive: true });
  assert.deepEqual(await bucket.usage(), [0, 0]);
});

test('an open version that is no longer current keeps what was synced', async () => {
  await using file = await openFile('log', 'flat', { versioning: 'enabled' });
  const { versionId } = await file.read();
  await file.bucket.put('log');
  await refused(file.close(4), 'NoSuchKey');
  file.stored.length = 4;
  await file.expire();
  const { size, openId } = await file.bucket.get('log', versionId);
  assert.deepEqual([size, openId], [4, undefined]);
});

test('a bucket with object lock takes no synced file', async () => {
  await using om = await stillOm();
  const bucket = await newBucket(om, 'flat', { versioning: 'enabled', objectLock: {} });
  const target = { ...bucket.ref, key: 'log' };
  const { openId } = await om.call('openKey', { blockCount: 0, target, isLongLived: true });
  await refused(
    om.call('syncFile', { ...target, data: { openId, size: 0, blocks: [] } }),
    'NotSupported',
  );
});

test('a snapshot has what was synced before it, and never grows (O-76, O-76b)', async () => {
  await using file = await openFile('d/log');
  const { om, bucket, files, stored } = file;
  const take = async (name: string): Promise<void> => {
    await files.settleBucket(bucket.ref);
    await om.call('createSnapshot', { ...bucket.ref, name });
  };
  const inSnapshot = async (name: string) => {
    const { size, openId, blocks } = await bucket.get(`.snapshot/${name}/d/log`);
    return [size, openId, blocks.map(({ length }) => length)];
  };
  stored.length = 5;
  await take('one');
  assert.deepEqual(await inSnapshot('one'), [5, undefined, [5]]);
  await file.sync(6, 1);
  Object.assign(stored, { length: 2, isReachable: false });
  await take('two');
  await file.close(6, 4);
  await bucket.delete('d', { recursive: true });
  await om.maintain();
  assert.deepEqual(await inSnapshot('one'), [5, undefined, [5]]);
  assert.deepEqual(await inSnapshot('two'), [7, undefined, [6, 1]]);
  for (const [name, freed] of [
    ['two', file.ids.slice(1)],
    ['one', file.ids],
  ] as const) {
    await om.call('deleteSnapshot', { ...bucket.ref, name });
    await om.maintain();
    assert.deepEqual(localIds(om.scm.deleted), freed);
  }
});

test('the lengths of all open files are brought up to date for a point of the copy', async () => {
  await using file = await openFile('d/log');
  file.stored.length = 5;
  await file.files.settleAll();
  assert.equal((await file.bucket.get('d/log')).size, 5);
});

for (const when of ['during', 'after'] as const) {
  test(`a restore leaves alone a file that is closed ${when} it (O-74)`, async () => {
    await using file = await openFile('d/log');
    const { om, bucket } = file;
    await om.call('createSnapshot', { ...bucket.ref, name: 'one' });
    await file.sync(3, 1);
    await om.call('restoreSnapshot', { ...bucket.ref, name: 'one' });
    if (when === 'after') await om.maintain();
    await file.close(3, 4);
    await om.maintain();
    const { restore } = await om.call('getRestore', bucket.ref);
    assert.deepEqual([restore?.skipped, (await file.read()).size], [1, 7]);
    await om.call('restoreSnapshot', { ...bucket.ref, name: 'one' });
    await om.maintain();
    const { size, openId } = await file.read();
    assert.deepEqual([size, openId], [3, undefined]);
  });
}
