/**
 * The web console in Chromium, against clusters of real processes. Needs a browser:
 * `/usr/bin/chromium`, or what CHROMIUM names.
 */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { after, before, test } from 'node:test';
import { eventually, ProcessCluster } from 'kontiki/testing';
import { ObjectStore, startObjectStore } from 'kontiki-objectstore';
import { StoreCluster } from 'kontiki-objectstore/testing';
import { chromium } from 'playwright-core';
import { REPOSITORY } from './lib/files.mjs';

const BROWSER = process.env.CHROMIUM ?? '/usr/bin/chromium';
const WAIT_MS = 120_000;
const options = { skip: !existsSync(BROWSER) && `no browser at ${BROWSER}`, timeout: 400_000 };
const MARKUP = '<img src=x onerror=alert(1)>';

let browser;

before(async () => {
  if (options.skip) return;
  // A sandbox of its own needs rights that containers do not have; the pages are our own.
  browser = await chromium.launch({ executablePath: BROWSER, args: ['--no-sandbox'] });
});
after(() => browser?.close());

/** A window of its own. `problems` collects script errors, alerts and foreign requests. */
async function open(t, url) {
  const context = await browser.newContext({ reducedMotion: 'reduce' });
  context.setDefaultTimeout(WAIT_MS);
  t.after(() => context.close());
  const page = await context.newPage();
  const problems = [];
  page.on('pageerror', ({ message }) => problems.push(message));
  page.on('dialog', (dialog) => {
    problems.push(`a dialog: ${dialog.message()}`);
    void dialog.dismiss();
  });
  page.on('console', (message) => {
    if (/Content Security Policy|Trusted/.test(message.text())) problems.push(message.text());
  });
  page.on('request', (request) => {
    if (new URL(request.url()).origin !== new URL(url).origin) problems.push(request.url());
  });
  await page.goto(url);
  const role = (kind, name) => page.getByRole(kind, { name, exact: typeof name === 'string' });
  const see = (text) => page.getByText(text).first().waitFor();
  return { page, problems, role, see };
}

async function assertFitsPhone(page) {
  const size = page.viewportSize();
  await page.setViewportSize({ width: 375, height: 700 });
  await eventually('nothing overflows', () =>
    page.evaluate('document.documentElement.scrollWidth <= 375'),
  );
  await page.setViewportSize(size);
}

