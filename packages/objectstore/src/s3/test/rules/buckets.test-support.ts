import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { texts } from '../http-client.test-support.js';
import { type TestStore, versioning, x } from '../store.test-support.js';

const PUBLIC = { 'x-amz-acl': 'public-read' };

export function describeBuckets(store: TestStore): void {
  const { alice, bob, anonymous } = store;
  describe('buckets and access', () => {
    it('S3-24: lets anyone read what is public, and nobody write', async () => {
      const b = await store.bucket(PUBLIC);
      await alice.put(`${b}/open`, 'data', PUBLIC);
      await alice.put(`${b}/closed`, 'data', { 'x-amz-acl': 'bucket-owner-full-control' });
      for (const client of [anonymous, bob]) {
        await client.get(b);
        await client.get(`${b}/open`);
        await client.expect('404 NoSuchKey', `GET ${b}/missing`);
        for (const line of [
          `GET ${b}/closed`,
          `PUT ${b}/open`,
          `DELETE ${b}/open`,
          `GET ${b}?acl`,
        ]) {
          await client.expect('403 AccessDenied', line);
        }
      }
      const permissions = async (path: string) =>
        texts((await alice.get(`${path}?acl`)).text, 'Permission');
      assert.deepEqual(await permissions(b), ['READ', 'FULL_CONTROL']);
      assert.deepEqual(await permissions(`${b}/closed`), ['FULL_CONTROL']);
      await alice.put(`${b}?acl`, '', { 'x-amz-acl': 'private' });
      await alice.put(`${b}/closed?acl`, '', PUBLIC);
      await anonymous.get(`${b}/closed`);
      for (const path of [b, `${b}/missing`])
        await anonymous.expect('403 AccessDenied', `GET ${path}`);
      await alice.expect('400 InvalidArgument', `PUT ${b}/k`, { headers: { 'x-amz-acl': 'open' } });
      await alice.expect('400 MissingSecurityHeader', `PUT ${b}?acl`);
    });

    it('S3-25: checks bucket names, and creates no bucket implicitly', async () => {
      const bad = [
        'ab',
        'a'.repeat(64),
        'Upper',
        'a_b',
        '-ab',
        'ab-',
        'a..b',
        'a.-b',
        'a-.b',
        '10.0.0.1',
      ];
      for (const name of bad) await alice.expect('400 InvalidBucketName', `PUT /${name}`);
      for (const name of ['1.b', 'a--b', 'c'.repeat(63), '1.2.3']) await alice.put(`/${name}`);
      await alice.expect('404 NoSuchBucket', 'PUT /no-such-bucket/k');
    });

    it('S3-26: creates a bucket once, and deletes it only when it is empty', async () => {
      const b = await store.bucket();
      await alice.put(`${b}/k`);
      await alice.put(b);
      await bob.expect('409 BucketAlreadyExists', `PUT ${b}`);
      await alice.expect('409 BucketNotEmpty', `DELETE ${b}`);
      await alice.put(`${b}?versioning`, versioning('Suspended'));
      await alice.expect(204, `DELETE ${b}/k`);
      await alice.expect('409 BucketNotEmpty', `DELETE ${b}`);
      await alice.expect(204, `DELETE ${b}/k?versionId=null`);
      await alice.expect(200, `POST ${b}/k?uploads`);
      const options = { body: 'data', headers: { expect: '100-continue' } };
      using upload = await alice.begin('PUT', `${b}/k`, options);
      await upload.until(/100 Continue/);
      await alice.expect(204, `DELETE ${b}`);
      await bob.put(b);
      upload.socket.write('data');
      await upload.until(/404 .*NoSuchBucket/s);
      assert.deepEqual(texts((await bob.get(`${b}?uploads`)).text, 'Key'), []);
    });

    it('S3-27: tells the region, and lists buckets in pages', async () => {
      const carol = await store.createKey({ user: 'carol' });
      await carol.put('/carol-b', x('CreateBucketConfiguration', x('LocationConstraint', 'eu-1')));
      for (const name of ['carol-c', 'carol-a', 'other-of-carol']) await carol.put(`/${name}`);
      assert.match((await carol.get('/carol-a?location')).text, /"><\/LocationConstraint>/);
      assert.match((await carol.get('/carol-b?location')).text, />eu-1</);
      const { headers } = await carol.expect(200, 'HEAD /carol-a');
      assert.equal(headers['x-amz-bucket-region'], 'us-east-1');
      const first = (await carol.get('/?prefix=carol&max-buckets=2')).text;
      assert.deepEqual(
        [texts(first, 'Name'), texts(first, 'ID')],
        [['carol-a', 'carol-b'], ['carol']],
      );
      const [token] = texts(first, 'ContinuationToken');
      const rest = (await carol.get(`/?max-buckets=2&continuation-token=${token}`)).text;
      assert.deepEqual(texts(rest, 'Name'), ['carol-c', 'other-of-carol']);
      assert.deepEqual(texts(rest, 'ContinuationToken'), []);
    });

    it('limits an access key to reading, or to some buckets', async () => {
      const [b, other] = [await store.bucket(), await store.bucket()];
      for (const path of [b, other]) await alice.put(`${path}/k`, 'data');
      const reader = await store.createKey({ user: 'alice', isReadOnly: true });
      await reader.get(`${b}/k`);
      const writes = [`PUT ${b}/k`, `DELETE ${b}/k`, `POST ${b}?delete`, `POST ${b}/k?uploads`];
      for (const line of [...writes, `PUT ${b}?acl`, `DELETE ${b}?cors`, 'PUT /fresh']) {
        await reader.expect('403 AccessDenied', line);
      }
      const limited = await store.createKey({ user: 'alice', buckets: [b.slice(1)] });
      await limited.put(`${b}/k`);
      assert.deepEqual(texts((await limited.get('/')).text, 'Name'), [b.slice(1)]);
      for (const line of [`GET ${other}/k`, 'PUT /fresh'])
        await limited.expect('403 AccessDenied', line);
      const headers = { 'x-amz-copy-source': `${other}/k` };
      await limited.expect('403 AccessDenied', `PUT ${b}/copy`, { headers });
      await (await store.createKey({ user: 'root', isAdmin: true })).put(`${b}/copy`, '', headers);
    });

    it('refuses a revoked key at once, also in an upload that has begun', async () => {
      const b = await store.bucket();
      const client = await store.createKey({ user: 'alice' });
      const options = { body: 'data', headers: { expect: '100-continue' } };
      using upload = await client.begin('PUT', `${b}/k`, options);
      await upload.until(/100 Continue/);
      await store.om.call('revokeAccessKey', { id: client.credentials!.accessKeyId });
      await client.expect('403 InvalidAccessKeyId', `GET ${b}`);
      upload.socket.write('data');
      await upload.until(/403 .*InvalidAccessKeyId/s);
    });
  });
}
