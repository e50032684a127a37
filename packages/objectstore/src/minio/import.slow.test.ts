/** Imports the drives that a real MinIO has written into a store in this process. */
import assert from 'node:assert/strict';
import { copyFileSync, readdirSync, rmSync, statfsSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { applyDeclarations } from '../client/access/apply-declarations.js';
import { startObjectStore } from '../node/embedded.js';
import type { Identities } from './identities.js';
import { discardUnfinished, Importer } from './importer.js';
import { clientOf, objectRepliesOf, ROOT, settingRepliesOf } from './test/content.test-support.js';
import { assertSameReplies } from './test/differences.test-support.js';
import { readFixture } from './test/fixture.test-support.js';
import {
  drivesFor,
  importWarnings,
  inventoryOf,
  leftOutIn,
  runImport,
  runVerify,
} from './test/importing.test-support.js';

const webhooks = [{ name: 'hook', url: 'http://127.0.0.1:9/events' }];
const newStore = () => startObjectStore({ accessKey: ROOT, declarations: { webhooks } });

/** Options that interrupt the copy after this many object versions. */
function stoppingAfter(count: number) {
  const controller = new AbortController();
  let left = count;
  return {
    signal: controller.signal,
    onProgress({ objects = 0 }) {
      left -= objects;
      if (left === 0) controller.abort(new Error('interrupted'));
    },
  };
}

test('an import that was interrupted shows nothing, resumes, and replies as MinIO', async (t) => {
  const drives = drivesFor(t);
  await using store = await newStore();
  const { objects, settings } = readFixture();
  for (const count of [7, 30]) {
    await assert.rejects(runImport(store, drives, stoppingAfter(count)), /interrupted/);
    assert.deepEqual(await store.client.listBuckets(), []);
  }
  const unfinished = async () =>
    (await store.client.admin.status()).findings.filter(({ code }) => code === 'ImportUnfinished');
  assert.deepEqual(
    (await unfinished()).map(({ fields }) => fields?.bucket),
    ['history'],
  );
  const { leftOut } = await runImport(store, drives.toReversed());
  assert.deepEqual([leftOut, await unfinished()], [[], []]);
  assertSameReplies(await objectRepliesOf(store.endpoint), objects);
  assertSameReplies(await settingRepliesOf(store.endpoint), settings);
  const { top } = objects['list plain'] as { top: { Key: string; LastModified: string }[] };
  for (const { Key, LastModified } of top) {
    assert.equal((await store.client.head('plain', Key))?.modifiedMs, Date.parse(LastModified));
  }
  const { items } = await store.client.admin.cluster.om.call('listWebhooks', {});
  assert.deepEqual(
    items.map(({ name, hasToken }) => `${name} ${hasToken}`),
    ['hook undefined', 'stored true'],
  );

  await store.client.delete('plain', 'grown');
  await store.client.deleteBucket('nothing');
  await store.client.admin.revokeAccessKey('bob');
  const again = await runImport(store, drives);
  assert.deepEqual([again.leftOut, again.space.neededBytes], [[], 0]);
  assert.ok(again.remarks.some(({ subject }) => subject === "MinIO's users and their rights"));
  assert.equal(await store.client.head('plain', 'grown'), undefined);
  assert.equal((await store.client.listBuckets()).length, 3);
  assert.ok(!(await store.client.admin.listAccessKeys()).some(({ id }) => id === 'bob'));
  await runImport(store, drives, { again: ['nothing'] });
  assert.equal((await store.client.listBuckets()).length, 4);
});

test('a right that MinIO has withdrawn between two first starts is gone (O-100e)', async (t) => {
  const { inventory, remarks, report } = await inventoryOf(drivesFor(t, /nothing/));
  await using store = await newStore();
  const { admin } = store.client;
  const { om } = admin.cluster;
  const attempt = async (identities: Identities): Promise<Importer> => {
    const options = { report, signal: t.signal, isFirstStart: true };
    const importer = new Importer(admin.cluster, { ...inventory, identities }, options);
    await importer.prepare();
    await importer.copy(() => undefined);
    await importer.importIdentities();
    return importer;
  };
  const keys = async (): Promise<string[]> =>
    (await om.call('listAccessKeys', { limit: 100 })).items
      .filter(({ id }) => id !== ROOT.id)
      .map(({ id, policyNames = [], groups = [] }) => [id, ...policyNames, ...groups].join(' '));
  await attempt(inventory.identities);
  assert.ok((await keys()).includes('bob readwrite limited'));
  const text = inventory.identities.policies.get('no-history') ?? '';
  const later = await attempt({
    policies: new Map([['team', text]]),
    groups: [],
    users: [{ id: 'bob', secret: 'rotated-secret', policyNames: ['team'], groups: [] }],
    accounts: [],
    providers: [],
    webhooks: [],
  });
  assert.deepEqual([leftOutIn(remarks), await keys()], [[], ['bob team']]);
  assert.equal((await admin.getAccessKey('bob')).secret, 'rotated-secret');
  const policies = await om.call('listPolicies', { limit: 100 });
  assert.deepEqual(
    policies.items.map((one) => [one.name, one.text]),
    [['team', text]],
  );
  assert.deepEqual((await om.call('listGroups', { limit: 100 })).items, []);
  assert.deepEqual(
    (await om.call('listWebhooks', {})).items.map(({ name }) => name),
    ['hook'],
  );

  // Once a bucket has appeared, clients may have used the store, so its own changes count.
  await later.publish();
  await admin.revokeAccessKey('bob');
  await attempt(inventory.identities);
  assert.ok(!(await keys()).some((one) => one.startsWith('bob')));
});

test('what the store has is neither changed nor opened to the imported users', async (t) => {
  const drives = drivesFor(t, /plain|nothing/);
  await using store = await newStore();
  const { client } = store;
  await client.createBucket('plain');
  await client.put('plain', 'grown', 'mine');
  await client.admin.createAccessKey({ user: 'someone', id: 'dave', secret: 'another-secret' });
  const { leftOut } = await runImport(store, drives);
  assert.deepEqual(leftOut, [
    'the bucket plain',
    'the service account alice-app',
    'the service account alice-narrow',
    'the service account root-app',
    'the user alice',
    'the user bob',
    'the user carol',
    'the user dave',
  ]);
  assert.equal((await client.head('plain', 'grown'))?.size, 4);
  const shared = await runImport(store, drives, { sharesBuckets: true });
  assert.deepEqual(shared.leftOut, ['the bucket plain', 'the user dave']);
  assert.equal((await client.admin.getAccessKey('dave')).secret, 'another-secret');
});

test('a change at MinIO restarts an unfinished bucket, and a discard frees it', async (t) => {
  const drives = drivesFor(t, /locked/);
  await using store = await newStore();
  await assert.rejects(runImport(store, drives, stoppingAfter(5)), /interrupted/);
  const { om } = store.client.admin.cluster;
  assert.deepEqual(await discardUnfinished(om, () => true), ['locked']);
  await assert.rejects(runImport(store, drives, stoppingAfter(5)), /interrupted/);
  const remove = (key: string): void => {
    for (const drive of drives)
      rmSync(join(drive, 'locked', key), { recursive: true, force: true });
  };
  remove('kept');
  await runImport(store, drives);
  assert.equal((await store.client.getBucket('locked')).keyCount, 3);
  remove('held');
  assert.deepEqual((await runImport(store, drives)).leftOut, ['the later changes of locked']);
});

test('a version whose shards are corrupt is named, also by a later run', async (t) => {
  const drives = drivesFor(t, /history/);
  await using store = await newStore();
  for (const drive of drives.slice(1)) {
    const folder = join(drive, 'history/many');
    const data = readdirSync(folder).find((name) => name !== 'xl.meta') ?? '';
    truncateSync(join(folder, data, 'part.1'), 1000);
  }
  await assert.rejects(runImport(store, drives, stoppingAfter(12)), /interrupted/);
  for (const _ of ['first', 'later']) {
    assert.deepEqual((await runImport(store, drives)).leftOut, ['history/many']);
  }
  const s3 = clientOf(store.endpoint);
  const { Versions = [] } = await s3.listObjectVersions({ Bucket: 'history', Prefix: 'many' });
  s3.destroy();
  assert.deepEqual(
    Versions.map(({ Size }) => Size),
    [3, 2, 1, 0, 13],
  );
});

test('the free space is that of all disks, also if they are folders on one drive', async (t) => {
  const drives = drivesFor(t, /nothing/);
  await using store = await startObjectStore({ disks: drives.map((one) => join(one, '.kontiki')) });
  const { space } = await runImport(store, drives);
  const { bavail, bsize } = statfsSync(drives[0]!);
  assert.ok(space.freeBytes > (bavail * bsize) / 3, `${space.freeBytes} of ${bavail * bsize}`);
});

test('shards that are intact and on the wrong drives fail the check of the ETag', async (t) => {
  const drives = drivesFor(t, /plain/);
  await using store = await newStore();
  const [first = '', ...others] = drives.map((drive) => join(drive, 'plain/grown'));
  const shard = join(readdirSync(first).find((name) => name !== 'xl.meta') ?? '', 'part.1');
  for (const other of others) copyFileSync(join(first, shard), join(other, shard));
  assert.deepEqual((await runImport(store, drives)).leftOut, ['plain/grown']);
  assert.equal(await store.client.head('plain', 'grown'), undefined);
});

test('an imported bucket ignores the public ACL of an upload, as it did (O-100g)', async (t) => {
  await using store = await newStore();
  await runImport(store, drivesFor(t, /nothing/));
  const s3 = clientOf(store.endpoint);
  await s3.putObject({ Bucket: 'nothing', Key: 'a', Body: 'a', ACL: 'public-read' });
  assert.equal((await fetch(`${store.endpoint}/nothing/a`, { method: 'HEAD' })).status, 403);
});

test('buckets move one at a time, and the others keep their names meanwhile', async (t) => {
  const drives = drivesFor(t, /locked|history/);
  await using store = await newStore();
  const { client } = store;
  await assert.rejects(runImport(store, drives, { only: ['lokced'] }), /no bucket "lokced"/);
  const first = await runImport(store, drives, { only: ['locked'] });
  assert.deepEqual([first.leftOut, first.space.neededBytes], [[], 46 + 5 * 1024]);
  await assert.rejects(client.createBucket('history'), /is being imported/);
  assert.deepEqual(
    await applyDeclarations(client.admin.cluster.om, { buckets: [{ name: 'history' }] }),
    [],
  );
  assert.deepEqual((await runVerify(store, drives)).leftOut, ['the bucket history']);
  assert.deepEqual((await runVerify(store, drives, { only: ['locked'] })).leftOut, []);
  assert.deepEqual(await importWarnings(store), ['ImportUnfinished']);
  for (const drive of drives) rmSync(join(drive, 'locked'), { recursive: true });
  assert.deepEqual((await runImport(store, drives, { only: ['history'] })).leftOut, []);
  assert.deepEqual(
    (await client.listBuckets()).map(({ name }) => name),
    ['history', 'locked'],
  );
});
