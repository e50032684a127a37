import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type AccessRequest, decideAccess } from '../../model/access/decide.js';
import { MAX_SNAPSHOTS_PER_BUCKET } from '../../model/snapshots.js';
import { CURRENT } from '../../rpc/api/om-api.js';
import { newBucket, refused, stillOm } from '../fixture.test-support.js';
import { localOm } from '../local-om.test-support.js';

for (const layout of ['flat', 'directories'] as const) {
  test(`a snapshot is listed, and nothing in it can be changed: ${layout} (O-72)`, async () => {
    await using om = await stillOm();
    const bucket = await newBucket(om, layout);
    const { ref } = bucket;
    await bucket.put('d/k');
    await om.call('createSnapshot', { ...ref, name: 'one' });
    await bucket.delete('d/k');
    const key = '.snapshot/one/d/k';
    assert.equal((await om.call('lookup', { ...ref, key, ...CURRENT })).key?.key, key);
    assert.equal(
      (await om.call('lookup', { ...ref, key: '.snapshot/two/d/k', ...CURRENT })).key,
      undefined,
    );
    await refused(om.call('lookup', { ...ref, key }), 'NotSupported');
    const prefixesOf = async (prefix: string) =>
      (await om.call('listKeys', { ...ref, prefix, delimiter: '/', limit: 9 })).prefixes;
    assert.deepEqual(await prefixesOf(''), []);
    assert.deepEqual(await prefixesOf('.snapshot/'), ['.snapshot/one/']);
    assert.deepEqual(await prefixesOf('.snapshot/one/'), ['.snapshot/one/d/']);
    await refused(bucket.get('.snapshot/two/d/k'), 'NoSuchSnapshot');
    await refused(bucket.put(key), 'ReadOnlySnapshot');
    await refused(om.call('updateKey', { ...ref, key, tags: [] }), 'ReadOnlySnapshot');
    await refused(om.call('renameKey', { ...ref, key, to: 'x' }), 'ReadOnlySnapshot');
    await refused(
      om.call('changeAcl', { ...ref, key, how: 'set', entries: [] }),
      'ReadOnlySnapshot',
    );
    assert.equal((await bucket.delete(key)).error?.reason, 'ReadOnlySnapshot');
    await refused(om.call('deleteBucket', ref), 'BucketHasSnapshots');
  });

  test(`a restore leaves alone what is written meanwhile: ${layout} (O-74)`, async () => {
    await using om = await stillOm();
    const bucket = await newBucket(om, layout);
    const { ref } = bucket;
    for (const key of ['a', 'b']) await bucket.put(key);
    await om.call('createSnapshot', { ...ref, name: 'one' });
    for (const key of ['a', 'b', 'd/old']) await bucket.put(key);
    const { undoSnapshot } = await om.call('restoreSnapshot', { ...ref, name: 'one' });
    await refused(om.call('restoreSnapshot', { ...ref, name: 'one' }), 'RestoreInProgress');
    for (const name of ['one', undoSnapshot]) {
      await refused(om.call('deleteSnapshot', { ...ref, name }), 'RestoreInProgress');
    }
    const { etag } = await bucket.put('b');
    await bucket.put('d/new');
    await om.maintain();
    assert.deepEqual(await bucket.keys(), ['a', 'b', 'd/new']);
    assert.equal((await bucket.get('b')).etag, etag);
    const { restored, deleted, skipped } = (await om.call('getRestore', ref)).restore!;
    assert.deepEqual([restored, deleted, skipped], [1, 1, 2]);
  });
}

test('keys under .snapshot/ stay ordinary, and keep their bucket from a snapshot', async () => {
  await using om = await stillOm();
  const bucket = await newBucket(om);
  await bucket.put('.snapshot/one/k');
  await refused(om.call('createSnapshot', bucket.ref), 'KeyExists');
  assert.deepEqual(await bucket.delete('.snapshot/one/k'), { existed: true });
  const { name } = await om.call('createSnapshot', bucket.ref);
  assert.equal(name, 's20300101-120000.000');
  await om.call('deleteSnapshot', { ...bucket.ref, name });
  await bucket.put('.snapshot/one/k');
});

