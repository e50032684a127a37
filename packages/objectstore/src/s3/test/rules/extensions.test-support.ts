import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { describe, it } from 'node:test';
import { md5, sha512, xxhash3, xxhash64, xxhash128 } from 'hash-wasm';
import { isEmptyChecksum } from '../../auth/index.js';
import { MINIO_EXTENSIONS } from '../../minio-extensions.js';
import { SAMPLES, trySample } from '../extension-samples.test-support.js';
import { digest, outcome, texts } from '../http-client.test-support.js';
import { type TestStore, versioning, x } from '../store.test-support.js';

const PAGE = new URL('../../../../../../docs/objectstore/s3.md', import.meta.url);
const HASHES = {
  SHA512: sha512,
  MD5: md5,
  XXHASH64: xxhash64,
  XXHASH3: xxhash3,
  XXHASH128: xxhash128,
};
const FORCED = { headers: { 'x-minio-force-delete': 'true' } };

export function describeExtensions(store: TestStore): void {
  const { alice } = store;
  describe("MinIO's extensions", () => {
    it('are each in the manual, and those that are refused change nothing', async () => {
      const page = readFileSync(PAGE, 'utf8');
      for (const { name, treatment } of MINIO_EXTENSIONS) {
        assert.ok(page.includes(`| \`${name}\` | ${treatment} |`), name);
        for (const sample of SAMPLES[name]) {
          const { status, before, after } = await trySample(alice, sample, false);
          assert.equal(status === 501 && after === before, treatment === 'refused', name);
        }
      }
      const unknown = { headers: { 'x-minio-newer': 'true' } };
      await alice.expect(200, `GET ${await store.bucket()}`, unknown);
      assert.equal((await alice.send('PUT', `${await store.bucket()}/k`, unknown)).status, 501);
    });

    it('a forced deletion removes all versions of one key, and refuses a folder', async () => {
      const b = await store.bucket();
      await alice.put(`${b}?versioning`, versioning('Enabled'));
      for (const key of ['k', 'k', 'k2', 'dir/', 'dir/gone', 'empty/'])
        await alice.put(`${b}/${key}`, '');
      await alice.expect(204, `DELETE ${b}/dir/gone`);
      const force = async (key, client = alice) =>
        outcome(await client.send('DELETE', `${b}/${key}`, FORCED));
      const Statement = [
        { Effect: 'Allow', Action: 's3:DeleteObject', Resource: 'arn:aws:s3:::*' },
      ];
      const limited = await store.createKey({
        user: 'limited',
        policy: JSON.stringify({ Statement }),
      });
      assert.equal(await force('k', limited), '403 AccessDenied');
      for (const key of ['dir', 'dir/', 'k?versionId=null'])
        assert.equal(await force(key), '501 NotImplemented', key);
      for (const key of ['k', 'empty/', 'missing']) assert.equal(await force(key), '204', key);
      const { text } = await alice.expect(200, `GET ${b}?versions`);
      assert.deepEqual(texts(text, 'Key').sort(), ['dir/', 'dir/gone', 'dir/gone', 'k2']);
    });
  });
}

export function describeNewerChecksums(store: TestStore): void {
  const { alice } = store;
  for (const [name, hash] of Object.entries(HASHES)) {
    const header = `x-amz-checksum-${name.toLowerCase()}`;
    const sumOf = async (data) => Buffer.from(await hash(data), 'hex').toString('base64');
    const stored = async (path) =>
      (await alice.expect(200, `HEAD ${path}`, { headers: { 'x-amz-checksum-mode': 'ENABLED' } }))
        .headers[header];
    it(`${name} checksums are verified, stored and returned, also for parts`, async () => {
      const b = await store.bucket();
      assert.ok(isEmptyChecksum(header, await sumOf('')));
      for (const body of ['small', Buffer.alloc(3_000_000, 'large')]) {
        const headers = { [header]: await sumOf(body) };
        await alice.put(`${b}/k`, body, headers);
        assert.equal(await stored(`${b}/k`), headers[header]);
        assert.equal(
          outcome(await alice.send('PUT', `${b}/k`, { body: `${body}!`, headers })),
          '400 BadDigest',
        );
      }
      const { text } = await alice.expect(200, `POST ${b}/m?uploads`, {
        headers: { 'x-amz-checksum-algorithm': name },
      });
      const upload = `${b}/m?uploadId=${texts(text, 'UploadId')[0]}`;
      const parts = ['aaaaaaaa', 'bbb'];
      const sums = await Promise.all(parts.map(sumOf));
      for (const [n, part] of parts.entries())
        await alice.put(`${upload}&partNumber=${n + 1}`, part, { [header]: sums[n] });
      const named = parts.map((part, n) =>
        x(
          'Part',
          x('PartNumber', n + 1),
          x('ETag', digest('md5', part)),
          x(`Checksum${name}`, sums[n]),
        ),
      );
      const complete = async (value) =>
        outcome(
          await alice.send('POST', upload, {
            body: x('CompleteMultipartUpload', ...named),
            headers: { [header]: value },
          }),
        );
      const joined = Buffer.concat(sums.map((one) => Buffer.from(one, 'base64')));
      const whole = `${await sumOf(joined)}-2`;
      assert.equal(await complete(`${sums[0]}-2`), '400 BadDigest');
      assert.deepEqual(
        [await complete(whole), await complete(whole), await stored(`${b}/m`)],
        ['200', '200', whole],
      );
      await alice.put(`${b}/copy`, '', { 'x-amz-copy-source': `${b}/m` });
      assert.equal(await stored(`${b}/copy`), await sumOf(parts.join('')));
    });
  }
}
