/** Rights hold however a request is spelled, and end when they are withdrawn. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { collect, HttpClient, outcome, texts } from '../http-client.test-support.js';
import { type TestStore, x } from '../store.test-support.js';
import { policyOf } from './access.test-support.js';

const DENIED = '403 AccessDenied';
const PUBLIC = { 'x-amz-acl': 'public-read' };

const statement = (Effect: string, Action: string, b: string, more = {}) => ({
  Effect,
  Principal: { AWS: 'bob' },
  Action,
  Resource: [`arn:aws:s3:::${b.slice(1)}`, `arn:aws:s3:::${b.slice(1)}/*`],
  ...more,
});

export function describeWithdrawals(store: TestStore): void {
  const { alice, bob, anonymous } = store;
  const { admin } = store.client;
  const setPolicy = (b: string, ...statements: object[]) =>
    alice.expect(204, `PUT ${b}?policy`, { body: policyOf(...statements) });
  const allowBut = (b: string, action: string, Condition: object) =>
    setPolicy(b, statement('Allow', 's3:*', b), statement('Deny', action, b, { Condition }));

  describe('spellings and withdrawals', () => {
    it('S3-71b: refuses an unknown user everywhere, and warns when one has gone', async () => {
      const b = await store.bucket();
      const name = b.slice(1);
      const policy = policyOf(statement('Deny', 's3:*', b, { Principal: { AWS: 'leaver' } }));
      const { text } = await alice.expect('400 MalformedPolicy', `PUT ${b}?policy`, {
        body: policy,
      });
      assert.match(text, /leaver/);
      await assert.rejects(store.client.updateBucket(name, { set: { policy } }), /"leaver"/);
      const buckets = [{ name, policy }];
      await assert.rejects(admin.declare({ buckets }), /"leaver"/);
      await admin.declare({ buckets, keys: [{ id: 'leaver', secret: 'secret' }] });
      const warnings = async () =>
        (await admin.status()).findings.filter(({ fields }) => fields?.bucket === name);
      assert.deepEqual(await warnings(), []);
      await admin.revokeAccessKey('leaver');
      assert.deepEqual(await admin.declare({ buckets }), []);
      const [{ code, what } = {}] = await warnings();
      assert.equal(code, 'PolicyFlawed');
      assert.match(`${what}`, /"leaver"/);
      await alice.expect(204, `DELETE ${b}?policy`);
      assert.deepEqual(await warnings(), []);
    });

    it('S3-72b: judges a copy by its real source, and by the tags that it gets', async () => {
      const b = await store.bucket();
      const source = { volume: 's3v', bucket: b.slice(1) };
      const link = `${source.bucket}-link`;
      await store.om.call('createLink', { ...source, bucket: link, owner: 'alice', source });
      await alice.put(`${b}/a%20b/k`, 'data', { 'x-amz-tagging': 'team=blue' });
      await store.client.snapshots.create(source.bucket, { name: 'one' });
      const copy = (expected: string | number, from: string, more = {}) =>
        bob.expect(expected, `PUT ${b}/copy`, { headers: { 'x-amz-copy-source': from, ...more } });
      const isNamed = { 's3:x-amz-copy-source': `${source.bucket}/a b/k` };
      await allowBut(b, 's3:PutObject', { StringEquals: isNamed });
      for (const path of ['a%20b/k', 'a+b%2Fk', 'a+b/k?versionId=null', '.snapshot/one/a+b/k']) {
        await copy(DENIED, `${b}/${path}`);
      }
      await copy(DENIED, `${link}/a%20b/k`);
      await allowBut(b, 's3:PutObject', { StringNotEquals: { 's3:RequestObjectTag/team': 'red' } });
      const red = { 'x-amz-tagging': 'team=red' };
      await copy(DENIED, `${b}/a+b/k`, red);
      await copy(200, `${b}/a+b/k`, { ...red, 'x-amz-tagging-directive': 'REPLACE' });
      const started = await alice.expect(200, `POST ${b}/big?uploads`);
      const part = `PUT ${b}/big?partNumber=1&uploadId=${texts(started.text, 'UploadId')}`;
      await bob.expect(DENIED, part, { headers: red });
    });

    it('S3-72b: judges an ACL in a document like the same one in headers', async () => {
      const b = await store.bucket();
      await alice.put(`${b}/open`, '', PUBLIC);
      await alice.put(`${b}/k`);
      const [open, closed] = await Promise.all(
        ['open', 'k'].map((key) => alice.get(`${b}/${key}?acl`)),
      );
      for (const values of [
        { 's3:x-amz-acl': 'public*' },
        { 's3:x-amz-grant-read': '*AllUsers' },
      ]) {
        await allowBut(b, 's3:PutObjectAcl', { StringLike: values });
        await bob.expect(DENIED, `PUT ${b}/k?acl`, { body: open!.text });
        await bob.put(`${b}/k?acl`, closed!.text);
      }
      const both = { body: closed!.text, headers: PUBLIC };
      await alice.expect('400 UnexpectedContent', `PUT ${b}/k?acl`, both);
    });

    it('S3-75a: gives a writer by policy no further right, unless it owns objects', async () => {
      const b = await store.bucket();
      await setPolicy(b, statement('Allow', 's3:PutObject', b));
      for (const headers of [
        PUBLIC,
        { 'x-amz-tagging': 'a=b' },
        { 'x-amz-grant-read': 'id=bob' },
      ]) {
        await bob.expect(DENIED, `PUT ${b}/k`, { headers });
      }
      await bob.put(`${b}/k`, '', { 'x-amz-acl': 'bucket-owner-full-control' });
      for (const line of [`GET ${b}/k`, `GET ${b}/k?acl`]) await bob.expect(DENIED, line);
      assert.deepEqual(texts((await alice.get(b)).text, 'ID'), ['alice']);
      const writer = x('OwnershipControls', x('Rule', x('ObjectOwnership', 'ObjectWriter')));
      await alice.put(`${b}?ownershipControls`, writer);
      await bob.put(`${b}/k`);
      await bob.get(`${b}/k`);
    });

    it("S3-75a: lets whoever writes by the bucket's ACL give the object one", async () => {
      const b = await store.bucket({ 'x-amz-acl': 'public-read-write' });
      await using open = await store.gateway({ allowAnonymousWrites: true });
      const headers = { ...PUBLIC, 'x-amz-tagging': 'a=b' };
      await new HttpClient(open.port).put(`${b}/k`, '', headers);
      await anonymous.get(`${b}/k`);
      for (const allowAnonymousWrites of [false, true]) {
        const question = { action: 's3:PutObject', bucket: b.slice(1), key: 'k' };
        const { isAllowed, assumptions } = await admin.explain({
          ...question,
          allowAnonymousWrites,
        });
        assert.deepEqual(
          [isAllowed, assumptions.length],
          allowAnonymousWrites ? [true, 0] : [false, 1],
        );
      }
      await alice.put(`${b}?acl`, '', { 'x-amz-acl': 'private' });
      await setPolicy(b, statement('Allow', 's3:PutObject', b, { Principal: '*' }));
      await new HttpClient(open.port).expect(DENIED, `PUT ${b}/k`, { headers: PUBLIC });
    });

    it('S3-67a: ends a download and refuses an upload whose right has gone', async () => {
      await using gateway = await store.gateway({ settings: { recheckMs: 1 } });
      const b = await store.bucket();
      await alice.put(`${b}/big`, Buffer.alloc(32 << 20));
      const { credentials } = await store.createKey({ user: 'alice' });
      for (const [client, withdraw] of [
        [
          new HttpClient(gateway.port, credentials),
          () => admin.revokeAccessKey(credentials!.accessKeyId),
        ],
        [
          new HttpClient(gateway.port, bob.credentials),
          () => alice.expect(204, `DELETE ${b}?policy`),
        ],
      ] as const) {
        await setPolicy(b, statement('Allow', 's3:*', b));
        const download = await client.open(
          'GET',
          `${b}/big`,
          client.sign('GET', `${b}/big`).headers,
        );
        const headers = { expect: '100-continue' };
        using upload = await client.begin('PUT', `${b}/k`, { body: 'data', headers });
        await upload.until(/100 Continue/);
        await withdraw();
        assert.equal(await collect(download).then(outcome, ({ code }) => code), 'ECONNRESET');
        upload.socket.write('data');
        await upload.until(/HTTP\/1.1 403/);
      }
    });

    it('S3-82a: tells a listener only what it may still learn', async () => {
      const [b, secret] = [await store.bucket(), await store.bucket()];
      const { Principal: _, ...denial } = statement('Deny', 's3:*', secret);
      const policy = policyOf({ Effect: 'Allow', Action: 's3:*', Resource: '*' }, denial);
      const app = await store.createKey({ user: 'app', policy });
      await setPolicy(b, statement('Allow', 's3:*', b));
      using all = await app.begin('GET', '/?events=s3:ObjectCreated:*');
      using one = await bob.begin('GET', `${b}?events=s3:ObjectCreated:*`);
      for (const wire of [all, one]) await wire.until(/200 OK/);
      await alice.expect(204, `DELETE ${b}?policy`);
      for (const path of [`${secret}/hidden`, `${b}/shown`]) await alice.put(path);
      await Promise.all([all.until(/"key":"shown"/), one.closed]);
      assert.doesNotMatch(all.received, /hidden/);
      assert.doesNotMatch(one.received, /shown/);
    });
  });
}
