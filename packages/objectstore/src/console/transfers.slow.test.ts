import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { get, type IncomingMessage, request } from 'node:http';
import { buffer } from 'node:stream/consumers';
import { test } from 'node:test';
import { S3 } from '@aws-sdk/client-s3';
import { startObjectStore } from '../node/embedded.js';
import { logIn } from './session.test-support.js';

test('stalled transfers keep no other out, although the gateway has one place', async (t) => {
  const s3 = { port: 0, autoEncrypt: true, settings: { maxTransfers: 1 } };
  const store = await startObjectStore({ console: { port: 0 }, buckets: ['files'], s3 });
  const client = new S3(store.config);
  t.after(() => store.close().finally(() => client.destroy()));
  const admin = await logIn(store, { user: 'admin', isAdmin: true });
  const film = randomBytes(24 * 2 ** 20 + 5);
  const name = { bucket: 'files', key: 'film' };
  assert.equal(await admin.statusOf('PUT store/object', name, film), 200);
  const download = async (): Promise<IncomingMessage> => {
    const { url } = (await admin.call('POST store/downloads', name)).json;
    return (await once(get(store.node.consoleUrl + url, { agent: false }), 'response'))[0];
  };
  const stalled = await Promise.all(Array.from({ length: 12 }, download));
  t.after(() => stalled.map((one) => one.destroy()));
  const headers = { authorization: `Bearer ${admin.session}`, 'content-length': film.length };
  const url = `${store.node.consoleUrl}/api/store/object?bucket=files&key=slow`;
  const slow = request(url, { method: 'PUT', headers });
  const replied = once(slow, 'response');
  slow.write(film.subarray(0, 5_000_000));

  assert.equal(await admin.statusOf('PUT store/object', { ...name, key: 'beside' }, film), 200);
  const { Body } = await client.getObject({ Bucket: 'files', Key: 'beside' });
  assert.ok(film.equals(await Body!.transformToByteArray()));
  assert.ok(film.equals(await buffer(await download())));

  slow.end(film.subarray(5_000_000));
  assert.equal((await replied)[0].resume().statusCode, 200);
  assert.ok(film.equals(await store.client.getBytes('files', 'slow')));
  assert.ok(film.equals(await buffer(stalled[0]!)));
});
