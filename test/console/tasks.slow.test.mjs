/** The web console in Chromium: whole tasks of someone who owns one server. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { mkdtempSync, renameSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { S3 } from '@aws-sdk/client-s3';
import { startObjectStore } from 'kontiki-objectstore';
import { MARKUP, open, options, useBrowser } from './console-window.mjs';

useBrowser();

const Bucket = 'files';

/** A store with the bucket `files`, and the window of its administrator. */
async function start(t, optionsIn = () => ({})) {
  const folder = mkdtempSync(`${tmpdir()}/kontiki-console-`);
  const given = { console: { port: 0 }, buckets: [Bucket], ...optionsIn(folder) };
  const store = await startObjectStore(given);
  const s3 = new S3(store.config);
  t.after(async () => {
    s3.destroy();
    await store.close();
    rmSync(folder, { recursive: true });
  });
  const window = await open(t, store.node.consoleUrl);
  await window.logIn(store.config.credentials);
  const go = (hash) => window.page.goto(`${store.node.consoleUrl}/#/${hash}`);
  return { ...window, store, s3, go };
}

test('versions are deleted, a bucket is emptied, and the log says by whom', options, async (t) => {
  const window = await start(t, (folder) => ({ audit: { file: `${folder}/audit.log` } }));
  const { page, role, see, submit, inspect, s3, go } = window;
  await s3.putBucketVersioning({ Bucket, VersioningConfiguration: { Status: 'Enabled' } });
  for (const Key of ['a', 'a', 'ab', 'b', 'dir/c']) await s3.putObject({ Bucket, Key, Body: Key });
  await s3.deleteObject({ Bucket, Key: 'b' });
  await go('browse?bucket=files&view=versions');
  for (const name of ['a', 'b']) await role('checkbox', `Select ${name}`).check();
  await inspect('versions');
  await role('button', 'Delete all versions of 2 selected').click();
  await page.getByLabel('I understand this').check();
  await inspect('delete-all-versions');
  await submit();
  await see('Finished: 2 deleted');
  const { Versions, DeleteMarkers } = await s3.listObjectVersions({ Bucket });
  assert.deepEqual([Versions.map(({ Key }) => Key), DeleteMarkers], [['ab', 'dir/c'], undefined]);
  await role('button', 'Close the progress').click();
  await role('button', 'History').click();
  await role('row', /Delete.*\ba\b/).waitFor();

  await go('buckets');
  await role('button', 'Delete files').click();
  await role('button', 'Empty the bucket').click();
  await page.getByLabel('Type the name').fill('file');
  await page.keyboard.press('Enter');
  await see('Type files to empty it');
  await page.getByLabel('Type the name').fill('files');
  await inspect('empty-bucket');
  await submit();
  await see('Finished: 2 deleted');
  await role('button', 'Close the progress').click();
  await role('button', 'Delete files').click();
  await submit();
  await see('No buckets yet');

  await role('link', 'Audit log').click();
  await role('row', /EmptyBucket.*dir\/c/).waitFor();
  await inspect('audit');
  assert.deepEqual(window.problems, []);
});

test('the newest backup is found, previewed and renamed', options, async (t) => {
  const { page, problems, role, see, submit, inspect, store, s3, go } = await start(t);
  const day = (n) => `db-${new Date(Date.UTC(2026, 0, n)).toISOString().slice(0, 10)}.json`;
  await Promise.all(
    Array.from({ length: 120 }, (_, n) =>
      store.client.put(Bucket, day(n + 1), 'x'.repeat(200 - n)),
    ),
  );
  const Body = gzipSync('{"rows": 7}');
  await s3.putObject({ Bucket, Key: day(360), Body, ContentEncoding: 'gzip', Tagging: 'a=b' });
  const first = (name) => page.locator('tbody tr:first-child').getByText(name).waitFor();
  await go('browse?bucket=files');
  await page.getByLabel('Order').selectOption('Newest first');
  await first(day(360));
  await inspect('newest-first');
  await page.getByLabel('Order').selectOption('Largest first');
  await first(day(1));
  await page.getByLabel('Search in names').fill('2026-12');
  await first(day(360));

  await role('link', day(360)).click();
  await see('{"rows": 7}');
  await role('region', 'Details').getByText('gzip').waitFor();
  await role('button', 'Rename').click();
  await page.getByLabel('New name').fill(day(1));
  await page.keyboard.press('Enter');
  await role('alert').getByText('exists').waitFor();
  await page.getByLabel('New name').fill('kept/last.json');
  await inspect('rename');
  await submit();
  await role('heading', 'last.json').waitFor();
  const { ContentEncoding, TagCount } = await s3.getObject({ Bucket, Key: 'kept/last.json' });
  assert.deepEqual([ContentEncoding, TagCount], ['gzip', 1]);
  await assert.rejects(s3.headObject({ Bucket, Key: day(360) }), { name: 'NotFound' });
  assert.deepEqual(problems, []);
});

