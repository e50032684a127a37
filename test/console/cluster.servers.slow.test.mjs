/** The web console in Chromium, against an object store of three processes. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { eventually } from 'kontiki/testing';
import { ObjectStore } from 'kontiki-objectstore';
import { StoreCluster } from 'kontiki-objectstore/testing';
import { assertFitsPhone, MARKUP, open, options, useBrowser, WAIT_MS } from './console-window.mjs';

useBrowser();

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
  await page.getByLabel('Search in names').fill('<img');
  await role('link', 'image.svg').waitFor({ state: 'hidden' });
  for (const name of [`${MARKUP}/`, '../', 'x']) await role('link', name).click();
  await role('region', 'Details').getByText(MARKUP, { exact: true }).waitFor();
  assert.equal(await page.locator('main img').count(), 0);
  assert.equal(String(await downloaded(window, 'Download')), keys[0]);
}

/** The nodes, once one of them leads both the OM and the SCM. */
async function leaderFirst({ nodes }, store) {
  const findLeader = async () => {
    const { om, scm } = await store.admin.status();
    return om?.leaderId === scm?.leaderId && scm?.members.find(({ id }) => id === scm.leaderId);
  };
  const { address } = await eventually('one leader', findLeader, WAIT_MS);
  return nodes.toSorted((a, b) => Number(b.address === address) - Number(a.address === address));
}

test('the object store: files, hostile names, a lost node, a revoked key', options, async (t) => {
  const cluster = await StoreCluster.start({
    args: ['--set', 'scm.deadAfterMs=16000', '--console-allow-changes'],
  });
  t.after(() => cluster.close());
  const store = await ObjectStore.connect(cluster.addresses);
  const node = (await leaderFirst(cluster, store)).at(-1);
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
    // The next leader has never heard of the drives of this one.
    const victim = (await leaderFirst(cluster, store)).find((one) => one !== node);
    await victim.kill();
    await role('row', new RegExp(`${victim.address} (No heartbeat|Stale|Dead)`)).waitFor();
    await see('on 2 of 3 servers');
    await see(/^2 of 3$/);
    await window.inspect('overview-of-three');
    await role('link', /^What \w+ means$/)
      .first()
      .click();
    await role('region', 'What to do').getByText('The manual has the steps').waitFor();
    await window.inspect('finding');
    await role('link', 'Internals').click();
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
  await role('link', 'Internals').click();
  const progress = role('progressbar', 'Copied in all');
  await eventually('progress', async () => (await progress.getAttribute('value')) > 0, WAIT_MS);
  await see(`copied to ${spare.address}`);
  await see(`${leaving.address}, leaving`);
  await assertFitsPhone(page);

  await act(leaving, 'Recommission');
  await role('link', 'Internals').click();
  await see('0 under-replicated');
  assert.deepEqual(problems, []);
});
