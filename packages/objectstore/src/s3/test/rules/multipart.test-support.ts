import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { xxhash64 } from 'hash-wasm';
import type { DataAccess } from '../../../client/data/data-access.js';
import { StoreError } from '../../../model/errors.js';
import { retrying } from '../../../rpc/control/stall.test-support.js';
import { digest, outcome, texts } from '../http-client.test-support.js';
import { eventually, type TestStore, x } from '../store.test-support.js';
import { crc32Of } from './bodies.test-support.js';

/** The store under test has this as its smallest part. */
export const MIN_PART_BYTES = 8;
const [A, B] = ['aaaaaaaa', 'bbb'];

const part = (number: number, data: string, more = '') =>
  x('Part', x('PartNumber', number), x('ETag', `"${digest('md5', data)}"`), more);
const completion = (...parts: string[]) => ({ body: x('CompleteMultipartUpload', ...parts) });
const BOTH = completion(part(1, A), part(2, B));

export function describeMultipart(store: TestStore): void {
  const { alice } = store;
  /** Returns the target of the upload's requests. */
  async function start(path: string, headers = {}, ...parts: string[]): Promise<string> {
    const { text } = await alice.expect(200, `POST ${path}?uploads`, { headers });
    const upload = `${path}?uploadId=${texts(text, 'UploadId')[0]}`;
    for (const [n, data] of parts.entries()) await alice.put(`${upload}&partNumber=${n + 1}`, data);
    return upload;
  }

  describe('multipart uploads', () => {
    it('S3-47: takes parts in any order and on any gateway; the last one wins', async () => {
      const b = await store.bucket();
      await using other = await store.gateway();
      const upload = await start(`${b}/k`, { 'x-amz-meta-a': '1', 'x-amz-tagging': 't' });
      await start(`${b}/k`, {}, 'of another upload');
      const crc = { 'x-amz-checksum-crc32': crc32Of(B) };
      const { headers } = await other.client.put(`${upload}&partNumber=2`, B, crc);
      assert.deepEqual(
        [headers.etag, headers['x-amz-checksum-crc32']],
        [`"${digest('md5', B)}"`, crc32Of(B)],
      );
      for (const data of ['replaced', A]) await alice.put(`${upload}&partNumber=1`, data);
      for (const n of [0, 10_001])
        await alice.expect('400 InvalidArgument', `PUT ${upload}&partNumber=${n}`);
      await alice.expect(404, `HEAD ${b}/k`);
      await alice.expect(200, `POST ${upload}`, BOTH);
      const got = await alice.get(`${b}/k`);
      assert.deepEqual(
        [got.text, got.headers['x-amz-meta-a'], got.headers['x-amz-tagging-count']],
        [A + B, '1', '1'],
      );
    });

    it('S3-48: copies a range of an object into a part', async () => {
      const b = await store.bucket();
      await alice.put(`${b}/source`, `0${A}9`);
      const upload = await start(`${b}/k`);
      const copy = (expected: string | number, n: number, range?: string) =>
        alice.expect(expected, `PUT ${upload}&partNumber=${n}`, {
          headers: { 'x-amz-copy-source': `${b}/source`, 'x-amz-copy-source-range': range },
        });
      for (const bad of ['1-8', 'bytes=1-', 'bytes=-2', 'bytes=3-2'])
        await copy('400 InvalidArgument', 1, bad);
      await copy('416 InvalidRange', 1, 'bytes=0-10');
      assert.match((await copy(200, 1, 'bytes=1-8')).text, /CopyPartResult/);
      await copy(200, 2);
      await alice.expect(200, `POST ${upload}`, completion(part(1, A), part(2, `0${A}9`)));
      assert.equal((await alice.get(`${b}/k`)).text, `${A}0${A}9`);
    });

    it('S3-49: validates a completion, and leaves the upload open if it refuses', async () => {
      const b = await store.bucket();
      const upload = await start(`${b}/k`, {}, A, B, B);
      const refusals = [
        ['MalformedXML', []],
        ['InvalidPartOrder', [part(2, B), part(1, A)]],
        ['InvalidPart', [part(4, B)]],
        ['InvalidPart', [part(1, B)]],
        ['InvalidPart', [part(1, A, x('ChecksumCRC32', crc32Of(B)))]],
        ['EntityTooSmall', [part(2, B), part(3, B)]],
      ] as const;
      for (const [code, parts] of refusals)
        await alice.expect(`400 ${code}`, `POST ${upload}`, completion(...parts));
      const good = completion(part(1, A).replaceAll('"', ''), part(3, B));
      await alice.put(`${b}/k`);
      await alice.expect('412 PreconditionFailed', `POST ${upload}`, {
        ...good,
        headers: { 'if-none-match': '*' },
      });
      const { text } = await alice.expect(200, `POST ${upload}`, good);
      const md5s = Buffer.from(digest('md5', A) + digest('md5', B), 'hex');
      assert.deepEqual(texts(text, 'ETag'), [`"${digest('md5', md5s)}-2"`]);
    });

    it('S3-50: repeats a completion, and never aborts a completed object', async () => {
      const b = await store.bucket();
      const upload = await start(`${b}/k`, {}, A, B);
      const once = { ...BOTH, headers: { 'if-none-match': '*' } };
      const { text } = await alice.expect(200, `POST ${upload}`, once);
      assert.equal((await alice.expect(200, `POST ${upload}`, once)).text, text);
      await alice.expect('404 NoSuchUpload', `DELETE ${upload}`);
      assert.equal((await alice.get(`${b}/k`)).text, A + B);
      await alice.put(`${b}/k`);
      await alice.expect('404 NoSuchUpload', `POST ${upload}`, BOTH);

      const aborted = await start(`${b}/k`);
      const options = { body: A, headers: { expect: '100-continue' } };
      using inFlight = await alice.begin('PUT', `${aborted}&partNumber=1`, options);
      await inFlight.until(/100 Continue/);
      await alice.expect(204, `DELETE ${aborted}`);
      inFlight.socket.write(A);
      await inFlight.until(/NoSuchUpload/);
      await alice.expect('404 NoSuchUpload', `GET ${aborted}`);
    });

    it('S3-51: computes composite and full-object checksums', async () => {
      const b = await store.bucket();
      const algorithm = (name: string, type?: string) => ({
        'x-amz-checksum-algorithm': name,
        'x-amz-checksum-type': type,
      });
      const composite = await start(`${b}/k`, algorithm('SHA256'), A, B);
      const hashes = Buffer.from(digest('sha256', A) + digest('sha256', B), 'hex');
      const { text } = await alice.expect(200, `POST ${composite}`, BOTH);
      assert.deepEqual(texts(text, 'ChecksumSHA256'), [`${digest('sha256', hashes, 'base64')}-2`]);
      assert.deepEqual(texts(text, 'ChecksumType'), ['COMPOSITE']);

      const full = await start(`${b}/k`, algorithm('CRC32', 'FULL_OBJECT'), A, B);
      const complete = (expected: string | number, crc: string, size: string) =>
        alice.expect(expected, `POST ${full}`, {
          ...BOTH,
          headers: { 'x-amz-checksum-crc32': crc, 'x-amz-mp-object-size': size },
        });
      await complete('400 BadDigest', crc32Of(A), '11');
      await complete('400 InvalidRequest', crc32Of(A + B), '12');
      const otherType = { ...BOTH, headers: { 'x-amz-checksum-type': 'COMPOSITE' } };
      await alice.expect('400 BadDigest', `POST ${full}`, otherType);
      await complete(200, crc32Of(A + B), '11');

      const crc64 = await start(`${b}/k`, algorithm('CRC64NVME'), '12345678', '9');
      const whole = await alice.expect(
        200,
        `POST ${crc64}`,
        completion(part(1, '12345678'), part(2, '9')),
      );
      assert.deepEqual(texts(whole.text, 'ChecksumCRC64NVME'), ['rosUhgp5mIg=']);
      for (const headers of [
        algorithm('SHA1', 'FULL_OBJECT'),
        algorithm('CRC64NVME', 'COMPOSITE'),
      ]) {
        await alice.expect('400 InvalidRequest', `POST ${b}/k?uploads`, { headers });
      }
    });

    for (const name of ['XXHASH64', 'CRC64NVME']) {
      it(`two overlapping completions with ${name} both succeed`, async () => {
        const b = await store.bucket();
        const header = `x-amz-checksum-${name.toLowerCase()}`;
        const xxHashOf = async (data: string | Buffer) => Buffer.from(await xxhash64(data), 'hex');
        const ofPart = await xxHashOf('123456789');
        const isXxHash = name === 'XXHASH64';
        const value = isXxHash
          ? `${(await xxHashOf(ofPart)).toString('base64')}-1`
          : 'rosUhgp5mIg=';
        /** Another request runs after this one has found the upload, and before it reads parts. */
        async function overtaken(claimed: string, other: (upload: string) => Promise<unknown>) {
          const upload = await start(
            `${b}/k`,
            isXxHash ? { 'x-amz-checksum-algorithm': name } : {},
          );
          const ofUpload = isXxHash ? { [header]: ofPart.toString('base64') } : {};
          await alice.put(`${upload}&partNumber=1`, '123456789', ofUpload);
          const om = retrying(store.om, async ({ method }, pass) => {
            if (method === 'listParts') await other(upload);
            return await pass();
          });
          await using gateway = await store.gateway({ om });
          const reply = await gateway.client.send('POST', upload, claiming(claimed));
          return [outcome(reply), ...texts(reply.text, `Checksum${name}`)];
        }
        const claiming = (claimed: string) => ({
          ...completion(part(1, '123456789')),
          headers: { [header]: claimed },
        });
        const complete = (upload: string) => alice.expect(200, `POST ${upload}`, claiming(value));
        const abort = (upload: string) => alice.expect(204, `DELETE ${upload}`);
        assert.deepEqual(await overtaken(value, complete), ['200', value]);
        assert.deepEqual(await overtaken('AAAAAAAAAAA=', complete), ['400 BadDigest']);
        assert.deepEqual(await overtaken(value, abort), ['404 NoSuchUpload']);
      });
    }

    it('S3-52: sends spaces during a slow copy, and then the result or an error', async () => {
      const b = await store.bucket();
      await alice.put(`${b}/source`, A);
      const upload = await start(`${b}/k`);
      let next: 'wait' | 'fail' | 'go' = 'wait';
      const data: DataAccess = {
        write: (source, options) => store.data.write(source, options),
        discard: (written) => store.data.discard(written),
        async *read(blocks, options) {
          await eventually('the test goes on', () => next !== 'wait');
          if (next === 'fail') throw new StoreError('Unavailable', 'no replica answers');
          yield* store.data.read(blocks, options);
        },
      };
      await using slow = await store.gateway({ data, settings: { heartbeatMs: 5 } });
      const endings = [
        ['go', /<CopyPartResult/],
        ['fail', /<Error><Code>ServiceUnavailable/],
      ] as const;
      for (const [step, ending] of endings) {
        next = 'wait';
        const headers = { 'x-amz-copy-source': `${b}/source` };
        using wire = await slow.client.begin('PUT', `${upload}&partNumber=1`, { headers });
        await wire.until(/^HTTP\/1.1 200 .*<\?xml.*\r\n \r\n/s);
        next = step;
        await wire.until(ending);
        await wire.until(/\r\n0\r\n\r\n$/);
      }
    });

    it('S3-53: lists parts and uploads, and reads a part by its number', async () => {
      const b = await store.bucket();
      const uploads = [
        await start(`${b}/k`, {}, A, B),
        await start(`${b}/k`),
        await start(`${b}/dir/k`),
      ];
      const ids = uploads.map((upload) => upload.split('=')[1]);
      const fields = async (target: string, ...names: string[]) => {
        const { text } = await alice.get(target);
        return names.flatMap((name) => texts(text, name));
      };
      const paging = ['PartNumber', 'Size', 'IsTruncated', 'NextPartNumberMarker'];
      assert.deepEqual(await fields(`${uploads[0]}&max-parts=1`, ...paging), [
        '1',
        '8',
        'true',
        '1',
      ]);
      assert.deepEqual(await fields(`${uploads[0]}&part-number-marker=1`, ...paging), [
        '2',
        '3',
        'false',
        '2',
      ]);
      const first = `${b}?uploads&delimiter=/&max-uploads=2`;
      assert.deepEqual(
        await fields(first, 'Prefix', 'UploadId', 'NextKeyMarker', 'NextUploadIdMarker'),
        ['', 'dir/', ids[0], 'k', ids[0]],
      );
      assert.deepEqual(
        await fields(`${first}&key-marker=k&upload-id-marker=${ids[0]}`, 'UploadId'),
        [ids[1]],
      );

      await alice.expect(200, `POST ${uploads[0]}`, BOTH);
      const { text, headers } = await alice.expect(206, `GET ${b}/k?partNumber=2`);
      assert.deepEqual(
        [text, headers['content-range'], headers['x-amz-mp-parts-count']],
        [B, 'bytes 8-10/11', '2'],
      );
      await alice.expect('400 InvalidPart', `GET ${b}/k?partNumber=3`);
      await alice.put(`${b}/plain`, A);
      assert.equal((await alice.expect(206, `GET ${b}/plain?partNumber=1`)).text, A);
      await alice.expect('400 InvalidPart', `GET ${b}/plain?partNumber=2`);
    });

    it('S3-37: returns the attributes that are asked for', async () => {
      const b = await store.bucket();
      const upload = await start(`${b}/k`, { 'x-amz-checksum-algorithm': 'CRC32' }, A, B);
      const [etag] = texts((await alice.expect(200, `POST ${upload}`, BOTH)).text, 'ETag');
      const attributes = async (names: string, more = {}) =>
        (await alice.get(`${b}/k?attributes`, { 'x-amz-object-attributes': names, ...more })).text;
      const plain = await attributes('ETag, ObjectSize,StorageClass');
      const fields = ['ETag', 'ObjectSize', 'StorageClass', 'Checksum', 'ObjectParts'];
      assert.deepEqual(
        fields.flatMap((name) => texts(plain, name)),
        [etag!.slice(1, -1), '11', 'STANDARD'],
      );
      assert.deepEqual(texts(await attributes('Checksum'), 'ChecksumType'), ['COMPOSITE']);
      assert.match(texts(await attributes('Checksum'), 'ChecksumCRC32')[0]!, /^.{6}==$/);
      for (const [expected, condition] of [
        ['412 PreconditionFailed', { 'if-match': '"other"' }],
        [304, { 'if-none-match': etag }],
      ] as const) {
        const headers = { 'x-amz-object-attributes': 'ETag', ...condition };
        await alice.expect(expected, `GET ${b}/k?attributes`, { headers });
      }
      const page = await attributes('ObjectParts', {
        'x-amz-max-parts': '1',
        'x-amz-part-number-marker': '1',
      });
      const paging = ['PartsCount', 'IsTruncated', 'PartNumber', 'ChecksumCRC32'];
      assert.deepEqual(
        paging.flatMap((name) => texts(page, name)),
        ['2', 'false', '2', crc32Of(B)],
      );
      await alice.expect('400 InvalidArgument', `GET ${b}/k?attributes`);
    });
  });
}
