import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { after, test } from 'node:test';
import { nodeRuntime } from 'kontiki';
import { createSession } from '../../client/access/sessions.js';
import type { DataAccess } from '../../client/data/data-access.js';
import { StoreError } from '../../model/errors.js';
import { inlineOf } from '../../model/inline.js';
import { S3_VOLUME } from '../../model/namespace.js';
import { CURRENT, type OmClient, type WrittenData } from '../../rpc/api/om-api.js';
import { digest, HttpClient, outcome, texts } from './http-client.test-support.js';
import { eventually, startTestStore, type TestStore, versioning } from './store.test-support.js';

/** Its OM moves nothing unless a reader needs a block. */
const store = await startTestStore({ inlineDelayMs: 3_600_000, maintenanceIntervalMs: 50 });
after(() => store.close());

function refOf(path: string) {
  const [, bucket = '', ...key] = path.split('/');
  return { volume: S3_VOLUME, bucket, key: key.join('/'), withBlocks: true };
}

const blocksOf = async (path: string, { om }: TestStore = store) =>
  (await om.call('getKey', { ...refOf(path), ...CURRENT })).blocks;
const isInline = async (path: string, own = store) =>
  (await blocksOf(path, own))[0]?.inline !== undefined;
const bytesAt = async (path: string, headers = {}) =>
  (await store.alice.send('GET', path, { headers })).bytes;

async function untilInline(path: string, own = store): Promise<void> {
  await eventually('the OM takes inline bytes', async () => {
    await own.alice.put(path, 'first');
    return await isInline(path, own);
  });
}

/** As a caller reads that knows nothing of inline bytes. */
async function readBlocks(path: string): Promise<Buffer> {
  const { blocks } = await store.om.call('getKey', refOf(path));
  assert.deepEqual(
    blocks.map(({ inline }) => inline),
    [undefined],
  );
  const chunks: Buffer[] = [];
  for await (const chunk of store.data.read(blocks)) chunks.push(Buffer.from(chunk));
  return Buffer.concat(chunks);
}

/** A gateway whose calls to the OM are noted. */
async function watched() {
  const calls: string[] = [];
  const om = {
    call(method, args, options) {
      calls.push(method);
      return store.om.call(method, args, options);
    },
  } as OmClient;
  return { ...(await store.gateway({ om })), calls };
}

await untilInline(`${await store.bucket()}/first`);

test('a tiny object is read, whole and in ranges, before and after its move (O-34)', async () => {
  const [path, body] = [`${await store.bucket()}/key`, randomBytes(16 * 1024)];
  await store.alice.put(path, body);
  const { bucket, key } = refOf(path);
  for (const wasInline of [true, false]) {
    assert.equal(await isInline(path), wasInline);
    assert.deepEqual(await bytesAt(path), body);
    assert.deepEqual(await bytesAt(path, { range: 'bytes=5-9' }), body.subarray(5, 10));
    assert.deepEqual(await store.client.getBytes(bucket, key), body);
    assert.equal((await store.client.admin.fsck()).isHealthy, true);
    assert.deepEqual(await readBlocks(path), body);
  }
  await store.alice.put(path, randomBytes(16 * 1024 + 1));
  assert.equal(await isInline(path), false);
});

test('a copy and an earlier version keep inline bytes when they are moved', async () => {
  const bucket = await store.bucket();
  await store.alice.put(`${bucket}?versioning`, versioning('Enabled'));
  const { headers } = await store.alice.put(`${bucket}/a`, 'old');
  await store.alice.put(`${bucket}/copy`, '', { 'x-amz-copy-source': `${bucket}/a` });
  await store.alice.put(`${bucket}/a`, 'new');
  assert.equal(`${await readBlocks(`${bucket}/copy`)}`, 'old');
  assert.equal(`${await bytesAt(`${bucket}/a?versionId=${headers['x-amz-version-id']}`)}`, 'old');
  assert.equal(`${await bytesAt(`${bucket}/a`)}`, 'new');
});

test('inline bytes are encrypted', async () => {
  const path = `${await store.bucket()}/key`;
  await store.alice.put(path, 'a secret text', { 'x-amz-server-side-encryption': 'AES256' });
  const [block] = await blocksOf(path);
  assert.equal(Buffer.from(block!.inline!.base64, 'base64').includes('secret'), false);
  assert.equal(`${await bytesAt(path)}`, 'a secret text');
});

