import assert from 'node:assert/strict';
import { test } from 'node:test';
import { newBucket, refused } from './fixture.test-support.js';
import { localOm } from './local-om.test-support.js';

test('while an older member may apply the log, its rules for names and quotas hold', async () => {
  let level = 1;
  await using om = await localOm({ level: () => level });
  const tree = await newBucket(om, 'directories');
  const long = `${'a'.repeat(1000)}/${'b'.repeat(1000)}`;
  await refused(tree.put(long), 'InvalidName');
  await tree.put('.snapshot/old');
  await om.call('openKey', {
    blockCount: 0,
    isLongLived: true,
    target: { ...tree.ref, key: 'd/f' },
  });
  await refused(tree.get('d'), 'NoSuchKey');
  await om.call('createVolume', { volume: 'vol', owner: 'ann', quota: { keys: 1 } });
  const bucket = { volume: 'vol', owner: 'ann', layout: 'flat', accessKeyId: 'revoked' } as const;
  await om.call('createBucket', { ...bucket, bucket: 'one' });
  assert.equal(
    'accessKeyId' in (await om.call('getBucket', { volume: 'vol', bucket: 'one' })),
    false,
  );
  await om.call('createBucket', { ...bucket, bucket: 'two' });
  const snapshot = { ...tree.ref, name: 'one' };
  for (const method of ['createSnapshot', 'deleteSnapshot', 'restoreSnapshot'] as const) {
    await refused(om.call(method, snapshot), 'NotSupported');
  }
  await refused(om.call('renameSnapshot', { ...snapshot, to: 'two' }), 'NotSupported');
  const set = { snapshotSchedule: { intervalMs: 60_000, keep: 1 } };
  await refused(om.call('updateBucket', { ...tree.ref, set }), 'NotSupported');
  await refused(
    om.call('createBucket', { ...bucket, bucket: 'new', settings: set }),
    'NotSupported',
  );

  level = 2;
  await refused(om.call('createBucket', { ...bucket, bucket: 'three' }), 'NoSuchAccessKey');
  await tree.put(long);
  await om.call('renameKey', { ...tree.ref, key: '.snapshot', to: 'kept' });
  assert.equal((await tree.get('kept/old')).size, 10);
});

test('an older webhook keeps its format, and new fields wait for level 3', async () => {
  let level = 2;
  await using om = await localOm({ level: () => level });
  const put = (name: string, more: { format?: 'minio' } = {}) =>
    om.call('putWebhook', { webhook: { name, url: 'http://hook.invalid/', ...more } });
  const formats = async () => (await om.call('listWebhooks', {})).items.map(({ format }) => format);
  const { ref, put: putKey } = await newBucket(om);
  const kms = { keyId: 'k' };
  const noncurrentExpiration = { days: 0, newerVersions: 3 };
  const rule = {
    id: 'a',
    isEnabled: true,
    filter: { form: 'filter' as const },
    noncurrentExpiration,
  };
  await put('a-old');
  for (const call of [
    () => put('b-new', { format: 'minio' }),
    () => om.call('dropEvents', { name: 'a-old', sequences: [] }),
    () => om.call('updateBucket', { ...ref, set: { encryptionRule: { isKms: true } } }),
    () => om.call('updateBucket', { ...ref, set: { lifecycle: [rule] } }),
    () => om.call('copyKey', { ...ref, key: 'k', owner: 'ann', source: { ...ref, key: 'k' }, kms }),
    () => putKey('k', { cipher: { kind: 'store', key: '', kms }, ifRevision: 0 }),
  ]) {
    assert.equal((await refused(call(), 'NotSupported')).details['needsUpgrade'], true);
  }

  level = 3;
  for (const name of ['a-old', 'b-new']) await put(name);
  assert.deepEqual(await formats(), ['amazon', 'by-arn']);
  await put('a-old', { format: 'minio' });
  await put('a-old');
  assert.deepEqual(await formats(), ['minio', 'by-arn']);
});

test('a policy that an older member cannot read waits for level 4', async () => {
  let level = 3;
  await using om = await localOm({ level: () => level });
  const put = (key: string) => {
    const Statement = {
      Effect: 'Allow',
      Action: 's3:*',
      Resource: '*',
      Condition: { Null: { [key]: true } },
    };
    return om.call('putPolicy', { name: 'p', text: JSON.stringify({ Statement }) });
  };
  await put('aws:Referer');
  await refused(put('aws:groups'), 'NotSupported');
  level = 4;
  await put('aws:groups');
});
