/** The web console in Chromium: users, their keys, and single sign-on. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createServer, request } from 'node:http';
import { tmpdir } from 'node:os';
import { test } from 'node:test';
import { startNode, startObjectStore } from 'kontiki-objectstore';
import { reservePorts } from '../../packages/objectstore/dist/node/ports.js';
import {
  CLIENT,
  startProvider,
} from '../../packages/objectstore/dist/om/sign-in/provider.test-support.js';
import { MARKUP, open, options, useBrowser } from './console-window.mjs';

useBrowser();

const policyOf = (Action) =>
  JSON.stringify({
    Version: '2012-10-17',
    Statement: [{ Effect: 'Allow', Action, Resource: 'arn:aws:s3:::files/*' }],
  });

async function addUser({ page, role, see, submit, inspect }) {
  const add = async (section, kind, name, fill) => {
    await role('link', section).click();
    await role('button', `New ${kind}`).click();
    await role('textbox', 'Name').fill(name);
    await fill();
    await inspect(`new-${kind}`);
    await submit();
    await role('cell', name).waitFor();
    await inspect(section);
  };
  await add('Policies', 'policy', 'reading', async () => {
    await page.locator('textarea').fill(policyOf('s3:HeadObject'));
    await see('Write s3:GetObject');
    await page.locator('textarea').fill(policyOf(['s3:GetObject', 's3:ListBucket']));
    await see('The policy is valid');
  });
  await add('Groups', 'group', MARKUP, () => page.getByLabel('reading').check());
  await add('Users', 'user', 'viewer', async () => {
    await page.getByLabel('Secret key').fill('secret-of-viewer');
    await page.getByLabel(MARKUP).check();
  });
  await role('button', 'Explain').click();
  await page.getByLabel('Bucket and key').fill('files/a.txt');
  await page.keyboard.press('Enter');
  await see('the attached policy "reading" allows it');
  await inspect('explain');
}

async function addOwnKey({ page, role, see, inspect }) {
  await role('link', 'Access keys').click();
  await role('button', 'New key').click();
  await role('textbox', 'Name').fill('laptop');
  await page.getByLabel('Expires').fill('3');
  await inspect('new-key');
  await role('button', 'Create key').click();
  const id = await role('textbox', 'Access key').inputValue();
  await role('button', 'Close').click();
  await see('laptop');
  return id;
}

test('an administrator adds a user, who sees only what it may use', options, async (t) => {
  const store = await startObjectStore({ console: { port: 0 }, buckets: ['files'] });
  t.after(() => store.close());
  await store.client.put('files', 'a.txt', 'text');
  const root = await open(t, store.node.consoleUrl);
  await root.logIn(store.config.credentials);
  await addUser(root);
  const viewer = await open(t, store.node.consoleUrl);
  await viewer.logIn({ accessKeyId: 'viewer', secretAccessKey: 'secret-of-viewer' });
  assert.deepEqual(await viewer.role('navigation', 'Sections').getByRole('link').allInnerTexts(), [
    'Buckets',
    'Access keys',
  ]);
  assert.equal(await viewer.role('button', 'New bucket').count(), 0);
  await viewer.role('link', 'files').click();
  await viewer.role('button', 'Download a.txt').waitFor();
  assert.equal(await viewer.role('button', /Upload|Delete|New|Settings/).count(), 0);
  const id = await addOwnKey(viewer);
  await viewer.inspect('own-keys');
  for (const place of [
    'overview',
    'buckets',
    'settings?bucket=files',
    'snapshots?bucket=files',
    'nodes',
    'operations',
    'keys',
  ]) {
    await root.page.goto(`${store.node.consoleUrl}/#/${place}`);
    await root.inspect(place.split('?')[0]);
  }
  await viewer.role('button', 'Revoke').click();
  await viewer.submit();
  await assert.rejects(store.client.admin.getAccessKey(id), /no access key/);
  for (const [section, button] of [
    ['Users', 'Disable'],
    ['Users', 'Remove'],
    ['Groups', 'Remove'],
    ['Policies', 'Remove'],
  ]) {
    await root.role('link', section).click();
    await root.role('heading', section).waitFor();
    await root.role('button', button).click();
    await root.submit();
  }
  await viewer.role('link', 'Buckets').click();
  await viewer.see('Your session has ended');
  assert.deepEqual(
    [...root.problems, ...viewer.problems, ...(await store.client.admin.listGroups())],
    [],
  );
});

/** Two nodes behind a proxy that alternates between them, and serves them below a path. */
async function startPair(t) {
  const store = await startObjectStore({ console: { port: 0 }, buckets: ['files'] });
  const { port, release } = await reservePorts();
  const directory = mkdtempSync(`${tmpdir()}/kontiki-gateway-`);
  const second = await startNode({
    directory,
    port,
    join: [store.node.address],
    roles: ['s3'],
    s3: { port: 0 },
    console: { port: 0 },
  });
  let turn = 0;
  const proxy = createServer((incoming, outgoing) => {
    const { method, headers, url } = incoming;
    const target = [store.node, second][turn++ % 2].consoleUrl + url.replace('/console', '');
    const passed = request(target, { method, headers }, (reply) =>
      reply.pipe(outgoing.writeHead(reply.statusCode, reply.headers)),
    );
    incoming.pipe(passed.on('error', (error) => outgoing.destroy(error)));
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  t.after(async () => {
    proxy.close().closeAllConnections();
    for (const node of [second, store]) await node.close();
    await release();
    rmSync(directory, { recursive: true });
  });
  return { client: store.client, url: `http://127.0.0.1:${proxy.address().port}/console/` };
}

test('a sign-in, a download and a shared link work through any node', options, async (t) => {
  const { client, url } = await startPair(t);
  const people = { writer: ['readwrite'], operator: ['consoleAdmin'] };
  const idp = await startProvider({ callbacks: [`${url}oauth_callback`], people });
  t.after(idp.close);
  await client.admin.declare({
    providers: [{ ...CLIENT, name: 'staff', configUrl: idp.configUrl, claim: 'groups' }],
  });
  await client.put('files', 'a.txt', 'the text');
  const signIn = async (login, place) => {
    const window = await open(t, `${url}#/${place}`, idp.issuer);
    await window.role('button', 'Sign in with staff').click();
    await window.page.getByLabel('Login').fill(login);
    await window.page.keyboard.press('Enter');
    return window;
  };
  const stranger = await signIn('stranger', '');
  await stranger.see('no policy in the claim "groups"');
  await stranger.inspect('login');
  const writer = await signIn('writer', 'object?bucket=files&key=a.txt');
  await writer.see('the text');
  const [download] = await Promise.all([
    writer.page.waitForEvent('download'),
    writer.role('button', 'Download').click(),
  ]);
  assert.equal(readFileSync(await download.path(), 'utf8'), 'the text');
  await writer.role('button', 'Share').click();
  await writer.role('button', 'Create link').click();
  await writer.see('It ends on');
  const link = await writer.page.getByLabel('Share link').inputValue();
  await writer.role('button', 'Close').click();
  await addOwnKey(writer);
  await writer.role('button', 'Log out').click();
  await writer.see('Sign in with staff');
  const follow = async () =>
    (await fetch(`${link}&from=mail`, { headers: { 'sec-fetch-site': 'cross-site' } })).text();
  assert.deepEqual(
    [link.startsWith(url), await follow(), await follow()],
    [true, 'the text', 'the text'],
  );
  const operator = await signIn('operator', 'users');
  await operator
    .role('row', /writer/)
    .getByText('Disable')
    .click();
  await operator.submit();
  await operator.inspect('signed-in-users');
  assert.match(await follow(), /has ended/);
  assert.deepEqual(
    [stranger, writer, operator].flatMap(({ problems }) => problems),
    [],
  );
});
