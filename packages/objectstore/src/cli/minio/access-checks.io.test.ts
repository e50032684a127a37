import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ROOT } from '../../minio/test/content.test-support.js';
import { inventoryOf, minioWith, storedSettings } from '../../minio/test/importing.test-support.js';
import { checkAccessAtStart, refuseUncheckedProxies } from './access-checks.js';

const OFFICE = {
  Version: '2012-10-17',
  Statement: [
    {
      Effect: 'Allow',
      Principal: '*',
      Action: 's3:GetObject',
      Resource: 'arn:aws:s3:::photos/*',
      Condition: { IpAddress: { 'aws:SourceIp': '10.0.0.0/8' } },
    },
  ],
};

test('a policy on addresses makes the import ask for the proxies (O-100g)', async (t) => {
  for (const path of ['buckets/photos/policy.json', 'config/iam/policies/office/policy.json']) {
    const { inventory } = await inventoryOf(minioWith(t, { [path]: OFFICE }));
    assert.throws(() => checkAccessAtStart(inventory, {}, {}), /--trusted-proxies none/);
    assert.throws(() => refuseUncheckedProxies(inventory), /--proxies-checked/);
    checkAccessAtStart(inventory, { s3: { trustedProxies: [] } }, {});
  }
});

test('a root key that MinIO may have refused does not become the first key (O-100g)', async (t) => {
  for (const files of [
    storedSettings({ api: { root_access: 'off' } }),
    { 'config/config.json': '{' },
  ]) {
    const { inventory } = await inventoryOf(minioWith(t, files));
    assert.throws(() => checkAccessAtStart(inventory, { accessKey: ROOT }, {}), /root_access/);
    checkAccessAtStart(inventory, { accessKey: { id: 'other', secret: 'other-secret' } }, {});
  }
});

test('a stored list of origins does not give way to the default of all (O-100g)', async (t) => {
  const files = storedSettings({ api: { cors_allow_origin: 'https://app.example' } });
  const { inventory } = await inventoryOf(minioWith(t, files));
  const options = { s3: { allowedOrigins: ['*'] } };
  assert.throws(() => checkAccessAtStart(inventory, options, {}), /ORIGIN=https:..app.example/);
  checkAccessAtStart(inventory, options, { MINIO_API_CORS_ALLOW_ORIGIN: '*' });
});
