import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { describe, it } from 'node:test';
import { crc32 } from '@node-rs/crc32';
import { collect, digest, outcome } from '../http-client.test-support.js';
import { type TestStore, x } from '../store.test-support.js';

const UNSIGNED_TRAILER = 'STREAMING-UNSIGNED-PAYLOAD-TRAILER';
const SIGNED = 'STREAMING-AWS4-HMAC-SHA256-PAYLOAD';
const HELLO_CRC = 'x-amz-checksum-crc32:NhCmhg==';
const base64 = (hex: string): string => Buffer.from(hex, 'hex').toString('base64');
export const crc32Of = (data: Buffer | string) => base64(crc32(data).toString(16).padStart(8, '0'));

/** The published check values, of the text `123456789`. */
const CHECK_VALUES = {
  crc32: base64('cbf43926'),
  crc32c: base64('e3069283'),
  crc64nvme: base64('ae8b14860a799888'),
  sha1: digest('sha1', '123456789', 'base64'),
  sha256: digest('sha256', '123456789', 'base64'),
};

export function describeBodies(store: TestStore): void {
  const { alice } = store;
  const chunked = (more: Record<string, string | undefined> = {}) => ({
    'x-amz-content-sha256': UNSIGNED_TRAILER,
    'x-amz-decoded-content-length': '5',
    'x-amz-trailer': 'x-amz-checksum-crc32',
    ...more,
  });

  /** Uploads `hello` in signed chunks, after `change` has seen the body. */
  async function putSigned(target: string, withTrailer: boolean, change = (body: string) => body) {
    const { headers, signNext } = alice.sign('PUT', target, {
      headers: chunked({
        'content-length': undefined,
        'x-amz-content-sha256': withTrailer ? `${SIGNED}-TRAILER` : SIGNED,
        ...(!withTrailer && { 'x-amz-trailer': undefined }),
      }),
    });
    let body = '';
    for (const data of ['hel', 'lo', '']) {
      const signature = signNext('-PAYLOAD', digest('sha256', ''), digest('sha256', data));
      body += `${data.length};chunk-signature=${signature}\r\n${data && `${data}\r\n`}`;
    }
    if (withTrailer) {
      const signature = signNext('-TRAILER', digest('sha256', `${HELLO_CRC}\n`));
      body += `${HELLO_CRC}\n\r\nx-amz-trailer-signature:${signature}\r\n`;
    }
    const sent = Buffer.from(change(`${body}\r\n`));
    return outcome(await collect(await alice.open('PUT', target, headers, sent)));
  }

  describe('bodies and checksums', () => {
    it('S3-18: reads the body as x-amz-content-sha256 says', async () => {
      const b = await store.bucket();
      for (const body of ['small', randomBytes(1_200_000)]) {
        const headers = { 'x-amz-content-sha256': digest('sha256', 'other') };
        await alice.expect('400 XAmzContentSHA256Mismatch', `PUT ${b}/k`, { body, headers });
      }
      await alice.expect('404 NoSuchKey', `GET ${b}/k`);
      const framed = '1\r\na\r\n0\r\n\r\n';
      const headers = {
        'x-amz-content-sha256': 'UNSIGNED-PAYLOAD',
        'content-encoding': 'aws-chunked',
      };
      await alice.put(`${b}/k`, framed, headers);
      assert.equal((await alice.get(`${b}/k`)).text, framed);
      using wire = await alice.begin('PUT', `${b}/k`, { headers: { 'content-length': undefined } });
      await wire.until(/^HTTP\/1.1 411 .*MissingContentLength/s);
    });

    it('S3-19: refuses aws-chunked without its decoded length', async () => {
      const headers = chunked({ 'x-amz-decoded-content-length': undefined });
      const body = `5\r\nhello\r\n0\r\n${HELLO_CRC}\r\n\r\n`;
      const line = `PUT ${await store.bucket()}/k`;
      await alice.expect('411 MissingContentLength', line, { headers, body });
    });

    it('S3-19: decodes aws-chunked, and refuses a body that is not whole', async () => {
      const b = await store.bucket();
      const data = '2\r\nhe\r\n3\r\nllo\r\n';
      const inner = { 'content-length': undefined, 'transfer-encoding': 'chunked' };
      await alice.put(`${b}/k`, `${data}0\r\n${HELLO_CRC}\r\n\r\n`, chunked(inner));
      await alice.put(`${b}/k`, `${data}0\r\n${HELLO_CRC}\n\r\n\r\n`, chunked());
      const cases = [
        ['IncompleteBody', data],
        ['IncompleteBody', `2\r\nhe\r\n0\r\n${HELLO_CRC}\r\n\r\n`],
        ['IncompleteBody', `${data}1\r\n!\r\n0\r\n${HELLO_CRC}\r\n\r\n`],
        ['IncompleteBody', 'ffffffffffff\r\nhello'],
        ['MalformedTrailerError', `${data}0\r\n\r\n`],
        ['MalformedTrailerError', `${data}0\r\n${HELLO_CRC}\r\nx-amz-checksum-sha1:a\r\n\r\n`],
        ['BadDigest', `5\r\nHELLO\r\n0\r\n${HELLO_CRC}\r\n\r\n`],
      ] as const;
      for (const [code, body] of cases) {
        await alice.expect(`400 ${code}`, `PUT ${b}/k`, { body, headers: chunked() });
      }
      assert.equal((await alice.get(`${b}/k`)).text, 'hello');
    });

    it('S3-20: verifies the signature of each chunk and of the trailer', async () => {
      const b = await store.bucket();
      const mismatch = '403 SignatureDoesNotMatch';
      const key = `${b}/k`;
      assert.equal(await putSigned(key, false, (body) => body.replace('hel', 'HEL')), mismatch);
      assert.equal(await putSigned(key, false, (body) => body.replace(/\n0;.*/, '\n0')), mismatch);
      assert.equal(await putSigned(key, true, (body) => body.replace('NhCm', 'AAAA')), mismatch);
      const unsigned = (body: string) => body.replace(/x-amz-trailer-signature.*/, '');
      assert.equal(await putSigned(key, true, unsigned), '400 MalformedTrailerError');
      await alice.expect('404 NoSuchKey', `GET ${key}`);
      for (const withTrailer of [false, true])
        assert.equal(await putSigned(key, withTrailer), '200');
      assert.equal((await alice.get(key)).text, 'hello');
    });

    it('S3-21: removes aws-chunked from the stored Content-Encoding', async () => {
      const b = await store.bucket();
      const cases = {
        'gzip,aws-chunked': 'gzip',
        'aws-chunked, gzip': 'gzip',
        'br, gzip': 'br, gzip',
      };
      for (const [sent, stored] of [...Object.entries(cases), ['aws-chunked', undefined]]) {
        await alice.put(`${b}/k`, '', { 'content-encoding': sent });
        assert.equal((await alice.get(`${b}/k`)).headers['content-encoding'], stored);
      }
    });

    it('S3-22: verifies, stores and echoes checksums, before the commit', async () => {
      const b = await store.bucket();
      const body = '123456789';
      for (const [algorithm, value] of Object.entries(CHECK_VALUES)) {
        const name = `x-amz-checksum-${algorithm}`;
        assert.equal((await alice.put(`${b}/k`, body, { [name]: value })).headers[name], value);
        await alice.expect('400 BadDigest', `PUT ${b}/k`, {
          body: 'x',
          headers: { [name]: value },
        });
        await alice.expect('400 BadDigest', `PUT ${b}/k`, { body, headers: { [name]: 'bad' } });
        const read = await alice.get(`${b}/k`, { 'x-amz-checksum-mode': 'ENABLED' });
        assert.deepEqual([read.text, read.headers[name]], [body, value]);
      }
      const refusals = [
        ['400 InvalidRequest', { 'x-amz-checksum-crc32': 'a', 'x-amz-checksum-sha1': 'b' }],
        ['400 InvalidRequest', { 'x-amz-sdk-checksum-algorithm': 'CRC32' }],
        ['400 BadDigest', { 'x-amz-checksum-xxhash64': 'a' }],
        ['400 InvalidDigest', { 'content-md5': 'YWJj' }],
        ['400 InvalidDigest', { 'content-md5': '' }],
        ['400 BadDigest', { 'content-md5': digest('md5', 'other', 'base64') }],
      ] as const;
      for (const [expected, headers] of refusals)
        await alice.expect(expected, `PUT ${b}/k`, { headers });
      const large = randomBytes(1_300_000);
      const headers = { 'x-amz-checksum-crc32': crc32Of(large.subarray(1)) };
      await alice.expect('400 BadDigest', `PUT ${b}/k`, { body: large, headers });
      assert.equal((await alice.get(`${b}/k`)).text, body);
      await alice.put(`${b}/k`, large, { 'x-amz-checksum-crc32': crc32Of(large) });
    });

    it('S3-23: returns a checksum on request, and never with a part of the bytes', async () => {
      const b = await store.bucket();
      await alice.put(`${b}/k`, 'hello', { 'x-amz-checksum-crc32': 'NhCmhg==' });
      const mode = { 'x-amz-checksum-mode': 'ENABLED' };
      const seen = async (headers: Record<string, string>) => {
        const status = 'range' in headers ? 206 : 200;
        const got = (await alice.expect(status, `HEAD ${b}/k`, { headers })).headers;
        return [got['x-amz-checksum-crc32'], got['x-amz-checksum-type']];
      };
      assert.deepEqual(await seen(mode), ['NhCmhg==', 'FULL_OBJECT']);
      assert.deepEqual(await seen({}), [undefined, undefined]);
      assert.deepEqual(await seen({ ...mode, range: 'bytes=0-1' }), [undefined, undefined]);
      const body = x('Delete', x('Object', x('Key', 'k')));
      const withCrc = (crc: string) => ({ body, headers: { 'x-amz-checksum-crc32': crc } });
      await alice.expect('400 BadDigest', `POST ${b}?delete`, withCrc('NhCmhg=='));
      await alice.get(`${b}/k`);
      await alice.expect(200, `POST ${b}?delete`, withCrc(crc32Of(body)));
    });
  });
}