test('names, tokens and the number of snapshots are checked', async () => {
  await using om = await stillOm();
  const { ref } = await newBucket(om);
  await refused(om.call('createSnapshot', { ...ref, name: 'a/b' }), 'InvalidName');
  for (let n = 0; n < MAX_SNAPSHOTS_PER_BUCKET; n++) {
    await om.call('createSnapshot', { ...ref, name: `snap${n}` });
  }
  await refused(om.call('createSnapshot', ref), 'LimitExceeded');
  await refused(
    om.call('renameSnapshot', { ...ref, name: 'snap0', to: 'snap1' }),
    'SnapshotExists',
  );
  const diff = { ...ref, from: 'snap1', limit: 1 };
  await refused(om.call('diffSnapshots', { ...diff, to: 'snap0' }), 'InvalidArgument');
  await refused(om.call('diffSnapshots', { ...diff, token: '0AA' }), 'InvalidArgument');
});

test('only administrators delete, rename, restore and schedule snapshots', async () => {
  await using om = await localOm();
  const { ref } = await newBucket(om);
  for (const id of ['ann', 'root']) {
    const key = { id, secret: 'dummy-secret', user: id, isAdmin: id === 'root' };
    await om.call('createAccessKey', { key });
  }
  const args = { ...ref, name: 'one', accessKeyId: 'ann' };
  await om.call('createSnapshot', args);
  const set = { snapshotSchedule: { intervalMs: 60_000, keep: 1 } };
  await refused(om.call('deleteSnapshot', args), 'AccessDenied');
  await refused(om.call('renameSnapshot', { ...args, to: 'two' }), 'AccessDenied');
  await refused(om.call('restoreSnapshot', args), 'AccessDenied');
  await refused(om.call('updateBucket', { ...args, set }), 'AccessDenied');
  await om.call('updateBucket', { ...args, set, accessKeyId: 'root' });
  await refused(om.call('updateBucket', { ...args, unset: ['snapshotSchedule'] }), 'AccessDenied');
  await om.call('updateBucket', { ...args, set: { tags: [] } });
});

test('a schedule deletes only its own oldest snapshots, and none in a freeze (O-75b)', async () => {
  await using om = await stillOm();
  const { ref } = await newBucket(om, 'flat', {
    snapshotSchedule: { intervalMs: 60_000, keep: 2 },
  });
  await om.call('createSnapshot', { ...ref, name: 'own' });
  const after = async (minutes: number): Promise<string[]> => {
    for (let half = 0; half < 2 * minutes; half++) {
      await om.maintain();
      om.advance(30_000);
    }
    const { items } = await om.call('listSnapshots', { ...ref, limit: 9 });
    return items.map(({ name }) => name.replace(/^auto-20300101-(\d{4}).*/, '$1'));
  };
  assert.deepEqual(await after(3), ['1201', '1202', 'own']);
  await om.call('setFrozen', { isFrozen: true });
  assert.deepEqual(await after(1), ['1201', '1202', '1203', 'own']);
  await om.call('setFrozen', { isFrozen: false });
  assert.deepEqual(await after(1), ['1203', '1204', 'own']);
});

test('a read in a snapshot needs the right to the original key (O-72a)', () => {
  const statement = (Effect: string, key: string) => ({
    Effect,
    Action: 's3:GetObject',
    Resource: `arn:aws:s3:::data/${key}`,
  });
  const bucket = { name: 'data', owner: 'ann', snapshotCount: 1 };
  const key = '.snapshot/one/secret/k';
  const request: AccessRequest = { principal: undefined, action: 'GetObject', bucket, key };
  const allows = (...Statement: object[]): boolean => {
    const policy = JSON.stringify({ Version: '2012-10-17', Statement });
    return decideAccess({ ...request, principal: { user: 'bob', policy } }).isAllowed;
  };
  assert.equal(allows(statement('Allow', 'secret/*')), true);
  assert.equal(allows(statement('Allow', '.snapshot/*')), false);
  assert.equal(allows(statement('Allow', '*'), statement('Deny', 'secret/*')), false);
  assert.equal(allows(statement('Allow', '*'), statement('Deny', '.snapshot/*')), false);
  const object = { owner: 'ann', isPublic: true };
  assert.equal(decideAccess({ ...request, object, key: 'k' }).isAllowed, true);
  assert.equal(decideAccess({ ...request, object }).isAllowed, false);
});