async function addUser({ page, role, submit, store }, t, name, choosePolicy) {
  await role('link', 'Users').click();
  await role('button', 'New user').click();
  await role('textbox', 'Name').fill(name);
  await page.getByLabel('Secret key').fill('secret-of-user');
  await choosePolicy();
  await submit();
  const window = await open(t, store.node.consoleUrl);
  await window.logIn({ accessKeyId: name, secretAccessKey: 'secret-of-user' });
  return window;
}

test('a user with one folder, a reader and an application get to work', options, async (t) => {
  const root = await start(t);
  const { page, role, see, submit, inspect, store } = root;
  await store.client.put(Bucket, 'home/ann/note.txt', 'text');
  const home = `home/\${aws:username}/*`;
  const Condition = { StringLike: { 's3:prefix': home } };
  const Statement = [
    { Effect: 'Allow', Action: 's3:ListBucket', Resource: 'arn:aws:s3:::files', Condition },
    { Effect: 'Allow', Action: 's3:GetObject', Resource: `arn:aws:s3:::files/${home}` },
  ];
  await role('link', 'Policies').click();
  await role('button', 'New policy').click();
  await role('textbox', 'Name').fill('home');
  await page.locator('textarea').fill(JSON.stringify({ Version: '2012-10-17', Statement }));
  await submit();
  const ann = await addUser(root, t, 'ann', () => role('checkbox', 'home').check());
  await ann.role('link', 'files/home/ann/').waitFor();
  assert.equal(await ann.page.locator('tbody tr').count(), 1);
  await ann.inspect('places');
  await ann.role('link', 'files/home/ann/').click();
  await ann.role('link', 'note.txt').waitFor();

  const reader = await addUser(root, t, 'reader', async () => {
    await role('checkbox', 'readonly').check();
    await see('cannot list a bucket');
    await inspect('readonly');
    await role('button', 'Use browse-and-read instead').click();
    await role('checkbox', 'browse-and-read').waitFor();
  });
  for (const name of ['files', 'home/']) await reader.role('link', name).click();

  await role('link', 'Access keys').click();
  await role('button', 'New key').click();
  await page.getByLabel('User or application').fill('restic');
  await role('checkbox', 'files').check();
  await inspect('application-key');
  await role('button', 'Create key').click();
  const [endpoint, accessKeyId, secretAccessKey] = await Promise.all(
    ['S3 endpoint', 'Access key', 'Secret key'].map((name) => role('textbox', name).inputValue()),
  );
  await inspect('key-is-ready');
  await store.client.createBucket('other');
  const s3 = new S3({ ...store.config, endpoint, credentials: { accessKeyId, secretAccessKey } });
  t.after(() => s3.destroy());
  await s3.putObject({ Bucket, Key: 'k', Body: 'x' });
  assert.equal((await s3.listObjectsV2({ Bucket })).KeyCount, 2);
  assert.deepEqual(
    (await s3.listBuckets({})).Buckets.map(({ Name }) => Name),
    [Bucket],
  );
  await assert.rejects(s3.listObjectsV2({ Bucket: 'other' }), { name: 'AccessDenied' });
  await assert.rejects(s3.deleteBucket({ Bucket }), { name: 'AccessDenied' });
  assert.deepEqual(
    [root, ann, reader].flatMap(({ problems }) => problems),
    [],
  );
});

