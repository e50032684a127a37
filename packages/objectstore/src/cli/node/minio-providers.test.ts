import assert from 'node:assert/strict';
import { test } from 'node:test';
import { minioProviders, reviewStoredProviders } from './minio-providers.js';

test("MinIO's variables give providers, and wrong or former ones a warning", async (t) => {
  const { env } = process;
  t.after(() => Object.assign(process, { env }));
  const url = 'https://login.example/config';
  const given = {
    CONFIG_URL: `"${url}"`,
    CLIENT_ID: 'a',
    CLAIM_PREFIX: 'my/',
    SCOPES: 'openid, groups',
    VENDOR: 'keycloak',
    CONFIG_URL_CI: url,
    CLIENT_ID_CI: 'b',
    ROLE_POLICY_CI: 'x, y',
    REDIRECT_URI_DYNAMIC_CI: 'on',
    CONFIG_URL_OFF: url,
    ENABLE_OFF: 'off',
    CONFIG_URL_HALF: url,
  };
  const variables = Object.entries(given).map(([name, value]) => [
    `MINIO_IDENTITY_OPENID_${name}`,
    value,
  ]);
  process.env = {
    ...Object.fromEntries(variables),
    MINIO_BROWSER_REDIRECT_URL: 'https://c.example/ui/',
  };
  const lines = [];
  const logger = { log: (_, line) => lines.push(line) };
  const { providers } = minioProviders(logger);
  const base = { origin: 'variables', configUrl: url };
  assert.deepEqual(JSON.parse(JSON.stringify(providers)), [
    {
      ...base,
      name: 'default',
      clientId: 'a',
      displayName: 'OpenID',
      claim: 'my/policy',
      scopes: ['openid', 'groups'],
      redirectUri: 'https://c.example/ui/oauth_callback',
    },
    { ...base, name: 'CI', clientId: 'b', policies: ['x', 'y'] },
  ]);
  await reviewStoredProviders(
    { call: () => ({ items: providers }) },
    providers.slice(0, 1),
    logger,
  );
  assert.match(
    lines.join('\n'),
    /^.*not detected.*\n.*URL_HALF is not used.*clientId.*\n.*CI stays.*$/,
  );
});
