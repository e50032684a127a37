import assert from 'node:assert/strict';
import { test } from 'node:test';
import { WriteView } from '../db/view.js';
import { allBlocks, newBucket, refused, stillOm } from './fixture.test-support.js';

const owner = 'ann';

test('files and directories exclude each other', async () => {
  await using om = await stillOm();
  const bucket = await newBucket(om, 'directories');
  const mkdir = (key: string) => om.call('createDirectory', { ...bucket.ref, key, owner });
  await bucket.put('a/b/file');
  for (const key of ['a/b', 'a/c/d', '']) {
    await mkdir(key);
    assert.equal((await bucket.get(key)).isDirectory, true);
  }
  await refused(mkdir('a/b/file'), 'KeyExists');
  await refused(mkdir('a/b/file/x'), 'KeyExists');
  await refused(bucket.put('a/b'), 'NotAFile');
  await refused(bucket.put('a/b/file/x'), 'NotADirectory');
  await refused(bucket.get('a/b/file/'), 'NoSuchKey');
  for (const key of ['/a', 'x/', 'a//b', 'a/../b', '.'])
    await refused(bucket.put(key), 'InvalidName');

  await bucket.put('folder/', { data: { size: 0, blocks: [] } });
  const lookup = async (key: string) => (await om.call('lookup', { ...bucket.ref, key })).key;
  assert.equal((await lookup('folder/'))?.isDirectory, true);
  assert.equal(await lookup('folder'), undefined);
  assert.deepEqual(await bucket.keys(), ['a/b/file']);
  const flat = await newBucket(om);
  await refused(om.call('createDirectory', { ...flat.ref, key: 'a', owner }), 'NotSupported');
});

test('opening a file follows the rules of Hadoop', async () => {
  await using om = await stillOm();
  const { ref, put } = await newBucket(om, 'directories');
  await put('d/f');
  const open = (key: string, overwrite: boolean, parents: boolean) =>
    om.call('openKey', { blockCount: 1, target: { ...ref, key, file: { overwrite, parents } } });
  await refused(open('d/f', false, true), 'KeyExists');
  await refused(open('d', true, true), 'NotAFile');
  await refused(open('d/f/g', true, true), 'NotADirectory');
  await refused(open('e/f', true, false), 'NoSuchDirectory');
  await open('d/f', true, false);
  await open('e/f', false, true);
  assert.equal((await om.call('getStatistics', {})).openKeys, 2);
});

test('a directory lists its children by name, from an inclusive path', async () => {
  await using om = await stillOm();
  const { ref, put } = await newBucket(om, 'directories');
  for (const key of ['d/a/x', 'd/a-b', 'd/a0', 'e']) await put(key);
  const list = async (key: string, from = '', limit = 9) => {
    const page = await om.call('listDirectory', { ...ref, key, from, limit, withBlocks: true });
    return (
      page.items.map((item) => `${item.key}:${item.blocks.length}`).join() +
      (page.isTruncated ? '+' : '')
    );
  };
  assert.equal(await list(''), 'd:0,e:1');
  assert.equal(await list('d', '', 2), 'd/a:0,d/a-b:1+');
  assert.equal(await list('d', 'd/a-b', 2), 'd/a-b:1,d/a0:1');
  assert.equal(await list('d', 'e'), '');
  assert.equal(await list('e'), 'e:1');
  await refused(list('x'), 'NoSuchKey');
});

test('renaming moves a key or a whole directory, or is refused', async () => {
  await using om = await stillOm();
  const bucket = await newBucket(om, 'directories');
  for (const key of ['a/b/1', 'a/2', 'c/3', 'f']) await bucket.put(key);
  const rename = (key: string, to: string, overwrite = true) =>
    om.call('renameKey', { ...bucket.ref, key, to, overwrite });
  await refused(rename('x', 'y'), 'NoSuchKey');
  await refused(rename('a', 'x/y'), 'NoSuchDirectory');
  await refused(rename('a', 'a/b/z'), 'InvalidArgument');
  await refused(rename('f', 'a/2', false), 'KeyExists');
  await refused(rename('f', 'c'), 'NotAFile');
  await refused(rename('c', 'f'), 'NotADirectory');
  await refused(rename('a', 'c'), 'DirectoryNotEmpty');
  await rename('f', 'f');
  await rename('f', 'a/2');
  await rename('a', 'c/a');
  assert.deepEqual(await bucket.keys(), ['c/3', 'c/a/2', 'c/a/b/1']);
  assert.deepEqual(await bucket.usage(), [3, 30]);
});

test('a recursive delete is a small write, and its contents are freed in steps', async (t) => {
  await using om = await stillOm({ maintenanceStepRows: 7, deletionGraceMs: 0 });
  const bucket = await newBucket(om, 'directories');
  for (let n = 0; n < 60; n++) await bucket.put(`top/${n % 3}/${n}`);
  assert.equal((await bucket.delete('top')).error?.reason, 'DirectoryNotEmpty');
  const deletes = t.mock.method(WriteView.prototype, 'delete');
  await bucket.delete('top', { recursive: true });
  assert.ok(deletes.mock.callCount() < 10);
  assert.deepEqual([await bucket.keys(), await bucket.usage()], [[], [0, 0]]);
  await om.call('deleteBucket', bucket.ref);
  await om.call('collectGarbage', { budget: 7 });
  await om.call('collectGarbage', { budget: 7 });
  assert.equal((await allBlocks(om)).filter(({ state }) => state === 'deleting').length, 7);
  await om.maintain();
  assert.equal(om.scm.deleted.length, 60);
  assert.equal((await om.call('getStatistics', {})).pendingDeletions, 0);
});