test('the OM refuses inline bytes that do not match their size or digest', async () => {
  const ref = { ...refOf(`${await store.bucket()}/key`), owner: 'alice' };
  const inline = inlineOf(Buffer.from('abc'));
  const wrong: WrittenData[] = [
    { size: 4, blocks: [], inline },
    { size: 3, blocks: [], inline: { ...inline, base64: 'YWJk' } },
    { size: 70_000, blocks: [], inline: inlineOf(randomBytes(70_000)) },
  ];
  for (const data of wrong) {
    await assert.rejects(store.om.call('commitKey', { ...ref, data }), {
      reason: 'InvalidArgument',
    });
  }
});

test('the OM takes no inline bytes beyond its limit', async (t) => {
  const own = await startTestStore({
    maxInlineBytes: 3,
    maintenanceIntervalMs: 50,
    inlineDelayMs: 3_600_000,
  });
  t.after(() => own.close());
  const bucket = await own.bucket();
  await untilInline(`${bucket}/a`, own);
  await own.alice.put(`${bucket}/b`, 'second');
  assert.equal(await isInline(`${bucket}/b`, own), false);
});

test('the OM moves inline bytes by itself', async (t) => {
  const own = await startTestStore({ maintenanceIntervalMs: 50, inlineDelayMs: 1500 });
  t.after(() => own.close());
  const bucket = await own.bucket();
  await untilInline(`${bucket}/a`, own);
  await eventually('the bytes are moved', async () => !(await isInline(`${bucket}/a`, own)));
  assert.equal((await own.alice.send('GET', `${bucket}/a`)).text, 'first');
});

for (const bytes of [1, 20_000, 1024 * 1024]) {
  test(`a PUT of ${bytes} bytes reuses a lookup until its bucket changes (O-36)`, async () => {
    const [bucket, body] = [await store.bucket(), randomBytes(bytes)];
    await using gateway = await watched();
    await gateway.client.put(`${bucket}/a`, body);
    await gateway.client.put(`${bucket}/b`, body);
    assert.deepEqual(gateway.calls.splice(0), ['lookup', 'commitKeys', 'commitKeys']);
    await store.alice.put(`${bucket}?versioning`, versioning('Enabled'));
    const { headers } = await gateway.client.put(`${bucket}/c`, body);
    assert.deepEqual(gateway.calls, ['commitKeys', 'lookup', 'commitKeys']);
    assert.match(`${headers['x-amz-version-id']}`, /^\w{8,}$/);
    assert.equal(headers.etag, `"${digest('md5', body)}"`);
    assert.deepEqual(await bytesAt(`${bucket}/c`), body);
  });
}

test('a PUT does not fail for a policy that its bucket no longer has (O-36a)', async () => {
  const [bucket, body] = [await store.bucket(), randomBytes(20_000)];
  let hasSpace = true;
  const data: DataAccess = {
    ...store.data,
    write: (source, options) =>
      hasSpace || options?.redundancy === undefined
        ? store.data.write(source, options)
        : Promise.reject(new StoreError('ClusterFull', 'too few disks have space')),
  };
  await using gateway = await store.gateway({ data });
  await store.client.updateBucket(bucket.slice(1), { set: { redundancy: 'replicas' } });
  await gateway.client.put(`${bucket}/a`, body);
  hasSpace = false;
  await store.client.updateBucket(bucket.slice(1), { unset: ['redundancy'] });
  await gateway.client.put(`${bucket}/b`, body);
  assert.deepEqual(await bytesAt(`${bucket}/b`), body);
});

test('a PUT whose commit may have taken effect does not begin again (O-36a)', async () => {
  const bucket = await store.bucket();
  await store.alice.put(`${bucket}?versioning`, versioning('Enabled'));
  let losesReply = false;
  const om = {
    async call(method, args, options) {
      const result = await store.om.call(method, args, options);
      if (losesReply && method === 'commitKeys') throw new StoreError('Unavailable', 'no reply');
      return result;
    },
  } as OmClient;
  await using gateway = await store.gateway({ om });
  await gateway.client.put(`${bucket}/a`, 'first');
  losesReply = true;
  const body = randomBytes(20_000);
  await gateway.client.expect('503 ServiceUnavailable', `PUT ${bucket}/b`, { body });
  assert.deepEqual(texts((await store.alice.get(`${bucket}?versions`)).text, 'Key'), ['a', 'b']);
});

/** Sends a PUT whose body takes 20 minutes, and whose bucket has changed since the last PUT. */
async function putSlowlyAgain(bucket: string, credentials = store.credentials): Promise<string> {
  const real = nodeRuntime();
  let [stepMs, offsetMs] = [0, 0];
  const clock = { nowMs: () => real.clock.nowMs(), wallTimeMs: () => Date.now() + offsetMs };
  const om = {
    call(method, args, options) {
      offsetMs = stepMs;
      return store.om.call(method, args, options);
    },
  } as OmClient;
  await using gateway = await store.gateway({ om, runtime: { ...real, clock } });
  const client = new HttpClient(gateway.port, credentials);
  await client.put(`${bucket}/a`, 'first');
  await store.alice.put(`${bucket}?versioning`, versioning('Enabled'));
  stepMs = 20 * 60_000;
  return outcome(await client.send('PUT', `${bucket}/b`, { body: 'second' }));
}

