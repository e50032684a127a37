import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { logIn } from '../../console/session.test-support.js';
import { HttpClient } from '../../s3/test/http-client.test-support.js';
import { startObjectStore } from '../embedded.js';

const KEY_ID = 'x-amz-server-side-encryption-aws-kms-key-id';

test("a node encrypts automatically in S3 and its console, under its key's name", async () => {
  await using store = await startObjectStore({
    masterKeys: [`my-key:${randomBytes(32).toString('base64')}`],
    s3: { autoEncrypt: true },
    console: { port: 0 },
  });
  await store.client.createBucket('tree', { layout: 'directories' });
  const { key, statusOf } = await logIn(store, { user: 'admin', isAdmin: true });
  const credentials = { accessKeyId: key.id, secretAccessKey: key.secret };
  const s3 = new HttpClient(Number(new URL(store.endpoint).port), credentials);
  await s3.put('/tree/folder/');
  assert.equal((await s3.put('/tree/folder/s3', 'data')).headers[KEY_ID], 'arn:aws:kms:my-key');
  const name = { bucket: 'tree', key: 'console' };
  assert.equal(await statusOf('PUT store/object', name, Buffer.from('data')), 200);
  assert.equal((await store.client.head('tree', 'console'))?.encryption, 'store');
});
