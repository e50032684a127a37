import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { AclEntry } from '../model/namespace.js';
import type { AclHolder } from '../rpc/api/ozone-api.js';
import { newBucket, refused, stillOm } from './fixture.test-support.js';
import type { LocalOm } from './local-om.test-support.js';
import { MAX_ACL_ENTRIES, MAX_PREFIX_ACLS } from './state/limits.js';
import { PREFIX_ACLS } from './state/tables.js';

const user = (name: string, rights: number): AclEntry => ({ type: 'user', name, rights });
const passed = (name: string): AclEntry => ({ ...user(name, 1), isDefault: true });
const OWNER = user('ann', 128);

const aclOf = async (om: LocalOm, holder: AclHolder) => (await om.call('getAcl', holder)).entries;
const change = async (
  om: LocalOm,
  holder: AclHolder,
  how: 'add' | 'remove' | 'set',
  ...entries: AclEntry[]
) => (await om.call('changeAcl', { ...holder, how, entries })).isChanged;

test('rights are added to and removed from the ACL of each kind of holder', async () => {
  await using om = await stillOm();
  await om.call('createVolume', { volume: 'vol', owner: 'ann' });
  const { ref, put } = await newBucket(om, 'directories');
  await put('d/k');
  const prefix = { ...ref, key: 'p/', isPrefix: true };
  for (const holder of [
    { volume: 'vol' },
    ref,
    { ...ref, key: 'd' },
    { ...ref, key: 'd/k' },
    prefix,
  ]) {
    const first = holder === prefix ? [] : [OWNER];
    assert.deepEqual(await aclOf(om, holder), first);
    assert.equal(await change(om, holder, 'add', user('bob', 1), user('bob', 6)), true);
    assert.equal(await change(om, holder, 'add', user('bob', 2)), false);
    assert.equal(await change(om, holder, 'remove', user('bob', 1)), true);
    assert.equal(await change(om, holder, 'remove', passed('bob')), false);
    assert.deepEqual(await aclOf(om, holder), [...first, user('bob', 6)]);
    await change(om, holder, 'remove', user('bob', 6));
    assert.deepEqual(await aclOf(om, holder), first);
    await change(om, holder, 'set', user('cy', 1));
    assert.deepEqual(await aclOf(om, holder), [user('cy', 1)]);
  }
  await om.call('renameKey', { ...ref, key: 'd', to: 'e' });
  for (const key of ['e', 'e/k'])
    assert.deepEqual(await aclOf(om, { ...ref, key }), [user('cy', 1)]);
  await refused(aclOf(om, { ...ref, key: 'd/k' }), 'NoSuchKey');
  await refused(aclOf(om, { ...prefix, key: 'p' }), 'InvalidName');
  assert.equal('acl' in (await om.call('getBucket', ref)), false);
});

test('a new key gets the default entries of its prefix, its directory or its bucket', async () => {
  await using om = await stillOm();
  await change(om, { volume: 's3v' }, 'add', passed('of-volume'));
  const { ref, put } = await newBucket(om, 'directories');
  assert.deepEqual(await aclOf(om, ref), [OWNER, user('of-volume', 1)]);
  const inherited = async (key: string) => {
    await put(key);
    return (await aclOf(om, { ...ref, key })).slice(1);
  };
  assert.deepEqual(await inherited('old/k'), []);
  await change(om, { ...ref, key: 'old' }, 'add', passed('of-old'));
  assert.deepEqual(await inherited('old/a/b/k'), [user('of-old', 1)]);
  assert.deepEqual(await aclOf(om, { ...ref, key: 'old/a/b' }), [OWNER, passed('of-old')]);
  await change(om, ref, 'add', passed('of-bucket'));
  await change(om, { ...ref, key: 'old/a/', isPrefix: true }, 'add', passed('of-prefix'));
  assert.deepEqual(await inherited('old/a/b/second'), [user('of-prefix', 1)]);
  assert.deepEqual(await inherited('k'), [user('of-bucket', 1)]);
});

test('a key that is overwritten keeps its ACL, and one that was deleted does not', async () => {
  await using om = await stillOm();
  const { ref, put } = await newBucket(om, 'directories');
  const key = { ...ref, key: 'k' };
  await put('k');
  await change(om, key, 'set', user('bob', 1));
  await change(om, ref, 'add', passed('cy'));
  await put('k');
  assert.deepEqual(await aclOf(om, key), [user('bob', 1)]);
  await om.call('deleteKeys', { ...ref, keys: [{ key: 'k' }] });
  await put('k');
  assert.deepEqual(await aclOf(om, key), [OWNER, user('cy', 1)]);
});

test('a directory goes on passing what its bucket no longer has', async () => {
  await using om = await stillOm();
  const { ref, put } = await newBucket(om, 'directories');
  await change(om, ref, 'add', passed('bob'));
  await om.call('createDirectory', { ...ref, key: 'd', owner: 'ann' });
  await change(om, ref, 'remove', passed('bob'));
  await put('d/k');
  assert.deepEqual(await aclOf(om, { ...ref, key: 'd/k' }), [OWNER, user('bob', 1)]);
});

test('entries and prefixes are limited, and prefixes go with their bucket', async () => {
  await using om = await stillOm();
  const { ref } = await newBucket(om);
  const many = Array.from({ length: MAX_ACL_ENTRIES }, (_, n) => user(`${n}`, 1));
  await change(om, ref, 'set', ...many);
  await refused(change(om, ref, 'add', OWNER), 'LimitExceeded');
  const prefix = (n: number) => ({ ...ref, key: `${n}/`, isPrefix: true });
  for (let n = 0; n < MAX_PREFIX_ACLS; n++) await change(om, prefix(n), 'add', OWNER);
  await refused(change(om, prefix(-1), 'add', OWNER), 'LimitExceeded');
  await change(om, prefix(0), 'remove', OWNER);
  await change(om, prefix(-1), 'add', OWNER);
  await om.call('deleteBucket', ref);
  assert.equal(await om.database.read((reader) => reader.scan(PREFIX_ACLS).next()), undefined);
});