test('the overview shows drives, and redundancy is an informed choice', options, async (t) => {
  const { page, problems, role, see, submit, inspect, store, go } = await start(t, (folder) => ({
    disks: [1, 2, 3, 4].map((n) => `${folder}/drive${n}`),
    redundancy: 'rs-2-2',
  }));
  await store.client.put(Bucket, 'film', randomBytes(3 << 20));
  await role('region', 'Drives')
    .getByRole('row', { name: /drive4.*Healthy/ })
    .waitFor();
  await see('Room for objects');
  await see('3 MiB');
  await see('Last backup');
  await see('Recent traffic of all drives');
  await inspect('overview');
  const plain = await page.locator('main :is(.stats, .card)').allInnerTexts();
  assert.doesNotMatch(plain.join(), /datanode|container|replica|\bOM\b|SCM/i);
  await role('link', 'Internals').click();
  await see('Storage container manager');
  await inspect('internals');
  await role('link', 'Nodes').click();
  await see('4 disks');
  await inspect('nodes');
  await go('object?bucket=files&key=film');
  await see(/drive\d/);
  await inspect('object');

  await go('buckets');
  await role('button', 'New bucket').click();
  await role('textbox', 'Name').fill('safe');
  await role('radio', /^As the whole store: rs-2-2 .* takes 2 GiB/).waitFor();
  await role('radio', /^mirror-3 .* takes 3 GiB/).check();
  await inspect('redundancy');
  await submit();
  await role('button', 'Settings of safe').click();
  await see('stored with mirror-3');
  assert.deepEqual(problems, []);
});

test('a bucket gets CORS rules, events and tags', options, async (t) => {
  const { page, problems, role, see, submit, inspect, store, s3, go } = await start(t);
  const press = (region, name) => role('region', region).getByRole('button', { name }).click();
  // No object is written, so the webhook is never called.
  await store.client.admin.putWebhook({ name: 'indexer', url: store.node.consoleUrl });
  await go('settings?bucket=files');
  await press('CORS', 'New rule');
  await page.getByLabel('Origins').fill('https://app.example.com/');
  await role('checkbox', 'PUT').check();
  await inspect('cors');
  await submit();
  await role('cell', 'GET, HEAD, PUT').waitFor();
  const [rule] = (await s3.getBucketCors({ Bucket })).CORSRules;
  assert.deepEqual(rule.AllowedOrigins, ['https://app.example.com']);

  await press('Events', 'New rule');
  await role('textbox', 'Webhook').fill('unknown');
  await page.keyboard.press('Enter');
  await role('alert').getByText('no webhook').waitFor();
  await role('textbox', 'Webhook').fill('indexer');
  await page.getByLabel('end with').fill('.jpg');
  await inspect('events');
  await submit();
  await see('*.jpg');
  const [queue] = (await s3.getBucketNotificationConfiguration({ Bucket })).QueueConfigurations;
  assert.deepEqual(queue.Events, ['s3:ObjectCreated:*']);

  await press('Tags', 'Edit');
  await page.getByLabel('Name 1').fill('team');
  await page.getByLabel('Value 1').fill(MARKUP);
  await submit();
  await see(`team: ${MARKUP}`);
  await role('region', 'Events').scrollIntoViewIfNeeded();
  await inspect('settings');
  assert.deepEqual((await s3.getBucketTagging({ Bucket })).TagSet, [
    { Key: 'team', Value: MARKUP },
  ]);

  for (const region of ['CORS', 'Events']) {
    await press(region, 'Delete');
    await submit();
  }
  await see('No webhook hears');
  await assert.rejects(s3.getBucketCors({ Bucket }), { name: 'NoSuchCORSConfiguration' });
  assert.deepEqual(problems, []);
});

test('the pages say up to when the copy at a second site is complete', options, async (t) => {
  let url;
  const { page, see, inspect, store, go } = await start(t, (folder) => {
    url = mkdtempSync(`${folder}/copy-`);
    return {};
  });
  await see('objects exist only here');
  const { site } = store.client.admin;
  await site.set({ url, key: randomBytes(32).toString('base64'), except: [Bucket] });
  await site.sync();
  await see(/^complete up to .*\d.*, without files$/);
  assert.equal(await page.getByText('objects exist only here').count(), 0);
  renameSync(url, `${url}.away`);
  await assert.rejects(site.sync(), /there is no copy/);
  await see(/^the last round has failed; complete up to /);
  await inspect('overview-with-copy');
  await go('operations');
  await see('Copy complete up to');
  await see(`${url}; without files; the last round has failed`);
  await inspect('operations-with-copy');
});
