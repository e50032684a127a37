import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { deflateRawSync, inflateRawSync } from 'node:zlib';
import { nodeRuntime } from 'kontiki';
import {
  collect,
  digest,
  HttpClient,
  hmacV4,
  outcome,
  texts,
} from '../http-client.test-support.js';
import { eventually, type TestStore, x } from '../store.test-support.js';

const DENIED = '403 AccessDenied';
export const policyOf = (...Statement: object[]) =>
  JSON.stringify({ Version: '2012-10-17', Statement });
const arn = (path: string) => `arn:aws:s3:::${path.slice(1)}`;
const allow = (Action: string | string[], path: string, more = {}) => ({
  Effect: 'Allow',
  Action,
  Resource: arn(path),
  ...more,
});
const ANYONE = { Principal: '*' };

export function describeAccess(store: TestStore): void {
  const { alice, bob, anonymous } = store;
  const setPolicy = (b: string, ...statements: object[]) =>
    alice.expect(204, `PUT ${b}?policy`, { body: policyOf(...statements) });

  async function sts({ port, credentials }: HttpClient, form: Record<string, string>) {
    const body = new URLSearchParams({ Action: 'AssumeRole', ...form }).toString();
    const time = new Date().toISOString().replace(/[-:]|\.\d+/g, '');
    const [host, scope] = [`127.0.0.1:${port}`, `${time.slice(0, 8)}/x/sts/aws4_request`];
    const signed = `host:${host}\nx-amz-date:${time}\n\nhost;x-amz-date`;
    const canonical = `POST\n/\n\n${signed}\n${digest('sha256', body)}`;
    const text = `AWS4-HMAC-SHA256\n${time}\n${scope}\n${digest('sha256', canonical)}`;
    const parts = [
      `Credential=${credentials!.accessKeyId}/${scope}`,
      'SignedHeaders=host;x-amz-date',
    ];
    const signature = hmacV4(credentials!.secretAccessKey, scope, text);
    const authorization = `AWS4-HMAC-SHA256 ${parts},Signature=${signature}`;
    const headers = {
      authorization,
      'x-amz-date': time,
      'content-type': 'application/x-www-form-urlencoded',
    };
    return await collect(await anonymous.open('POST', '/', headers, Buffer.from(body)));
  }

  describe('policies and ACLs', () => {
    it('S3-71: stores a policy, follows it, and lets the owner repair it', async () => {
      const b = await store.bucket();
      for (const key of ['open/k', 'k']) await alice.put(`${b}/${key}`, 'data');
      const listing = {
        Principal: { AWS: 'arn:aws:iam:::user/bob' },
        Condition: { StringLike: { 's3:prefix': 'open/*' } },
      };
      await setPolicy(
        b,
        allow('s3:GetObject', `${b}/open/*`, ANYONE),
        allow('s3:ListBucket', b, listing),
      );
      assert.equal(JSON.parse((await alice.get(`${b}?policy`)).text).Statement.length, 2);
      await anonymous.get(`${b}/open/k`);
      await bob.get(`${b}?prefix=open/`);
      await bob.expect('404 NoSuchKey', `GET ${b}/open/missing`);
      await anonymous.expect(DENIED, `GET ${b}/open/missing`);
      for (const line of [`GET ${b}/k`, `GET ${b}`, `GET ${b}/no?prefix=open/`, `PUT ${b}/open/k`])
        await bob.expect(DENIED, line);
      await alice.expect('400 MalformedPolicy', `PUT ${b}?policy`, { body: '{}' });
      await setPolicy(b, { ...allow('s3:*', `${b}*`, ANYONE), Effect: 'Deny' });
      await alice.expect(DENIED, `GET ${b}/k`);
      await alice.expect(204, `DELETE ${b}?policy`);
      await alice.get(`${b}/k`);
    });

    it('S3-72: judges each key of a deletion, the source of a copy, and parts', async () => {
      const b = await store.bucket();
      await alice.put(`${b}/secret`, 'data');
      const unlessPrivate = { Effect: 'Deny', Condition: { Null: { 's3:x-amz-acl': true } } };
      const policy = policyOf(
        allow(['s3:*Object', 's3:ListAllMyBuckets'], `${b}/app/*`),
        allow('s3:PutObject', `${b}/app/big`, unlessPrivate),
      );
      const app = await store.createKey({ user: 'app', policy });
      await app.put(`${b}/app/k`);
      await app.expect(DENIED, `PUT ${b}/app/k`, { headers: { 'x-amz-acl': 'public-read' } });
      await app.expect(DENIED, `PUT ${b}/app/k`, {
        headers: { 'x-amz-copy-source': `${b}/secret` },
      });
      assert.deepEqual(texts((await app.get('/')).text, 'Name'), [b.slice(1)]);
      const body = x('Delete', x('Object', x('Key', 'app/k')), x('Object', x('Key', 'secret')));
      const { text } = await app.expect(200, `POST ${b}?delete`, { body });
      assert.deepEqual([texts(text, 'Deleted').length, texts(text, 'Code')], [1, ['AccessDenied']]);
      await alice.get(`${b}/secret`);
      await app.expect(DENIED, `POST ${b}/app/big?uploads`);
      const started = await app.expect(200, `POST ${b}/app/big?uploads`, {
        headers: { 'x-amz-acl': 'private' },
      });
      await app.put(`${b}/app/big?partNumber=1&uploadId=${texts(started.text, 'UploadId')}`);
    });

    it('S3-73: gives temporary credentials that narrow a key and end with it', async () => {
      const b = await store.bucket();
      const parent = await store.createKey({ user: 'alice' });
      const { text } = await sts(parent, { Policy: policyOf(allow('s3:PutObject', `${b}/t/*`)) });
      const [accessKeyId, secretAccessKey, token] = [
        'AccessKeyId',
        'SecretAccessKey',
        'SessionToken',
      ].map((name) => texts(text, name)[0]!);
      const credentials = { accessKeyId: accessKeyId!, secretAccessKey: secretAccessKey! };
      const [session, headers] = [
        new HttpClient(store.port, credentials),
        { 'x-amz-security-token': token! },
      ];
      await session.put(`${b}/t/k`, '', headers);
      await session.expect(DENIED, `PUT ${b}/k`, { headers });
      await session.expect('403 InvalidAccessKeyId', `PUT ${b}/t/k`);
      await parent.expect('400 InvalidToken', `PUT ${b}/k`, { headers });
      const claims = JSON.parse(`${inflateRawSync(Buffer.from(token!, 'base64url'))}`);
      const forged = deflateRawSync(JSON.stringify({ ...claims, policy: undefined })).toString(
        'base64url',
      );
      await session.expect('403 SignatureDoesNotMatch', `PUT ${b}/k`, {
        headers: { 'x-amz-security-token': forged },
      });
      const [runtime, timeMs] = [nodeRuntime(), Date.now() + 3_601_000];
      const clock = { nowMs: () => runtime.clock.nowMs(), wallTimeMs: () => timeMs };
      await using later = await store.gateway({ runtime: { ...runtime, clock } });
      await new HttpClient(later.port, credentials).expect('400 ExpiredToken', `PUT ${b}/t/k`, {
        headers,
        timeMs,
      });
      assert.equal(outcome(await sts(parent, { Policy: '{' })), '400 MalformedPolicyDocument');
      assert.equal(outcome(await sts(parent, { DurationSeconds: '1' })), '400 ValidationError');
      await store.om.call('revokeAccessKey', { id: parent.credentials!.accessKeyId });
      await session.expect('403 InvalidAccessKeyId', `PUT ${b}/t/k`, { headers });
    });

    it('S3-74: follows grants, and writes for nobody unless the server allows it', async () => {
      const b = await store.bucket({ 'x-amz-grant-write': 'id="bob"' });
      await alice.put(`${b}/k`, 'data', { 'x-amz-acl': 'authenticated-read' });
      await bob.get(`${b}/k`);
      await anonymous.expect(DENIED, `GET ${b}/k`);
      await bob.put(`${b}/own`, 'data');
      for (const client of [alice, bob]) await client.get(`${b}/own`);
      await bob.expect(DENIED, `GET ${b}`);
      await alice.expect('400 InvalidArgument', `PUT ${b}?acl`, {
        headers: { 'x-amz-grant-read': 'id=nobody' },
      });
      await alice.put(`${b}?acl`, '', { 'x-amz-acl': 'public-read-write' });
      await anonymous.expect(DENIED, `PUT ${b}/k`);
      await using open = await store.gateway({ allowAnonymousWrites: true });
      await new HttpClient(open.port).put(`${b}/k`);
      await alice.put(`${b}?acl`, '', { 'x-amz-acl': 'private' });
      await bob.expect(DENIED, `PUT ${b}/k`);
    });

    it('S3-75: gives no right to the owner of an object without grants', async () => {
      const b = await store.bucket();
      await (await store.createKey({ user: 'bob', isAdmin: true })).put(`${b}/k`);
      for (const line of [`GET ${b}/k`, `GET ${b}/k?acl`]) await bob.expect(DENIED, line);
    });

    it('S3-76: blocks public access, and turns ACLs off', async () => {
      const PUBLIC = { 'x-amz-acl': 'public-read' };
      const b = await store.bucket(PUBLIC);
      await setPolicy(b, allow('s3:GetObject', `${b}/*`, ANYONE));
      await alice.put(`${b}/k`, '', PUBLIC);
      const block = (name: string) =>
        alice.put(`${b}?publicAccessBlock`, x('PublicAccessBlockConfiguration', x(name, true)));
      await block('BlockPublicAcls');
      for (const line of [`PUT ${b}/k`, `PUT ${b}?acl`])
        await alice.expect(DENIED, line, { headers: PUBLIC });
      await block('BlockPublicPolicy');
      await alice.expect(DENIED, `PUT ${b}?policy`, {
        body: (await alice.get(`${b}?policy`)).text,
      });
      await block('IgnorePublicAcls');
      await anonymous.expect(DENIED, `GET ${b}`);
      await block('RestrictPublicBuckets');
      const body = x('OwnershipControls', x('Rule', x('ObjectOwnership', 'BucketOwnerEnforced')));
      await alice.expect('400 InvalidBucketAclWithObjectOwnership', `PUT ${b}?ownershipControls`, {
        body,
      });
      await alice.put(`${b}?acl`, '', { 'x-amz-acl': 'private' });
      await alice.put(`${b}?ownershipControls`, body);
      await anonymous.expect(DENIED, `GET ${b}/k`);
      await alice.expect('400 AccessControlListNotSupported', `PUT ${b}/k`, { headers: PUBLIC });
      assert.deepEqual(texts((await alice.get(`${b}?policyStatus`)).text, 'IsPublic'), ['true']);
      const old = store.om.call('lookup', { volume: 's3v', bucket: b.slice(1) });
      await assert.rejects(old, /cannot enforce: upgrade it/);
    });

    it('S3-77: believes only a trusted proxy, and serves the habits of MinIO', async () => {
      const b = await store.bucket();
      await alice.put(`${b}/a%20b`, '', { 'x-amz-storage-class': 'STANDARD_IA' });
      await setPolicy(
        b,
        allow('s3:GetObject', `${b}/*`, {
          ...ANYONE,
          Condition: { IpAddress: { 'aws:SourceIp': '192.0.2.0/24' } },
        }),
      );
      const lines: string[] = [];
      await using behind = await store.gateway({
        trustedProxies: ['127.0.0.0/8'],
        allowedOrigins: ['https://app.example'],
        accessLog: (line) => lines.push(line),
      });
      const [client, line] = [new HttpClient(behind.port), `GET ${b}/a%20b`];
      const from = (hops: string) => ({
        headers: { 'x-forwarded-for': hops, origin: 'https://app.example' },
      });
      const { headers } = await client.expect(200, line, from('192.0.2.7'));
      assert.equal(headers['access-control-allow-origin'], 'https://app.example');
      assert.equal(headers['x-amz-storage-class'], 'STANDARD_IA');
      await client.expect(DENIED, line, from('192.0.2.7, 198.51.100.1'));
      await anonymous.expect(DENIED, line, from('192.0.2.7'));
      await eventually('it is logged', () => lines.length > 0);
      assert.equal(JSON.parse(lines[0]!).remote, '192.0.2.7');
      await alice.put(`${b}/copy`, '', { 'x-amz-copy-source': `${b}/a+b` });
      const expect = {
        ...alice.sign('PUT', `${b}/k`, { headers: { expect: '100-continue' } }).headers,
      };
      delete expect['expect'];
      assert.equal((await collect(await alice.open('PUT', `${b}/k`, expect))).status, 200);
      for (const name of ['live', 'ready', 'cluster']) await anonymous.get(`/minio/health/${name}`);
      assert.match((await alice.expect(501, 'GET /minio/admin/v3/heal')).text, /mc admin/);
    });

    it("S3-83: answers what MinIO's clients add to Amazon's requests", async () => {
      const b = await store.bucket();
      await alice.expect(
        '404 NoSuchLifecycleConfiguration',
        `GET ${b}?lifecycle&withUpdatedAt=true`,
      );
      const tags = 'a=x%20%26%C3%A9&b=';
      await alice.put(`${b}/k`, '', { 'x-amz-tagging': tags, 'x-amz-acl': 'public-read' });
      const asking = { headers: { 'x-amz-tagging-directive': 'ACCESS' } };
      const shown = await Promise.all([
        alice.expect(200, `GET ${b}/k`, asking),
        alice.expect(200, `HEAD ${b}/k`, asking),
        alice.expect(200, `GET ${b}/k`),
        anonymous.expect(200, `GET ${b}/k`, asking),
      ]);
      assert.deepEqual(
        shown.map(({ headers }) => headers['x-amz-tagging']),
        [tags, tags, undefined, undefined],
      );
    });

    it('S3-47: gives an upload an id that no XML parser takes for a number', async () => {
      const { text } = await alice.expect(200, `POST ${await store.bucket()}/k?uploads`);
      assert.match(text, /<UploadId>[0-9a-f]+-u</);
    });
  });
}
