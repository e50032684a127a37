// Uses MinIO's SDK against $ENDPOINT, in buckets whose names start with $BUCKET.
import assert from 'node:assert/strict';
import { createReadStream, readFileSync } from 'node:fs';
import http from 'node:http';
import https from 'node:https';
import { createRequire } from 'node:module';
import { buffer, text } from 'node:stream/consumers';
import { after, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';

// The SDK is no dependency of the repository. It is installed beside $CLIENT_BIN.
const load = createRequire(`${process.env.CLIENT_BIN}/`);
const Minio = load('minio');
const { AssumeRoleProvider } = load('minio/dist/main/AssumeRoleProvider.js');

const { ENDPOINT, BUCKET } = process.env;
const { hostname, port, protocol } = new URL(ENDPOINT);
const server = { endPoint: hostname, port: Number(port), useSSL: protocol === 'https:' };
const keys = {
  accessKey: process.env.AWS_ACCESS_KEY_ID,
  secretKey: process.env.AWS_SECRET_ACCESS_KEY,
};
const client = new Minio.Client({ ...server, ...keys, partSize: 5 << 20 });
const LARGE = readFileSync('up/large');

// The SDK does not read a reply that it retries, and that connection would keep the process alive.
after(() => {
  http.globalAgent.destroy();
  https.globalAgent.destroy();
});

/** How a broken connection shows in the SDK, in `fetch`, and behind nginx. */
const isBroken = (error) =>
  ['ECONNRESET', 'EPIPE', 'UND_ERR_SOCKET'].includes(error.cause?.code ?? error.code) ||
  /HTTP status: 502$/.test(error.message) ||
  (error.actual instanceof Error && isBroken(error.actual));

/**
 * The SDK repeats no request whose connection breaks. So while the server's threads are killed,
 * such a job starts again, as in an application. Any other failure counts.
 */
async function persistently(job) {
  for (let attempt = 1; ; attempt++) {
    try {
      return await job(attempt);
    } catch (error) {
      if (!(Number(process.env.THREAD_LIFE_MS) > 0 && isBroken(error))) throw error;
    }
  }
}

function inBucket(name, body) {
  test(name, () =>
    persistently(async (attempt) => {
      const bucket = `${BUCKET}-${name}-${attempt}`;
      await client.makeBucket(bucket, 'us-east-1', { ObjectLocking: name === 'lock' });
      await body(bucket);
    }),
  );
}

async function fetched(url, options) {
  const response = await fetch(url, options);
  if (response.status === 502) throw new Error('HTTP status: 502');
  return response;
}

function policy(bucket, more) {
  const rights = { Action: ['s3:GetObject'], Resource: [`arn:aws:s3:::${bucket}/open/*`] };
  const Statement = [{ Effect: 'Allow', ...rights, ...more }];
  return JSON.stringify({ Version: '2012-10-17', Statement });
}

inBucket('objects', async (b) => {
  const key = 'a b+c&é%.txt';
  await client.putObject(b, key, 'text', 4, { colour: 'red' });
  assert.equal((await client.statObject(b, key)).metaData.colour, 'red');
  await client.setObjectTagging(b, key, { a: 'x y' });
  assert.deepEqual([await client.getObjectTagging(b, key)].flat(), [{ Key: 'a', Value: 'x y' }]);
  await client.putObject(b, 'large', createReadStream('up/large'));
  await client.copyObject(b, 'copy', `/${b}/${key}`);
  const sources = ['large', 'copy'].map(
    (name) => new Minio.CopySourceOptions({ Bucket: b, Object: name }),
  );
  const target = new Minio.CopyDestinationOptions({ Bucket: b, Object: 'both' });
  await client.composeObject(target, sources);
  const both = await buffer(await client.getObject(b, 'both'));
  assert.ok(both.equals(Buffer.concat([LARGE, Buffer.from('text')])));
  assert.equal(await text(await client.getPartialObject(b, 'copy', 1, 2)), 'ex');
  const names = [key, 'both', 'copy', 'large'];
  for (const listing of [client.listObjects(b, '', true), client.listObjectsV2(b, '', true)]) {
    assert.deepEqual(await listing.map(({ name }) => name).toArray(), names);
  }
  await client.removeObjects(b, names);
  await client.removeBucket(b);
  assert.equal(await client.bucketExists(b), false);
});

inBucket('urls', async (b) => {
  await fetched(await client.presignedPutObject(b, 'open/a'), { method: 'PUT', body: 'put' });
  assert.equal(await (await fetched(await client.presignedGetObject(b, 'open/a'))).text(), 'put');
  const form = client.newPostPolicy();
  form.setBucket(b);
  form.setKey('form');
  const { postURL, formData } = await client.presignedPostPolicy(form);
  const body = new FormData();
  for (const field of Object.entries(formData)) body.append(...field);
  body.append('file', new Blob(['posted']));
  assert.equal((await fetched(postURL, { method: 'POST', body })).status, 204);
  assert.equal(await text(await client.getObject(b, 'form')), 'posted');
  await client.setBucketPolicy(b, policy(b, { Principal: { AWS: ['*'] } }));
  assert.equal(await (await fetched(`${ENDPOINT}/${b}/open/a`)).text(), 'put');
  await client.setBucketPolicy(b, '');
  assert.equal((await fetched(`${ENDPOINT}/${b}/open/a`)).status, 403);
});

inBucket('settings', async (b) => {
  await client.setBucketVersioning(b, { Status: 'Enabled' });
  const { versionId } = await client.putObject(b, 'a', '1');
  await client.putObject(b, 'a', '2');
  assert.equal(await text(await client.getObject(b, 'a', { versionId })), '1');
  const versions = await client.listObjects(b, '', true, { IncludeVersion: true }).toArray();
  assert.equal(versions[1].versionId, versionId);
  const rule = { ID: 'old', Status: 'Enabled', Filter: { Prefix: '' }, Expiration: { Days: 3 } };
  await client.setBucketLifecycle(b, { Rule: [rule] });
  assert.equal([(await client.getBucketLifecycle(b)).Rule].flat()[0].Expiration.Days, 3);
  await client.setBucketEncryption(b);
  await client.fPutObject(b, 'sealed', 'up/large');
  const { metaData } = await client.statObject(b, 'sealed');
  assert.equal(metaData['x-amz-server-side-encryption'], 'AES256');
  assert.ok((await buffer(await client.getObject(b, 'sealed'))).equals(LARGE));
  const arn = Minio.buildARN('minio', 'sqs', '', 'PRIMARY', 'webhook');
  const [config, queue] = [new Minio.NotificationConfig(), new Minio.QueueConfig(arn)];
  queue.addFilterSuffix('.jpg');
  queue.addEvent(Minio.ObjectCreatedAll);
  config.add(queue);
  await client.setBucketNotification(b, config);
  assert.equal((await client.getBucketNotification(b)).QueueConfiguration[0].Queue, arn);
  await client.removeAllBucketNotification(b);
  assert.deepEqual((await client.getBucketNotification(b)).QueueConfiguration, []);
});

inBucket('lock', async (b) => {
  await client.setObjectLockConfig(b, { mode: 'GOVERNANCE', unit: 'Days', validity: 1 });
  assert.equal((await client.getObjectLockConfig(b)).validity, 1);
  const { versionId } = await client.putObject(b, 'a', 'text');
  const retainUntilDate = new Date(Date.now() + 2 * 86_400_000).toISOString();
  await client.putObjectRetention(b, 'a', { mode: 'GOVERNANCE', retainUntilDate, versionId });
  assert.equal((await client.getObjectRetention(b, 'a')).retainUntilDate, retainUntilDate);
  await assert.rejects(client.removeObject(b, 'a', { versionId }), { code: 'AccessDenied' });
  const bypass = () => client.removeObject(b, 'a', { versionId, governanceBypass: true });
  await client.setObjectLegalHold(b, 'a', { status: 'ON' });
  await assert.rejects(bypass(), { code: 'AccessDenied' });
  await client.setObjectLegalHold(b, 'a', { status: 'OFF' });
  await bypass();
});

inBucket('listen', async (b) => {
  const events = ['s3:ObjectRemoved:*', 's3:ObjectCreated:*'];
  const listener = client.listenBucketNotification(b, '', '.jpg', events);
  const records = [];
  listener.on('notification', (record) => records.push(record));
  const errors = [];
  listener.on('error', (error) => errors.push(error));
  try {
    // The SDK does not say when it has begun to listen.
    for (let round = 0; records.length === 0 && round < 100; round++) {
      if (errors.length > 0) throw errors[0];
      await client.putObject(b, 'a.txt', '');
      await client.putObject(b, 'a.jpg', '');
      await sleep(200);
    }
  } finally {
    listener.stop();
    // It closes its connection only at the next event.
    await persistently(() => client.putObject(b, 'a.jpg', ''));
  }
  const [{ eventName, s3 }] = records;
  assert.deepEqual([eventName, s3.object.key], ['s3:ObjectCreated:Put', 'a.jpg']);
});

inBucket('sts', async (b) => {
  await client.putObject(b, 'open/a', 'text');
  await client.putObject(b, 'b', 'text');
  const role = { stsEndpoint: ENDPOINT, ...keys, policy: policy(b) };
  const credentialsProvider = new AssumeRoleProvider(role);
  const session = new Minio.Client({ ...server, region: 'us-east-1', credentialsProvider });
  assert.equal(await text(await session.getObject(b, 'open/a')), 'text');
  await assert.rejects(session.getObject(b, 'b'), { code: 'AccessDenied' });
});
