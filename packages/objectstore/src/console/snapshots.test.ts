import assert from 'node:assert/strict';
import { test } from 'node:test';
import { eventually } from 'kontiki/testing';
import { startObjectStore } from '../node/embedded.js';
import { type ConsoleUser, logIn } from './session.test-support.js';

test('an owner creates and browses snapshots, and only an administrator changes them', async () => {
  await using store = await startObjectStore({ console: { port: 0 } });
  const admin = await logIn(store, { user: 'admin', isAdmin: true });
  const owner = await logIn(store, { user: 'ann' });
  const stranger = await logIn(store, { user: 'bob' });
  const [bucket, name] = ['data', 'one'];
  const act = (user: ConsoleUser, action: object) =>
    user.statusOf('POST store/snapshots', { bucket, ...action });
  const list = async (user: ConsoleUser) =>
    (await user.call('GET store/snapshots', { bucket })).json;
  await owner.call('POST store/buckets', { name: bucket });
  await store.client.put(bucket, 'key', 'text');
  assert.equal(await act(stranger, { action: 'create', name }), 403);
  assert.equal(await act(owner, { action: 'create', name }), 200);
  await store.client.delete(bucket, 'key');

  const { items, canCreate, canManage } = await list(owner);
  assert.deepEqual([items[0].name, items[0].objects, canCreate, canManage], [name, 1, true, false]);
  const { json } = await owner.call('GET store/objects', { bucket, prefix: '.snapshot/one/' });
  assert.deepEqual([json.items[0].key, json.bucket.canWrite], ['.snapshot/one/key', false]);
  assert.equal(
    await owner.statusOf('POST store/downloads', { bucket, key: json.items[0].key }),
    200,
  );
  const changes = await owner.call('GET store/changes', { bucket, name });
  assert.deepEqual(changes.json.items, [{ kind: 'deleted', key: 'key', to: null }]);
  assert.equal(await stranger.statusOf('GET store/changes', { bucket, name }), 403);
  assert.equal(await stranger.statusOf('GET store/snapshots', { bucket }), 403);

  const restore = { action: 'restore', name, prefix: '', confirm: true };
  const remove = { action: 'delete', name, confirm: true };
  const schedule = { action: 'schedule', schedule: { everyMinutes: 60, keep: 3 } };
  for (const action of [restore, remove, schedule]) assert.equal(await act(owner, action), 403);
  assert.equal(await act(admin, { action: 'delete', name }), 400);
  assert.equal(await act(admin, restore), 200);
  await eventually(
    'the restore ends',
    async () => (await store.client.snapshots.latestRestore(bucket))?.finishedMs,
    30_000,
  );
  assert.equal(`${await store.client.getBytes(bucket, 'key')}`, 'text');
  assert.equal(await act(admin, remove), 200);
  assert.equal(await act(admin, remove), 404);
  assert.equal(await act(admin, schedule), 200);
  assert.deepEqual((await list(admin)).schedule, schedule.schedule);
});