async function startCommand(t, ...args) {
  const command = join(REPOSITORY, 'packages/console/bin/kontiki-console.js');
  const child = spawn(process.execPath, [command, '--port', '0', '--json', ...args], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const exited = once(child, 'exit');
  t.after(() => child.kill('SIGKILL'));
  for await (const line of createInterface(child.stdout))
    return { child, exited, ...JSON.parse(line) };
  throw new Error(`kontiki-console ended with ${await exited}`);
}

test('a Raft group: log in, kill the leader, lose the console', options, async (t) => {
  const cluster = await ProcessCluster.start({ stateMachine: 'counter', tls: false });
  t.after(() => cluster.kill());
  const web = await startCommand(t, '--peers', cluster.peers[0].address, '--allow-changes');
  const { page, problems, role, see } = await open(t, web.url);

  await page.getByLabel('Token').fill('not the token');
  await page.keyboard.press('Enter');
  await see('The token is wrong');
  assert.equal((await page.request.get(`${web.url}/api/raft/groups`)).status(), 401);
  await page.goto(web.loginUrl);
  await role('link', cluster.group.groupId.uuid).press('Enter');
  assert.equal(page.url().includes(web.token), false);

  const picture = role('img', /^n\d leads, and replicates to n\d, n\d$/);
  const leader = (await picture.getAttribute('aria-label')).slice(0, 2);
  await cluster.killServer(leader);
  await role('img', new RegExp(`^(?!${leader})n\\d leads`)).waitFor();
  await role('row', new RegExp(`^${leader} .* No reply`)).waitFor();
  await see(new RegExp(`^(?!${leader})n\\d became leader in term`));
  await see(`Next: start ${leader}`);
  await assertFitsPhone(page);

  await role('button', `Remove ${leader}`).click();
  await page.keyboard.press('Escape');
  await role('dialog').waitFor({ state: 'hidden' });
  await role('button', `Remove ${leader}`).click();
  // An election on a busy machine may get in the way of one attempt.
  await eventually(
    'the member is removed',
    async () => {
      const [reply] = await Promise.all([
        page.waitForResponse('**/api/raft/actions'),
        role('button', 'Remove member').click(),
      ]);
      return reply.ok() || (await reply.text()).includes('is not a member');
    },
    WAIT_MS,
  );
  await see(`${leader} left the group`);

  web.child.kill('SIGTERM');
  assert.deepEqual(await web.exited, [0, null]);
  await see('Connection lost');
  assert.equal(await page.getByText(/^(Healthy|Leader)$/).count(), 0);
  assert.deepEqual(problems, []);
});

async function downloaded({ page, role }, name) {
  const [download] = await Promise.all([
    page.waitForEvent('download'),
    role('button', name).click(),
  ]);
  return readFileSync(await download.path());
}

async function uploadAndDownload(window, store) {
  const { page, role, see } = window;
  await role('link', 'Buckets').click();
  await role('button', 'New bucket').click();
  await page.getByLabel('Name').fill('files');
  await page.getByLabel('Keep earlier versions').check();
  await role('button', 'Create bucket').click();
  await role('link', 'files').click();
  await see('Nothing here yet');
  const [first, second] = [randomBytes(3_000_000), randomBytes(1000)];
  const choose = (buffer) =>
    page.locator('input[type=file]').setInputFiles({ name: 'a.bin', mimeType: 'x/y', buffer });
  await choose(first);
  assert.ok(first.equals(await downloaded(window, 'Download a.bin')));
  await choose(second);
  await role('button', 'Replace').click();
  await see('1 of 1 uploaded');
  assert.deepEqual(await store.getBytes('files', 'a.bin'), second);
  await role('button', 'Close the uploads').click();
  await role('link', 'a.bin').click();
  await role('region', 'Replicas').getByText('127.0.0.1:').nth(2).waitFor();
  assert.equal(await role('region', 'Versions').locator('tbody tr').count(), 2);
  await role('button', 'Share').click();
  await role('button', 'Create link').click();
  const shared = await fetch(await page.getByLabel('Share link').inputValue());
  assert.deepEqual(Buffer.from(await shared.arrayBuffer()), second);
  await page.keyboard.press('Escape');
  await role('button', 'Delete').click();
  await role('dialog').getByRole('button', { name: 'Delete' }).click();
  await see('Nothing here yet');
}

async function hostileNames(window, store) {
  const { page, role } = window;
  const svg = '<svg xmlns="http://www.w3.org/2000/svg"><script>alert(2)</script></svg>';
  const keys = [`${MARKUP}/../x`, 'cod\u202egpj.exe', 'a&b=c#d%2F+?', 'w'.repeat(900)];
  for (const key of keys) await store.put('files', key, key, { metadata: { note: MARKUP } });
  const dataTransfer = await page.evaluateHandle((text) => {
    const transfer = new DataTransfer();
    transfer.items.add(new File([text], 'image.svg', { type: 'image/svg+xml' }));
    return transfer;
  }, svg);
  await eventually('the file is dropped', async () => {
    await page.dispatchEvent('main', 'drop', { dataTransfer });
    return await role('region', 'Uploads').isVisible();
  });
  await role('link', 'image.svg').waitFor();
  await role('button', /^(Close the|Cancel all) uploads$/).click();
  assert.equal(String(await downloaded(window, 'Download image.svg')), svg);
  assert.equal(String(await downloaded(window, `Download ${keys[2]}`)), keys[2]);
  await role('link', 'cod\\u202egpj.exe').waitFor();
  await assertFitsPhone(page);
  await page.getByLabel('Search by prefix').fill('<img');
  await role('link', 'image.svg').waitFor({ state: 'hidden' });
  for (const name of [`${MARKUP}/`, '../', 'x']) await role('link', name).click();
  await role('region', 'Details').getByText(MARKUP, { exact: true }).waitFor();
  assert.equal(await page.locator('main img').count(), 0);
  assert.equal(String(await downloaded(window, 'Download')), keys[0]);
}

test('the object store: files, hostile names, a lost node, a revoked key', options, async (t) => {
  const cluster = await StoreCluster.start({
    args: ['--set', 'scm.deadAfterMs=16000', '--console-allow-changes'],
  });
  t.after(() => cluster.close());
  const store = await ObjectStore.connect(cluster.addresses);
  const [node, victim] = cluster.nodes;
  const window = await open(t, `${node.ready.consoleUrl}/#/buckets`);
  const { page, problems, role, see } = window;
  try {
    const key = await store.admin.createAccessKey({ user: MARKUP, isAdmin: true });
    await page.getByLabel('Access key').fill(key.id);
    await page.getByLabel('Secret key').fill('wrong');
    await role('button', 'Log in').click();
    await see('secret key is wrong');
    await page.getByLabel('Secret key').fill(key.secret);
    await page.keyboard.press('Enter');

    await uploadAndDownload(window, store);
    await hostileNames(window, store);

    await role('link', 'Overview').click();
    await see('3 of 3');
    await victim.kill();
    await role('row', new RegExp(`^${victim.address} (No heartbeat|Stale|Dead)`)).waitFor();
    await see(/^Under-replicated$/);
    await role('link', 'Nodes').click();
    await role('region', victim.address)
      .getByText(/^(Stale|Dead)$/)
      .waitFor();

    await role('region', victim.address).getByRole('button', { name: 'Decommission' }).click();
    await role('dialog').getByRole('button', { name: 'Decommission' }).click();
    // Two nodes cannot hold three replicas.
    await role('dialog')
      .getByRole('alert')
      .getByText(/replica/)
      .waitFor();
    await page.keyboard.press('Escape');

    await role('link', 'Access keys').click();
    await role('row', new RegExp(key.id)).getByRole('button').click();
    await role('button', 'Revoke key').click();
    await see('Your session has ended');
    assert.deepEqual(problems, []);
  } finally {
    await store.close();
  }
});

test('the object store: a repair, and the actions on a datanode', options, async (t) => {
  // At this rate, the copy lasts for minutes.
  const cluster = await StoreCluster.start({
    args: ['--set', 'datanode.syncBytesPerSecond=200000', '--console-allow-changes'],
  });
  t.after(() => cluster.close());
  const store = await ObjectStore.connect(cluster.addresses);
  try {
    await store.createBucket('files');
    for (let i = 0; i < 32; i++) await store.put('files', `${i}`, randomBytes(1_000_000));
  } finally {
    await store.close();
  }
  const [node, leaving] = cluster.nodes;
  const unused = await cluster.addNode();
  const { page, problems, role, see } = await open(t, `${node.ready.consoleUrl}/#/nodes`);
  await page.getByLabel('Access key').fill(cluster.credentials.id);
  await page.getByLabel('Secret key').fill(cluster.credentials.secret);
  await page.keyboard.press('Enter');
  const act = async ({ address }, name) => {
    await role('link', 'Nodes').click();
    await role('region', address).getByRole('button', { name }).click();
    await role('dialog').getByRole('button', { name }).click();
    await role('dialog').waitFor({ state: 'hidden' });
  };

  await act(unused, 'Decommission');
  await role('region', unused.address).getByText('Decommissioned').waitFor();
  await act(unused, 'Remove');
  await role('region', unused.address).waitFor({ state: 'hidden' });

  const spare = await cluster.addNode();
  await role('region', spare.address).waitFor();
  await act(leaving, 'Decommission');
  await role('region', leaving.address).getByText('Decommissioning').waitFor();
  await role('link', 'Overview').click();
  const progress = role('progressbar', 'Copied in all');
  await eventually('progress', async () => (await progress.getAttribute('value')) > 0, WAIT_MS);
  await see(`copied to ${spare.address}`);
  await see(`${leaving.address}, leaving`);
  await assertFitsPhone(page);

  await act(leaving, 'Recommission');
  await role('link', 'Overview').click();
  await see('0 under-replicated');
  assert.deepEqual(problems, []);
});

async function editSettings({ page, role, see }, client) {
  const press = (region, name) => role('region', region).getByRole('button', { name }).click();
  const submit = () => role('dialog').locator('[type=submit]').click();
  const confirm = async (warning) => {
    await role('dialog').getByText(warning).waitFor();
    await page.getByLabel('I understand this').check();
    await submit();
  };
  await role('button', 'Settings of files').click();
  await press('Policy', 'Allow public downloads');
  await submit();
  await confirm('makes files public');
  await role('region', 'Policy').getByText('s3:GetObject').waitFor();

  await press('Object lock', 'Enable');
  await page.getByLabel('Default retention').selectOption('COMPLIANCE');
  await page.getByLabel('Length').fill('2');
  await submit();
  await confirm('not even an administrator');
  await see('retained for 2 days, in compliance mode');

  await press('Quota', 'Edit');
  await page.getByLabel('Objects').pressSequentially('1,5');
  assert.equal(await page.getByLabel('Objects').evaluate((input) => input.checkValidity()), false);
  await page.getByLabel('Objects').fill('7');
  await submit();
  await see('At most 3 MiB and 7 objects');

  await press('Lifecycle', 'Edit');
  await page.getByLabel('Expire objects after days').fill('9');
  await submit();
  await see('Expires objects after 9 days');
  await assertFitsPhone(page);
  return await client.getBucket('files');
}

test('the object store: the settings of a bucket, and the safe actions', options, async (t) => {
  const store = await startObjectStore({
    console: { port: 0, allowChanges: true },
    buckets: ['files'],
  });
  t.after(() => store.close());
  const rule = {
    isEnabled: true,
    expiration: { days: 3 },
    noncurrentExpiration: { days: 4, newerVersions: 2 },
  };
  const lifecycle = [
    { ...rule, id: 'logs', filter: { form: 'prefix', prefix: ' logs ' } },
    { ...rule, id: MARKUP, filter: { form: 'filter', tags: [['kind', MARKUP]] } },
  ];
  const quota = { bytes: 3 * 2 ** 20 };
  await store.client.updateBucket('files', { set: { versioning: 'enabled', lifecycle, quota } });
  const window = await open(t, `${store.node.consoleUrl}/#/buckets`);
  const { page, problems, role, see } = window;
  await page.getByLabel('Access key').fill(store.config.credentials.accessKeyId);
  await page.getByLabel('Secret key').fill(store.config.credentials.secretAccessKey);
  await page.keyboard.press('Enter');

  const bucket = await editSettings(window, store.client);
  assert.deepEqual(bucket.lifecycle, [{ ...lifecycle[0], expiration: { days: 9 } }, lifecycle[1]]);
  assert.deepEqual(bucket.quota, { ...quota, keys: 7 });

  const act = async (name) => {
    await role('button', name).click();
    await role('dialog').locator('[type=submit]').click();
    await role('dialog').waitFor({ state: 'hidden' });
  };
  await role('link', 'Operations').click();
  await act('Freeze');
  await see(/^Frozen$/);
  await assertFitsPhone(page);
  await role('link', 'Nodes').click();
  await act('Maintenance');
  await see('In maintenance until');
  await role('region', 'Members').getByText('Leader').nth(1).waitFor();
  await assertFitsPhone(page);
  assert.deepEqual(problems, []);
});

test('the object store: a snapshot is browsed, compared and restored', options, async (t) => {
  const store = await startObjectStore({ console: { port: 0 }, buckets: ['files'] });
  t.after(() => store.close());
  const { client, config, node } = store;
  await client.put('files', 'report.txt', 'text');
  const { page, problems, role, see } = await open(t, `${node.consoleUrl}/#/browse?bucket=files`);
  await page.getByLabel('Access key').fill(config.credentials.accessKeyId);
  await page.getByLabel('Secret key').fill(config.credentials.secretAccessKey);
  await page.keyboard.press('Enter');
  const submit = async () => {
    await role('dialog').locator('[type=submit]').click();
    await role('dialog').waitFor({ state: 'hidden' });
  };

  await role('button', 'Snapshots').click();
  await role('button', 'New snapshot').click();
  await role('dialog').getByLabel('Name').fill('good');
  await submit();
  await client.delete('files', 'report.txt');
  await role('link', 'good').click();
  await role('button', 'Download report.txt').waitFor();
  assert.equal(await role('button', 'Delete report.txt').count(), 0);
  await page.goBack();
  await role('button', 'Changes').click();
  await role('row').filter({ hasText: 'report.txt' }).getByText('Deleted').waitFor();
  await page.goBack();
  await role('button', 'Restore').click();
  await page.getByLabel('Delete the objects').check();
  await submit();
  await eventually('the key is back', () => client.head('files', 'report.txt'), WAIT_MS);
  await role('button', 'Schedule').click();
  await page.getByLabel('Minutes between').fill('60');
  await submit();
  await see('Every 60 min, keeping 24');
  await assertFitsPhone(page);
  assert.deepEqual(problems, []);
});