test('a PUT that begins again keeps the time at which it has arrived (O-36a)', async () => {
  const bucket = await store.bucket();
  assert.equal(await putSlowlyAgain(bucket), '200');
  assert.equal(`${await bytesAt(`${bucket}/b`)}`, 'second');
});

test('policies see the time of arrival of a PUT that begins again (O-36a)', async () => {
  const bucket = await store.bucket();
  const denial = {
    Effect: 'Deny',
    Principal: '*',
    Action: 's3:PutObject',
    Resource: `arn:aws:s3:::${bucket.slice(1)}/*`,
    Condition: { NumericGreaterThan: { 's3:signatureAge': '600000' } },
  };
  const body = JSON.stringify({ Version: '2012-10-17', Statement: [denial] });
  await store.alice.expect(204, `PUT ${bucket}?policy`, { body });
  assert.equal(await putSlowlyAgain(bucket), '200');
});

test('a PUT that begins again outlasts its session, and not its access key (O-36a)', async () => {
  const [parentId, expiresMs] = [store.credentials.accessKeyId, Date.now() + 15 * 60_000];
  const lookup = { volume: S3_VOLUME, accessKeyId: parentId, ...CURRENT };
  const { accessKey } = await store.om.call('lookup', lookup);
  const { id, secret, token } = createSession(accessKey!, { expiresMs }, nodeRuntime().random);
  const session = { accessKeyId: id, secretAccessKey: secret, sessionToken: token };
  assert.equal(await putSlowlyAgain(await store.bucket(), session), '200');
  await store.om.call('createManagedKey', { id: 'expiring', secret, parentId, expiresMs });
  const account = { accessKeyId: 'expiring', secretAccessKey: secret };
  assert.equal(await putSlowlyAgain(await store.bucket(), account), '403 InvalidAccessKeyId');
});

test('a wrong body is judged by a new lookup, and is not read again (O-36a)', async () => {
  const [bucket, body] = [await store.bucket(), randomBytes(100_000)];
  const second = await store.createKey({ user: 'alice' });
  const wrong = { body, headers: { 'content-md5': digest('md5', 'other', 'base64') } };
  await second.put(`${bucket}/a`, body);
  await second.expect('400 BadDigest', `PUT ${bucket}/b`, wrong);
  await second.put(`${bucket}/a`, body);
  await store.om.call('revokeAccessKey', { id: second.credentials!.accessKeyId });
  await second.expect('403 InvalidAccessKeyId', `PUT ${bucket}/b`, wrong);
});

test('a right that was taken away allows no further PUT (O-36)', async () => {
  const put = async (client: HttpClient, path: string) =>
    outcome(await client.send('PUT', path, { body: 'text' }));
  const bucket = await store.bucket();
  const setPolicy = (Effect: string) => {
    const Statement = [
      {
        Effect,
        Principal: '*',
        Action: 's3:PutObject',
        Resource: `arn:aws:s3:::${bucket.slice(1)}/*`,
      },
    ];
    return store.alice.send('PUT', `${bucket}?policy`, {
      body: JSON.stringify({ Version: '2012-10-17', Statement }),
    });
  };
  const second = await store.createKey({ user: 'alice' });
  assert.equal(await put(second, `${bucket}/allowed`), '200');
  await store.om.call('revokeAccessKey', { id: second.credentials!.accessKeyId });
  assert.equal(await put(second, `${bucket}/revoked`), '403 InvalidAccessKeyId');
  assert.equal(await put(store.alice, `${bucket}/allowed`), '200');
  await setPolicy('Deny');
  assert.equal(await put(store.alice, `${bucket}/denied`), '403 AccessDenied');
  const { items } = await store.om.call('listKeys', { ...refOf(bucket), limit: 9 });
  assert.deepEqual(
    items.map(({ key }) => key),
    ['allowed'],
  );
});

test('a bucket that was replaced takes the next PUT', async () => {
  const bucket = await store.bucket();
  await store.alice.put(`${bucket}/key`, 'first');
  await store.alice.send('DELETE', `${bucket}/key`);
  await store.alice.send('DELETE', bucket);
  await store.alice.put(bucket, '');
  await store.alice.put(`${bucket}/key`, 'second');
  assert.equal(`${await bytesAt(`${bucket}/key`)}`, 'second');
});
