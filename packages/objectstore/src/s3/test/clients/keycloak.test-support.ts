/** Follows the page on single sign-on from an empty Keycloak to a signed-in user. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { chromium, type Page } from 'playwright-core';
import {
  blocks,
  consoleUrl,
  portFlags,
  providerPort,
  save,
  serve,
  sh,
} from './sign-on-page.test-support.js';

const [startKeycloak = '', setUp = '', declared = '', startStore = ''] = blocks;

async function signIn<Result>(goOn: (page: Page) => Promise<Result>): Promise<Result> {
  const executablePath = process.env['CHROMIUM'] ?? '/usr/bin/chromium';
  const browser = await chromium.launch({ executablePath, args: ['--no-sandbox'] });
  try {
    const page = await browser.newPage();
    page.setDefaultTimeout(120_000);
    await page.goto(consoleUrl);
    await page.getByRole('button', { name: 'Sign in with staff' }).click();
    await page.locator('#username').fill('editor');
    await page.locator('#password').fill('my-password');
    await page.keyboard.press('Enter');
    return await goOn(page);
  } finally {
    await browser.close();
  }
}

/** Resolves to the variables of a key that the user creates in the console. */
async function createKey(page: Page): Promise<Record<string, string>> {
  await page.getByRole('link', { name: 'photos', exact: true }).waitFor();
  await page.getByRole('link', { name: 'Access keys' }).click();
  for (const name of ['New key', 'Create key']) await page.getByRole('button', { name }).click();
  const field = (name: string) => page.getByRole('textbox', { name, exact: true }).inputValue();
  return {
    AWS_ACCESS_KEY_ID: await field('Access key'),
    AWS_SECRET_ACCESS_KEY: await field('Secret key'),
  };
}

async function saveAccessToken(): Promise<void> {
  const url = `http://127.0.0.1:${providerPort}/realms/staff/protocol/openid-connect/token`;
  const body = new URLSearchParams(
    'client_id=store&client_secret=change-me-too&grant_type=password',
  );
  body.set('username', 'editor');
  body.set('password', 'my-password');
  const reply = (await (await fetch(url, { method: 'POST', body })).json()) as Record<
    string,
    string
  >;
  save('token', reply['access_token'] ?? assert.fail(JSON.stringify(reply)));
}

const kcadm = (args: string) => sh(`kcadm.sh ${args}`);
const idOf = (what: string) =>
  `$(kcadm.sh get ${what} -r staff --fields id --format csv --noquotes)`;

test('a member of a group signs in, and has its rights until it leaves the group', async () => {
  // Keycloak writes into its own folder.
  await sh('cp -r "$(dirname "$(command -v kc.sh)")/.." keycloak');
  await serve(`keycloak/bin/${startKeycloak}`, 'Listening on');
  await sh(setUp);
  save('store.yaml', declared);
  await serve(`${startStore} ${portFlags}`, 'The object store is ready.');
  const key = await signIn(createKey);
  await sh('aws s3 cp store.yaml s3://photos/a', key);
  await assert.rejects(sh('aws s3 rm s3://photos/a', key), /AccessDenied/);
  assert.match(
    await sh('kontiki-objectstore user list'),
    /^oidc:staff:\S+ +editor +enabled +editors/m,
  );

  const client = idOf('clients -q clientId=store');
  await kcadm(`update clients/${client} -r staff -s directAccessGrantsEnabled=true`);
  await saveAccessToken();
  assert.match(await sh('kontiki-objectstore idp explain token'), /^Accepted, .*: editors/);
  const role = {
    AWS_ROLE_ARN: 'arn:aws:iam:::role/anything',
    AWS_WEB_IDENTITY_TOKEN_FILE: 'token',
  };
  assert.equal(await sh('aws s3 cp s3://photos/a -', role), declared);

  await kcadm(`delete groups/${idOf('groups')} -r staff`);
  await saveAccessToken();
  await assert.rejects(sh('rm -r .aws; aws s3 ls photos', role), /no policy in the claim "groups"/);
  // UserInfo may still have the claim, so that token has changed nothing. The console asks it.
  assert.match(await sh('aws s3 ls photos', key), / a$/m);
  await signIn((page) => page.getByText('no policy in the claim "groups"').waitFor());
  await assert.rejects(sh('aws s3 ls photos', key), /AccessDenied/);
});
