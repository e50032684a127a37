/** Rare forms of requests, and details of replies, that Amazon or MinIO have. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { digest, texts } from '../http-client.test-support.js';
import { type TestStore, versioning, x } from '../store.test-support.js';
import { crc32Of } from './bodies.test-support.js';

const INVALID = '400 InvalidArgument';

export function describeVariants(store: TestStore): void {
  const { alice, anonymous } = store;
  const start = async (path: string, headers = {}) =>
    texts((await alice.expect(200, `POST ${path}?uploads`, { headers })).text, 'UploadId')[0];

  describe('variants', () => {
    it('S3-36: refuses tags that a comma separates', async () => {
      const line = `PUT ${await store.bucket()}/k`;
      for (const [expected, tags] of [
        [INVALID, 'keep=true,team=a'],
        [INVALID, 'a=b&c=d; e=f'],
        [200, 'a=b,c&d=e=='],
        [200, 'a=b,c%3Dd'],
      ] as const) {
        await alice.expect(expected, line, { headers: { 'x-amz-tagging': tags } });
      }
    });

    it('S3-66a: takes an empty value as absent only where that is harmless', async () => {
      const b = await store.bucket();
      await alice.put(`${b}/k`, '', { 'x-amz-acl': '', 'x-amz-storage-class': '' });
      await alice.get(`${b}/k?versionId=`);
      await alice.get(`${b}?encoding-type=`);
      await alice.get(`${b}/k?uploadId=${await start(`${b}/k`)}&part-number-marker=&max-parts=`);
      await alice.expect(INVALID, `GET ${b}/k?versionId=&versionId=null`);
      await alice.expect(INVALID, `DELETE ${b}/k?versionId=`);
      await alice.expect('400 MissingSecurityHeader', `PUT ${b}/k?acl`, {
        headers: { 'x-amz-acl': '' },
      });
    });

    it('S3-66a: takes the type of an upload from a parameter', async () => {
      const path = `${await store.bucket()}/k`;
      await alice.put(`${path}?Content-Type=a%2Fb`);
      assert.equal((await alice.get(path)).headers['content-type'], 'a/b');
      await alice.expect(INVALID, `PUT ${path}?Content-Type=a%0Ab`);
    });

    it('S3-18: needs the hash of the payload only with a body', async () => {
      const headers = { 'x-amz-content-sha256': undefined };
      const b = await store.bucket();
      await alice.get(b, headers);
      await alice.expect('400 InvalidRequest', `PUT ${b}/k`, { headers, body: 'x' });
    });

    it('S3-31: stores a redirect, which a copy does not inherit', async () => {
      const [b, name] = [await store.bucket(), 'x-amz-website-redirect-location'];
      const after = async (key: string, headers: Record<string, string>) => {
        await alice.put(`${b}/${key}`, '', headers);
        return (await alice.get(`${b}/${key}`)).headers[name];
      };
      const copy = { 'x-amz-copy-source': `${b}/k` };
      assert.equal(await after('k', { [name]: '/one' }), '/one');
      assert.equal(await after('copy', copy), undefined);
      assert.equal(await after('k', { ...copy, [name]: '/two' }), '/two');
    });

    it('S3-32: lets a public URL save an object, and never show an attachment', async () => {
      const path = `${await store.bucket()}/k`;
      const url = `${path}?response-content-disposition`;
      await alice.put(path, '', { 'x-amz-acl': 'public-read' });
      assert.equal((await anonymous.get(`${url}=inline`)).headers['content-disposition'], 'inline');
      await alice.put(path, '', {
        'x-amz-acl': 'public-read',
        'content-disposition': 'attachment',
      });
      await anonymous.get(`${url}=attachment;filename=a`);
      await anonymous.expect('400 InvalidRequest', `GET ${url}=inline`);
    });

    it('S3-71g: lets a public URL name the current version, and no other', async () => {
      const b = await store.bucket();
      await alice.put(`${b}?versioning`, versioning('Enabled'));
      const upload = async (key: string) =>
        `${b}/${key}?versionId=${(await alice.put(`${b}/${key}`)).headers['x-amz-version-id']}`;
      const statement = (Effect: string, Action: string, key: string) => {
        return { Effect, Principal: '*', Action, Resource: `arn:aws:s3:::${b.slice(1)}/${key}` };
      };
      const Statement = [
        statement('Allow', 's3:GetObject', 'k*'),
        statement('Deny', 's3:GetObjectVersion', 'k-denied'),
      ];
      const body = JSON.stringify({ Version: '2012-10-17', Statement });
      await alice.expect(204, `PUT ${b}?policy`, { body });
      const [older, current] = [await upload('k'), await upload('k')];
      await anonymous.get(current);
      for (const url of [older, await upload('private'), await upload('k-denied')]) {
        await anonymous.expect('403 AccessDenied', `GET ${url}`);
      }
      await alice.expect(204, `DELETE ${b}/k`);
      await anonymous.expect('403 AccessDenied', `GET ${current}`);
    });

    it('S3-50: repeats an abort', async () => {
      const path = `${await store.bucket()}/k`;
      const line = `DELETE ${path}?uploadId=${await start(path)}`;
      for (const _ of ['first', 'second']) await alice.expect(204, line);
      await alice.expect('404 NoSuchUpload', `DELETE ${path}?uploadId=56788`);
    });

    it('S3-35: copies from a URL of its own host', async () => {
      const b = await store.bucket();
      await alice.put(`${b}/k`);
      const from = (url: string) => ({ 'x-amz-copy-source': `http://${url}/k` });
      await alice.put(`${b}/copy`, '', from(`127.0.0.1:${store.port}${b}`));
      const host = `${b.slice(1)}.localhost`;
      await alice.put('/copy', '', { host, ...from(host) });
      await alice.expect(INVALID, `PUT ${b}/copy`, { headers: from(`other.invalid${b}`) });
    });

    it('S3-50: verifies what a repeated completion says of the object', async () => {
      const path = `${await store.bucket()}/k`;
      const id = await start(path, {
        'x-amz-checksum-algorithm': 'CRC32',
        'x-amz-checksum-type': 'FULL_OBJECT',
      });
      await alice.put(`${path}?uploadId=${id}&partNumber=1`, 'data');
      const body = x(
        'CompleteMultipartUpload',
        x('Part', x('PartNumber', 1), x('ETag', digest('md5', 'data'))),
      );
      for (const [expected, data, size] of [
        [200, 'data', '4'],
        ['400 BadDigest', 'else', '4'],
        ['400 InvalidRequest', 'data', '5'],
        [200, 'data', '4'],
      ] as const) {
        const headers = { 'x-amz-checksum-crc32': crc32Of(data), 'x-amz-mp-object-size': size };
        await alice.expect(expected, `POST ${path}?uploadId=${id}`, { body, headers });
      }
    });

    it('S3-53: names the end of the last page of uploads', async () => {
      const b = await store.bucket();
      const id = await start(`${b}/k`);
      const { text } = await alice.get(`${b}?uploads`);
      assert.deepEqual(
        [texts(text, 'NextKeyMarker'), texts(text, 'NextUploadIdMarker')],
        [['k'], [id]],
      );
    });

    it('S3-27: names the region in a listing', async () => {
      const { headers } = await alice.get(`${await store.bucket()}?list-type=2`);
      assert.equal(headers['x-amz-bucket-region'], 'us-east-1');
    });

    it('S3-55: names the null version of a copy, and gives a marker no tags or ACL', async () => {
      const b = await store.bucket();
      await alice.put(`${b}?versioning`, versioning('Suspended'));
      await alice.put(`${b}/k`);
      const { headers } = await alice.put(`${b}/copy`, '', { 'x-amz-copy-source': `${b}/k` });
      assert.equal(headers['x-amz-version-id'], 'null');
      await alice.expect(204, `DELETE ${b}/k`);
      for (const line of [`GET ${b}/k?tagging`, `DELETE ${b}/k?tagging`, `PUT ${b}/k?acl`]) {
        await alice.expect('405 MethodNotAllowed', line, { headers: { 'x-amz-acl': 'private' } });
      }
    });

    it('S3-59: forbids a preflight without a method where there are no rules', async () => {
      const headers = { origin: 'https://a.test' };
      await anonymous.expect('403 AccessForbidden', `OPTIONS ${await store.bucket()}`, { headers });
    });

    it('S3-1a: takes minio.localhost for the endpoint, unless it is a bucket', async () => {
      const path = `${await store.bucket()}/k`;
      await alice.put(path);
      for (const host of ['minio.localhost:9000', 's3.localhost', 'minio.app.localhost']) {
        for (const target of [path, '/', '/minio/health/live']) await alice.get(target, { host });
      }
      await alice.expect('404 NoSuchBucket', `DELETE ${path}`, {
        headers: { host: 'gone.localhost' },
      });
      const headers = { host: 'minio.app.localhost' };
      await alice.put('/', '', headers);
      await alice.expect('404 NoSuchKey', `GET ${path}`, { headers });
    });
  });
}
