/** Deleting, undeleting and restoring through the console's API. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { after, test } from 'node:test';
import { planUndeletion } from '../client/keys/undeletion.js';
import { ARN, keyPolicy } from '../model/access/policies.test-support.js';
import { startObjectStore } from '../node/embedded.js';
import { logInAsUser } from './session.test-support.js';

const store = await startObjectStore({
  console: { port: 0 },
  masterKeys: [randomBytes(32).toString('base64')],
});
after(() => store.close());
const { client } = store;
const all = { Action: 's3:*', Resource: '*' };
const user = await logInAsUser(
  store,
  'editor',
  keyPolicy(all, { ...all, Effect: 'Deny', Resource: `${ARN}*/f/secret` }),
);
const set = (bucket, settings) => client.updateBucket(bucket, { set: settings });
const list = async (bucket, more) =>
  (await user.call('GET store/objects', { bucket, limit: 1000, ...more })).json;

async function batch(action, bucket, path) {
  const total = [0];
  for (let page = {}; page !== null; ) {
    const { status, json } = await user.call('POST store/objects', {
      action,
      bucket,
      path,
      ...page,
    });
    if (status !== 200) return status;
    total[0] += json.done;
    total.push(...json.failures.map(({ key }) => key));
    page = json.next && { cursor: json.next };
  }
  return total;
}

test('a folder of several pages is deleted and undeleted, apart from what is denied', async () => {
  await client.createBucket('kept');
  const keys = ['f', 'f2/a', 'f/secret', ...Array.from({ length: 510 }, (_, n) => `f/${n}`)];
  await Promise.all(keys.map((key) => client.put('kept', key, '')));
  assert.deepEqual(
    [await batch('hide', 'kept', 'f/'), await batch('delete', 'kept', '')],
    [409, 400],
  );
  await set('kept', { versioning: 'enabled' });
  assert.deepEqual(await batch('hide', 'kept', 'f/'), [510, 'f/secret']);
  await client.delete('kept', 'f/1');
  await client.delete('kept', 'f/2');
  const { items } = await list('kept', { prefix: 'f/1', deleted: true });
  assert.deepEqual([items.length, items.every((one) => one.isDeleteMarker)], [111, true]);
  assert.deepEqual(
    [await batch('undelete', 'kept', 'f/1'), await batch('undelete', 'kept', 'f/')],
    [[1], [509]],
  );
  assert.equal((await list('kept', { prefix: 'f/', versions: true })).items.length, 511);
  assert.deepEqual((await list('kept')).folders, ['f/', 'f2/']);
});

test('all versions go, over several pages, apart from what is denied or locked', async () => {
  await client.createBucket('past');
  await set('past', { versioning: 'enabled' });
  const keys = ['a', 'ab', 'f/a', 'f/held', 'f/secret', 'f/z', 'g'];
  const many = ['a', 'f/m'].flatMap((key) => Array.from({ length: 510 }, () => key));
  await Promise.all([...keys, ...many].map((key) => client.put('past', key, '')));
  await client.delete('past', 'f/a');
  await set('past', { objectLock: {} });
  const held = { bucket: 'past', key: 'f/held' };
  const { revision } = (await user.call('GET store/object', held)).json.current;
  await user.call('POST store/object', { action: 'setLegalHold', ...held, revision, isOn: true });
  const left = async (prefix) =>
    (await list('past', { prefix, versions: true })).items.map(({ key }) => key);
  assert.deepEqual(
    [await batch('purge', 'past', ''), await batch('empty', 'past', 'f/')],
    [400, 400],
  );
  assert.deepEqual([await batch('purge', 'past', 'a'), await left('')], [[1], ['ab', 'g']]);
  assert.deepEqual(await batch('empty', 'past'), [5, 'f/held', 'f/secret']);
  assert.deepEqual([await left(''), await left('f/')], [[], ['f/held', 'f/secret']]);
});

test('an interrupted deletion of all versions makes no old version current', async () => {
  await client.createBucket('long');
  await set('long', { versioning: 'enabled' });
  await Promise.all(Array.from({ length: 510 }, () => client.put('long', 'k', '')));
  await client.delete('long', 'k');
  const step = { action: 'purge', bucket: 'long', path: 'k' };
  assert.notEqual((await user.call('POST store/objects', step)).json.next, null);
  assert.deepEqual((await list('long')).items, []);
  assert.deepEqual(await batch('purge', 'long', 'k'), [1]);
  assert.deepEqual((await list('long', { versions: true })).items, []);
});

test('a rename takes the rights to both names, and replaces nothing', async () => {
  await client.createBucket('names', { layout: 'directories' });
  for (const key of ['a', 'b', 'f/secret']) await client.put('names', key, key);
  const rename = (key, to) =>
    user.statusOf('POST store/object', { action: 'rename', bucket: 'names', key, to });
  const refused = [
    ['a', 'b'],
    ['a', 'a'],
    ['a', 'f/secret'],
    ['a', 'folder/'],
    ['f/secret', 'c'],
    ['none', 'c'],
  ];
  assert.deepEqual(
    await Promise.all(refused.map((names) => rename(...names))),
    [409, 409, 403, 400, 403, 404],
  );
  assert.equal(await rename('a', 'g/h/a'), 200);
  assert.equal(`${await client.getBytes('names', 'g/h/a')}`, 'a');
  await client.delete('names', 'f/secret');
  assert.deepEqual(await batch('empty', 'names'), [2]);
  await client.deleteBucket('names');
});

test('a page of versions may end among the markers of a key', () => {
  const plan = (text) =>
    planUndeletion({
      isTruncated: true,
      items: text.split(' ').map(([key, kind]) => ({ key, isDeleteMarker: kind === '-' })),
    });
  const { markers, after } = plan('a- b- b- b+ b- b+ c+ c- c+ d-');
  assert.deepEqual([[...markers.values()].flat().map(({ key }) => key), after], [['b', 'b'], 'c']);
  assert.equal(plan('a- a-').buried, 'a');
});

test('in a bucket of directories, the empty ones go too', async () => {
  await client.createBucket('tree', { layout: 'directories' });
  for (const key of ['f/a/b/c', 'f/secret', 'g/a/b', 'g/c/d', 'h/a'])
    await client.put('tree', key, '');
  assert.equal(await user.statusOf('PUT store/object', { bucket: 'tree', key: 'g/empty/' }), 200);
  assert.deepEqual(
    [await batch('delete', 'tree', 'g/'), await batch('delete', 'tree', 'f/')],
    [[2], [1, 'f/secret', 'f/']],
  );
  assert.deepEqual(await batch('delete', 'tree', 'h/a/'), [0]);
  assert.deepEqual((await list('tree')).folders, ['f/', 'h/']);
});

test('a restore destroys no version and encrypts, and an edit undoes no other', async () => {
  const object = { bucket: 'history', key: 'k' };
  await client.createBucket('history');
  await set('history', { versioning: 'enabled' });
  const { versionId } = await client.put('history', 'k', 'old', { tags: { a: 'b' } });
  await set('history', { versioning: 'suspended' });
  await client.put('history', 'k', 'new');
  const current = async () => (await user.call('GET store/object', object)).json.current;
  const change = (fields) => user.statusOf('POST store/object', { ...object, ...fields });
  const { revision } = await current();
  assert.equal(await change({ action: 'restore', versionId }), 409);
  await client.admin.declare({ buckets: [{ name: 'history', versioning: true, encrypted: true }] });
  assert.equal(await change({ action: 'restore', versionId }), 200);
  assert.equal(await change({ action: 'setTags', revision, tags: [] }), 409);
  const { encryption, tags } = await current();
  assert.deepEqual(
    [encryption, tags, `${await client.getBytes('history', 'k')}`],
    ['store', [['a', 'b']], 'old'],
  );
});
