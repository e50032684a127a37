import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { AclEntry } from '../../model/namespace.js';
import { checkAclLength, withoutRights, withRights } from './acls.js';
import {
  checkedSlot,
  checkParent,
  findSlot,
  isReadOnly,
  makeSlot,
  touchParent,
} from './entries.js';
import { MemoryRows, numbers } from './memory-rows.test-support.js';
import { keySource } from './sources.js';
import { childKey, KEYS, PREFIX_ACLS } from './tables.js';

const CREATOR = { owner: 'ann', timeMs: 0 };
const entryOf = (name: string, rights = 1): AclEntry => ({ type: 'user', name, rights });
const defaultOf = (name: string): AclEntry => ({ ...entryOf(name), isDefault: true });

test('a path with a final slash finds only a directory, and none passes a file', async () => {
  const rows = new MemoryRows();
  const bucket = rows.newBucket({ layout: 'directories' });
  await rows.write(bucket, 'a/k');
  const keys = ['a', 'a/', 'a/k', 'a/k/', 'a/k/x', 'b/'];
  const slots = await Promise.all(keys.map((key) => findSlot(rows, bucket, key)));
  const found = keys.filter((_, n) => slots[n] !== undefined);
  assert.deepEqual(found, ['a', 'a/', 'a/k']);
  await assert.rejects(() => checkedSlot(rows, bucket, 'a/k/x'), { reason: 'NotADirectory' });
  await assert.rejects(() => rows.write(bucket, 'a/k/x'), { reason: 'NotADirectory' });
  await assert.rejects(() => rows.write(bucket, 'a'), { reason: 'NotAFile' });
});

test('a name that is to be written must be valid, and outside of the snapshots', async () => {
  const rows = new MemoryRows();
  const flat = rows.newBucket({ snapshotCount: 1 });
  const tree = rows.newBucket({ layout: 'directories', snapshotCount: 1 });
  assert.deepEqual([isReadOnly(flat, '.snapshot'), isReadOnly(tree, '.snapshot')], [false, true]);
  for (const locate of [checkedSlot, makeSlot]) {
    assert.equal((await locate(rows, flat, 'a//b', CREATOR))?.key, 'a//b');
    await assert.rejects(() => locate(rows, tree, 'a//b', CREATOR), { reason: 'InvalidName' });
    await assert.rejects(() => locate(rows, flat, '.snapshot/a', CREATOR), {
      reason: 'ReadOnlySnapshot',
    });
  }
});

test('an open file is refused if its directory is gone, or is another one', async () => {
  const rows = new MemoryRows();
  const bucket = rows.newBucket({ layout: 'directories' });
  const [id = 0] = (await makeSlot(rows, bucket, 'a/k', CREATOR)).parents;
  await checkParent(rows, bucket, 'a/k', id);
  const replaced = { reason: 'NoSuchKey', message: /was replaced/ };
  await assert.rejects(() => checkParent(rows, bucket, 'a/k', id + 1), replaced);
  const gone = { reason: 'NoSuchDirectory', message: /was deleted or renamed/ };
  await assert.rejects(() => checkParent(rows, bucket, 'b/k', id), gone);
});

test('a change in a directory sets the time of that directory alone', async () => {
  const rows = new MemoryRows();
  const bucket = rows.newBucket({ layout: 'directories' });
  await touchParent(rows, await makeSlot(rows, bucket, 'a/b/k', CREATOR), 7);
  await touchParent(rows, await makeSlot(rows, bucket, 'ax', CREATOR), 8);
  const times = ['a', 'a/b'].map(
    async (key) => (await findSlot(rows, bucket, key))?.row?.modifiedMs,
  );
  assert.deepEqual(await Promise.all(times), [undefined, 7]);
});

test('a listing opens no cursor on a directory without files, nor past its prefix', async (t) => {
  const rows = new MemoryRows();
  const bucket = rows.newBucket({ layout: 'directories' });
  await makeSlot(rows, bucket, 'a/empty/k', CREATOR);
  await rows.write(bucket, 'b/k');
  const scan = t.mock.method(rows, 'scan');
  assert.equal((await keySource(rows, bucket, '', '').next())?.name, 'b/k');
  assert.equal(await keySource(rows, bucket, 'b/', 'c').next(), undefined);
  assert.equal(scan.mock.callCount(), 2);
});

test('rights are added to and taken from the entry of the same type, name and scope', () => {
  const others = [{ ...entryOf('a'), type: 'group' } as const, entryOf('b'), defaultOf('a')];
  assert.deepEqual(withRights(others, entryOf('a', 2)), [...others, entryOf('a', 2)]);
  const acl = withRights([entryOf('a'), ...others], entryOf('a', 2));
  assert.deepEqual(acl, [entryOf('a', 3), ...others]);
  assert.deepEqual(withoutRights(acl, entryOf('a', 5)), [entryOf('a', 2), ...others]);
  assert.deepEqual(withoutRights(acl, entryOf('a', 3)), others);
  const long = numbers(101).map((n) => entryOf(`${n}`));
  checkAclLength(long.slice(1));
  assert.throws(() => checkAclLength(long), { reason: 'LimitExceeded' });
});

test('a new key inherits from its longest prefix, its directory or its bucket', async () => {
  const namesFor = async (key: string, settings: object) => {
    const rows = new MemoryRows();
    const bucket = rows.newBucket({ layout: 'directories', ...settings });
    for (const prefix of ['p/', 'p/q/']) {
      rows.put(PREFIX_ACLS, childKey(bucket.id, prefix), [defaultOf(prefix), entryOf('unused')]);
    }
    const directory = { id: 50, ms: 0, owner: 'ann', size: 0, kind: 'directory' } as const;
    rows.put(KEYS, childKey(bucket.id, 'd'), { ...directory, acl: [defaultOf('d')] });
    await rows.write(bucket, key);
    return (await findSlot(rows, bucket, key))?.row?.acl?.map(({ name }) => name);
  };
  assert.deepEqual(await namesFor('p/q/r/k', { prefixAcls: 2 }), ['ann', 'p/q/']);
  assert.deepEqual(await namesFor('p/k', { prefixAcls: 2 }), ['ann', 'p/']);
  assert.deepEqual(await namesFor('k', { prefixAcls: 2 }), undefined);
  assert.deepEqual(await namesFor('d/new/k', { hasDirectoryDefaults: true }), ['ann', 'd']);
  assert.deepEqual(await namesFor('k', { acl: [defaultOf('bucket')] }), ['ann', 'bucket']);
});
