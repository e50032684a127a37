import assert from 'node:assert/strict';
import { test } from 'node:test';
import { newBucket, stillOm, written } from '../../om/fixture.test-support.js';
import { changesByPath } from './snapshot-changes.js';

async function setUp() {
  const om = await stillOm();
  const bucket = await newBucket(om, 'directories');
  const { ref } = bucket;
  const put = async (key: string) => bucket.put(key, { data: await written(om, 3) });
  for (const key of ['d/a', 'd/a.b', 'd/e/x', 'd/z', 'd.txt', 'other/k']) await put(key);
  await om.call('createSnapshot', { ...ref, name: 'one' });
  await bucket.delete('d', { recursive: true });
  await om.call('restoreSnapshot', { ...ref, name: 'one' });
  await om.call('continueRestore', { ...ref, budget: 10_000 });
  const changes = async (more: { to?: string; prefix?: string } = {}) => {
    const range = { ...ref, from: 'one', ...more };
    const found = [];
    for await (const { type, key, to } of changesByPath({ om, range, signal: undefined })) {
      found.push([type, key, to].join(' ').trim());
    }
    return found.sort();
  };
  const rename = (key: string, to: string) => om.call('renameKey', { ...ref, key, to });
  return { om, bucket, put, rename, changes };
}

test('a directory that was restored does not differ from its snapshot', async () => {
  const { om, changes } = await setUp();
  await using _ = om;
  for (const prefix of ['', 'd', 'd/', 'd/e/']) assert.deepEqual(await changes({ prefix }), []);
});

test('changes in a restored directory are found by path, with renames across it', async () => {
  const { om, bucket, put, rename, changes } = await setUp();
  await using _ = om;
  await put('d/a');
  await put('d/e/new');
  await bucket.delete('d/z');
  await rename('d.txt', 'd/in');
  await rename('d/a.b', 'out');
  await rename('other/k', 'other/l');
  const inside = ['create d/e/new', 'create d/in', 'delete d/a.b', 'delete d/z', 'modify d/a'];
  const outside = ['create out', 'delete d.txt', 'modify other', 'rename other/k other/l'];
  await om.call('createSnapshot', { ...bucket.ref, name: 'two' });
  assert.deepEqual(await changes(), [...inside, ...outside].sort());
  assert.deepEqual(await changes({ prefix: 'd/' }), inside);
  await put('d/e/late');
  assert.deepEqual(await changes({ to: 'two', prefix: 'd/e/' }), ['create d/e/new']);
});
