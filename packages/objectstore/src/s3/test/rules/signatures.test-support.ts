import assert from 'node:assert/strict';
import { createHmac } from 'node:crypto';
import { describe, it } from 'node:test';
import {
  collect,
  digest,
  encode,
  HttpClient,
  hmacV4,
  outcome,
  texts,
} from '../http-client.test-support.js';
import type { TestStore } from '../store.test-support.js';

export function describeSignatures(store: TestStore): void {
  const { alice, bob, anonymous, credentials } = store;
  const { accessKeyId, secretAccessKey } = credentials;
  const signV2 = (text: string) =>
    createHmac('sha1', secretAccessKey).update(text).digest('base64');

  function presign(line: string, parameters: Record<string, string> = {}, timeMs = Date.now()) {
    const [method, path] = line.split(' ');
    const time = new Date(timeMs).toISOString().replace(/[-:]|\.\d+/g, '');
    const scope = `${time.slice(0, 8)}/us-east-1/s3/aws4_request`;
    const query = Object.entries({
      'X-Amz-Algorithm': 'AWS4-HMAC-SHA256',
      'X-Amz-Credential': `${accessKeyId}/${scope}`,
      'X-Amz-Date': time,
      'X-Amz-Expires': '7200',
      'X-Amz-SignedHeaders': 'host',
      ...parameters,
    })
      .map(([name, value]) => `${name}=${encode(value)}`)
      .sort()
      .join('&');
    const host = `host:127.0.0.1:${store.port}\n`;
    const canonical = [method, path, query, host, 'host', 'UNSIGNED-PAYLOAD'].join('\n');
    const text = `AWS4-HMAC-SHA256\n${time}\n${scope}\n${digest('sha256', canonical)}`;
    return `${line}?${query}&X-Amz-Signature=${hmacV4(secretAccessKey, scope, text)}`;
  }

  describe('signatures', () => {
    it('S3-9: verifies the canonical request', async () => {
      const b = await store.bucket();
      await alice.put(`${b}/${encode("é (!'*)~")}`, 'data', { 'x-amz-meta-a': 'two  spaces' });
      await alice.get(`${b}?prefix=a+b%2B&a-b=1&a=2&a=1&delimiter`);
      const { headers } = alice.sign('GET', `${b}/%C3%A9%20%28%21%27%2A%29~`);
      const other = await alice.open('GET', `${b}/%c3%a9%20(!'*)%7E`, headers);
      assert.equal((await collect(other)).text, 'data');
      for (const [method, target] of [
        ['DELETE', b],
        ['GET', `${b}?acl`],
        ['GET', '/'],
      ]) {
        const changed = await alice.open(method!, target!, alice.sign('GET', b).headers);
        assert.equal(outcome(await collect(changed)), '403 SignatureDoesNotMatch');
      }
      const stranger = new HttpClient(store.port, { accessKeyId: 'NOBODY', secretAccessKey });
      await stranger.expect('403 InvalidAccessKeyId', `GET ${b}`);
      const unsigned = { authorization: 'AWS4-HMAC-SHA256 Credential=a' };
      await anonymous.expect('400 AuthorizationHeaderMalformed', `GET ${b}`, { unsigned });
    });

    it('S3-10: needs host and every x-amz header signed, in either encoding', async () => {
      const b = await store.bucket();
      await alice.expect('403 AccessDenied', `PUT ${b}/k`, {
        unsigned: { 'x-amz-acl': 'public-read' },
      });
      await alice.expect('403 AccessDenied', `GET ${b}`, { headers: { host: undefined } });
      await alice.expect('403 SignatureDoesNotMatch', `GET ${b}`, {
        unsigned: { host: '127.0.0.1' },
      });
      await alice.expect(200, `PUT ${b}/k`, { unsigned: { 'content-type': 'text/plain' } });
      const headers = { 'x-amz-meta-a': Buffer.from('é').toString('latin1') };
      await alice.expect(200, `PUT ${b}/k`, { body: '', headers });
      using wire = await alice.begin('PUT', `${b}/k`, {
        headers,
        unsigned: { 'x-amz-meta-a': 'é' },
      });
      await wire.until(/200 OK/);
    });

    it('S3-11: accepts any region', async () => {
      for (const region of ['auto', 'eu-west-9', '']) await alice.expect(200, 'GET /', { region });
    });

    it('S3-12: refuses a clock that is more than 15 minutes off', async () => {
      for (const minutes of [-20, 20]) {
        const timeMs = Date.now() + minutes * 60_000;
        const { text } = await alice.expect('403 RequestTimeTooSkewed', 'GET /', { timeMs });
        assert.match(text, /<RequestTime>.+<ServerTime>/);
      }
      const timeMs = Date.now() - 10 * 60_000;
      const headers = { 'x-amz-date': undefined, date: new Date(timeMs).toUTCString() };
      await alice.expect(200, 'GET /', { timeMs, headers });
      await alice.expect('403 AccessDenied', 'GET /', { headers: { 'x-amz-date': 'soon' } });
    });

    it('S3-13: explains a wrong signature', async () => {
      const wrong = new HttpClient(store.port, { accessKeyId, secretAccessKey: 'wrong' });
      const { text } = await wrong.expect('403 SignatureDoesNotMatch', 'GET /?a=b');
      const [canonical] = texts(text, 'CanonicalRequest');
      assert.match(canonical!, /^GET\n\/\na=b\nhost:/);
      assert.ok(texts(text, 'StringToSign')[0]!.endsWith(digest('sha256', canonical!)));
      assert.match(texts(text, 'Message')[0]!, /proxy/);
    });

    it('S3-14: serves a presigned URL until it expires', async () => {
      const b = await store.bucket();
      const hourAgo = Date.now() - 3_600_000;
      await anonymous.expect(200, presign(`PUT ${b}/k`), { body: 'data' });
      assert.equal((await anonymous.expect(200, presign(`GET ${b}/k`, {}, hourAgo))).text, 'data');
      for (const seconds of ['60', '0', '-7', '604801']) {
        const line = presign(`GET ${b}/k`, { 'X-Amz-Expires': seconds }, hourAgo);
        await anonymous.expect('403 AccessDenied', line);
      }
      await anonymous.expect('403 AccessDenied', presign(`GET ${b}/k`, {}, Date.now() + 3_600_000));
      await anonymous.expect('403 SignatureDoesNotMatch', `${presign(`GET ${b}/k`)}&acl`);
      const headers = { 'x-amz-copy-source': `${b}/k` };
      await anonymous.expect('403 AccessDenied', presign(`PUT ${b}/copy`), { headers });
      const incomplete = `GET ${b}/k?X-Amz-Algorithm=AWS4-HMAC-SHA256`;
      await anonymous.expect('400 AuthorizationQueryParametersError', incomplete);
    });

    it('S3-15: takes x-amz parameters as headers, except the checksum of nothing', async () => {
      const b = await store.bucket();
      const line = (crc: string) =>
        presign(`PUT ${b}/k`, { 'x-amz-meta-a': 'b c', 'x-amz-checksum-crc32': crc });
      await anonymous.expect(200, line('AAAAAA=='), { body: 'hello' });
      assert.equal((await alice.get(`${b}/k`)).headers['x-amz-meta-a'], 'b c');
      await anonymous.expect(200, line('NhCmhg=='), { body: 'hello' });
      await anonymous.expect('400 BadDigest', line('NhCmhg=='), { body: 'other' });
    });

    it('S3-16: verifies SigV2 in URLs and in headers', async () => {
      const b = await store.bucket();
      const later = Math.floor(Date.now() / 1000) + 3600;
      const query = (text: string, expires = later) =>
        `AWSAccessKeyId=${accessKeyId}&Expires=${expires}&Signature=${encode(signV2(text))}`;
      const put = query(`PUT\n\ntext/plain\n${later}\nx-amz-meta-a:b\n${b}/a%20b`);
      const headers = { 'content-type': 'text/plain' };
      await anonymous.expect(200, `PUT ${b}/a%20b?${put}&x-amz-meta-a=b`, { body: 'v2', headers });
      const public_ = `PUT ${b}/a%20b?${put}&x-amz-meta-a=b&x-amz-acl=public-read`;
      await anonymous.expect('403 SignatureDoesNotMatch', public_, { headers });
      const get = query(`GET\n\n\n${later}\n${b}/a%20b?response-content-type=a/b`);
      const line = `GET ${b}/a%20b?response-content-type=a%2Fb&${get}`;
      assert.equal((await anonymous.expect(200, line)).text, 'v2');
      await anonymous.expect('403 SignatureDoesNotMatch', `${line}&tagging`);
      await anonymous.expect('403 AccessDenied', `GET ${b}?${query(`GET\n\n\n1000\n${b}/`, 1000)}`);
      const date = new Date().toUTCString();
      const authorization = `AWS ${accessKeyId}:${signV2(`GET\n\n\n${date}\n${b}/?acl`)}`;
      await anonymous.get(`${b}?acl`, { date, authorization });
    });

    it('S3-17: denies anonymous requests, and those that expect another owner', async () => {
      const b = await store.bucket();
      for (const line of [
        'GET /',
        `GET ${b}`,
        `GET ${b}/k`,
        `PUT ${b}/k`,
        'PUT /fresh',
        `DELETE ${b}`,
      ]) {
        await anonymous.expect('403 AccessDenied', line);
      }
      await anonymous.expect('404 NoSuchBucket', 'DELETE /no-such-bucket/k');
      await bob.expect('403 AccessDenied', `GET ${b}`);
      await alice.get(b, { 'x-amz-expected-bucket-owner': 'alice' });
      const headers = { 'x-amz-expected-bucket-owner': 'bob' };
      await alice.expect('403 AccessDenied', `GET ${b}`, { headers });
    });

    it('S3-15: obeys a condition in a URL, and takes a header that repeats the URL', async () => {
      const line = `PUT ${await store.bucket()}/k`;
      for (const expected of [200, '412 PreconditionFailed']) {
        await anonymous.expect(expected, presign(line, { 'If-None-Match': '*' }));
      }
      const unmet = presign(line, { 'If-Match': '"other"' });
      await anonymous.expect('412 PreconditionFailed', unmet, { headers: { 'if-match': '*' } });
      const headers = { 'x-amz-acl': 'private' };
      await anonymous.expect(200, presign(line, headers), { headers });
      const wider = { headers: { 'x-amz-acl': 'public-read' } };
      await anonymous.expect('403 AccessDenied', presign(line, headers), wider);
    });

    it("S3-9: takes MinIO's ids, and explains the refusal of its default", async () => {
      for (const id of ['user-Ab/9+xYz', 'a:b', 'the admin!']) {
        await store.om.call('createAccessKey', { key: { id, secret: secretAccessKey, user: id } });
        await new HttpClient(store.port, { accessKeyId: id, secretAccessKey }).get('/');
        const date = new Date().toUTCString();
        await anonymous.get('/', {
          date,
          authorization: `AWS ${id}:${signV2(`GET\n\n\n${date}\n/`)}`,
        });
      }
      const usual = new HttpClient(store.port, { accessKeyId: 'minioadmin', secretAccessKey });
      const { text } = await usual.expect('403 InvalidAccessKeyId', 'GET /');
      assert.match(text, /MINIO_ROOT_USER and MINIO_ROOT_PASSWORD/);
    });
  });
}
