/** The web console in Chromium: a bucket's settings and its snapshots. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { eventually } from 'kontiki/testing';
import { startObjectStore } from 'kontiki-objectstore';
import { assertFitsPhone, MARKUP, open, options, useBrowser, WAIT_MS } from './console-window.mjs';

useBrowser();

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
  await role('link', 'Internals').click();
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
