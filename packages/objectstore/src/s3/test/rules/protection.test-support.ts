import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { buffer } from 'node:stream/consumers';
import { describe, it } from 'node:test';
import { CURRENT } from '../../../rpc/api/om-api.js';
import { digest, texts } from '../http-client.test-support.js';
import { eventually, type TestStore, versioning, x } from '../store.test-support.js';
import { policyOf } from './access.test-support.js';
import { crc32Of } from './bodies.test-support.js';
import { MIN_PART_BYTES } from './multipart.test-support.js';

const DENIED = '403 AccessDenied';
const SSE = { 'x-amz-server-side-encryption': 'AES256' };
const BYPASS = { 'x-amz-bypass-governance-retention': 'true' };
const inHours = (hours: number) => new Date(Date.now() + hours * 3_600_000).toISOString();
const retention = (mode: string, hours: number) =>
  x('Retention', x('Mode', mode), x('RetainUntilDate', inHours(hours)));

export function customerKey(prefix = 'x-amz-', key = Buffer.alloc(32, 7)) {
  const name = `${prefix}server-side-encryption-customer`;
  return {
    [`${name}-algorithm`]: 'AES256',
    [`${name}-key`]: key.toString('base64'),
    [`${name}-key-md5`]: digest('md5', key, 'base64'),
  };
}

export function describeProtection(store: TestStore): void {
  const { alice, client } = store;
  const lockedBucket = () => store.bucket({ 'x-amz-bucket-object-lock-enabled': 'true' });
  const write = async (path: string, headers = {}) =>
    `${path}?versionId=${(await alice.put(path, 'data', headers)).headers['x-amz-version-id']}`;
  const storedBytes = async (b: string, key: string) => {
    const { blocks } = await store.om.call('getKey', {
      volume: 's3v',
      bucket: b.slice(1),
      key,
      withBlocks: true,
      ...CURRENT,
    });
    return await buffer(store.data.read(blocks));
  };
  async function upload(path: string, parts: Buffer[], start = {}, each = {}) {
    const [id] = texts(
      (await alice.expect(200, `POST ${path}?uploads`, { headers: start })).text,
      'UploadId',
    );
    const listed = await Promise.all(
      parts.map(async (part, n) => {
        const { etag } = (
          await alice.put(`${path}?uploadId=${id}&partNumber=${2 * n + 1}`, part, each)
        ).headers;
        return x('Part', x('PartNumber', 2 * n + 1), x('ETag', etag!));
      }),
    );
    await alice.expect(200, `POST ${path}?uploadId=${id}`, {
      body: x('CompleteMultipartUpload', ...listed),
    });
  }

  describe('object lock and encryption', () => {
    it('S3-78: keeps a retained version until governance is bypassed', async () => {
      const b = await lockedBucket();
      const rule = x('Rule', x('DefaultRetention', x('Mode', 'GOVERNANCE'), x('Days', 1)));
      await alice.put(
        `${b}?object-lock`,
        x('ObjectLockConfiguration', x('ObjectLockEnabled', 'Enabled'), rule),
      );
      await alice.expect('409 InvalidBucketState', `PUT ${b}?versioning`, {
        body: versioning('Suspended'),
      });
      const version = await write(`${b}/k`);
      assert.equal((await alice.get(version)).headers['x-amz-object-lock-mode'], 'GOVERNANCE');
      await alice.expect(204, `DELETE ${b}/k`);
      await alice.expect(DENIED, `DELETE ${version}`);
      await assert.rejects(
        client.delete(b.slice(1), 'k', { versionId: version.split('=')[1] }),
        /object lock/,
      );
      await alice.expect(DENIED, `PUT ${version}&retention`, { body: retention('GOVERNANCE', 1) });
      await alice.put(`${version}&retention`, retention('GOVERNANCE', 48));
      const plain = await store.createKey({
        user: 'alice',
        policy: policyOf({ Effect: 'Allow', Action: 's3:Delete*', Resource: '*' }),
      });
      await plain.expect(DENIED, `DELETE ${version}`, { headers: BYPASS });
      await alice.expect(204, `DELETE ${version}`, { headers: BYPASS });
      await alice.expect('400 InvalidRequest', `PUT ${await store.bucket()}/k`, {
        headers: { 'x-amz-object-lock-legal-hold': 'ON' },
      });
    });

    it('S3-78: lets no request and no lifecycle rule end compliance or a hold', async () => {
      const b = await lockedBucket();
      const retained = await write(`${b}/k`, {
        'x-amz-object-lock-mode': 'COMPLIANCE',
        'x-amz-object-lock-retain-until-date': inHours(2),
      });
      const held = await write(`${b}/k`, { 'x-amz-object-lock-legal-hold': 'ON' });
      const free = await write(`${b}/k`);
      await write(`${b}/k`);
      for (const body of [retention('COMPLIANCE', 1), retention('GOVERNANCE', 9), x('Retention')]) {
        await alice.expect(DENIED, `PUT ${retained}&retention`, { body, headers: BYPASS });
      }
      for (const version of [retained, held])
        await alice.expect(DENIED, `DELETE ${version}`, { headers: BYPASS });
      const rule = x(
        'Rule',
        x('Filter'),
        x('Status', 'Enabled'),
        x('NoncurrentVersionExpiration', x('NoncurrentDays', 1)),
      );
      await alice.put(`${b}?lifecycle`, x('LifecycleConfiguration', rule));
      const isGone = (version: string) => async () =>
        (await alice.send('GET', version)).status === 404;
      await eventually('the free version expires', isGone(free));
      await alice.put(`${held}&legal-hold`, x('LegalHold', x('Status', 'OFF')));
      await eventually('the released version expires', isGone(held));
      await alice.get(retained);
    });

    it('S3-69, S3-79: serves any range and part of an object, encrypted or not', async () => {
      const b = await store.bucket();
      const sizes = Array.from({ length: 70 }, (_, n) =>
        n % 23 === 1 ? 140_000 : MIN_PART_BYTES + n,
      );
      const parts = sizes.map((size) => randomBytes(size));
      const whole = Buffer.concat(parts);
      for (const [key, start, each] of [
        ['plain', {}, {}],
        ['store', SSE, {}],
        ['own', customerKey(), customerKey()],
      ] as const) {
        const path = `${b}/${key}`;
        await upload(path, parts, start, each);
        assert.ok(whole.equals((await alice.get(path, each)).bytes));
        const edge = sizes.slice(0, 64).reduce((sum, size) => sum + size);
        for (const [from, to] of [
          [0, 0],
          [sizes[0]! + 65_535, sizes[0]! + 65_536],
          [edge - 1, edge],
          [edge, 1e9],
        ] as const) {
          const { bytes } = await alice.expect(206, `GET ${path}`, {
            headers: { ...each, range: `bytes=${from}-${to}` },
          });
          assert.ok(bytes.equals(whole.subarray(from, to + 1)), `${key} ${from}`);
        }
        const part = await alice.expect(206, `GET ${path}?partNumber=66`, { headers: each });
        assert.ok(part.bytes.equals(parts[65]!) && part.headers['x-amz-mp-parts-count'] === '70');
        assert.ok(
          whole.equals(
            (await alice.get(path, { ...each, range: 'bytes=5-6', 'if-range': '"other"' })).bytes,
          ),
        );
        assert.equal(
          (await storedBytes(b, key)).includes(parts[1]!.subarray(0, 32)),
          key === 'plain',
        );
        const found = await store.om.call('lookup', {
          volume: 's3v',
          bucket: b.slice(1),
          key,
          withBlocks: true,
          select: { suffix: 1 },
          ...CURRENT,
        });
        assert.ok(found.key?.blocks.length === 1 && (found.key.parts?.length ?? 0) <= 1);
      }
    });

    it('S3-35: gives the copy of a multipart object the checksum of all its bytes', async () => {
      const b = await store.bucket();
      const parts = [randomBytes(MIN_PART_BYTES), randomBytes(99)];
      const whole = Buffer.concat(parts);
      for (const [algorithm, value] of [
        ['CRC32', crc32Of(whole)],
        ['SHA256', digest('sha256', whole, 'base64')],
      ] as const) {
        const headers = { ...SSE, 'x-amz-checksum-algorithm': algorithm };
        const { text } = await alice.expect(200, `POST ${b}/k?uploads`, { headers });
        const target = `${b}/k?uploadId=${texts(text, 'UploadId')[0]}`;
        for (const [n, part] of parts.entries())
          await alice.put(`${target}&partNumber=${n + 1}`, part);
        const listed = parts.map((part, n) =>
          x('Part', x('PartNumber', n + 1), x('ETag', digest('md5', part))),
        );
        await alice.expect(200, `POST ${target}`, {
          body: x('CompleteMultipartUpload', ...listed),
        });
        await alice.put(`${b}/copy`, '', { ...SSE, 'x-amz-copy-source': `${b}/k` });
        const copy = (await alice.get(`${b}/copy`, { 'x-amz-checksum-mode': 'ENABLED' })).headers;
        assert.deepEqual(
          [copy[`x-amz-checksum-${algorithm.toLowerCase()}`], copy['x-amz-checksum-type']],
          [value, 'FULL_OBJECT'],
        );
      }
    });

    it('S3-79: encrypts by default, and refuses clients that cannot', async () => {
      const b = await store.bucket();
      const [name, body] = [b.slice(1), randomBytes(300_000)];
      await alice.put(`${b}/before`, body);
      const rule = x('Rule', x('ApplyServerSideEncryptionByDefault', x('SSEAlgorithm', 'AES256')));
      await alice.put(`${b}?encryption`, x('ServerSideEncryptionConfiguration', rule));
      await alice.put(`${b}/s3`, body);
      await client.put(name, 'native', body, { size: body.length });
      await alice.put(`${b}/copy`, '', { 'x-amz-copy-source': `${b}/before` });
      await alice.put(`${b}/shared`, '', { 'x-amz-copy-source': `${b}/s3` });
      for (const key of ['s3', 'native', 'copy', 'shared']) {
        const { bytes, headers } = await alice.get(`${b}/${key}`);
        assert.ok(body.equals(bytes) && headers['x-amz-server-side-encryption'] === 'AES256', key);
        assert.ok(
          body.subarray(70_000).equals(await client.getBytes(name, key, { start: 70_000 })),
        );
        assert.ok(!(await storedBytes(b, key)).includes(body.subarray(0, 32)));
      }
      const ref = { volume: 's3v', bucket: name, key: 's3' };
      await assert.rejects(store.om.call('getKey', { ...ref, withBlocks: true }), /is encrypted/);
      await assert.rejects(
        store.om.call('openKey', { blockCount: 0, target: ref }),
        /only encrypted/,
      );
      await alice.expect('501 NotImplemented', `PUT ${b}/k`, {
        headers: { 'x-amz-server-side-encryption': 'aws:kms:dsse' },
      });
    });

    it('S3-79: never returns bytes that fail their authentication', async () => {
      const b = await store.bucket();
      await alice.put(`${b}/k`, 'data', SSE);
      async function* read(...args: Parameters<typeof store.data.read>) {
        for await (const bytes of store.data.read(...args))
          yield bytes.map((byte, at) => (at === 13 ? ~byte : byte));
      }
      await using gateway = await store.gateway({ data: { ...store.data, read } });
      await gateway.client.expect('500 InternalError', `GET ${b}/k`);
    });

    it("S3-80: opens an object only with the client's key, and copies it", async () => {
      const b = await store.bucket();
      const [own, other] = [customerKey(), customerKey('x-amz-', randomBytes(32))];
      const { headers } = await alice.put(`${b}/k`, 'data', own);
      assert.notEqual(headers.etag, `"${digest('md5', 'data')}"`);
      await alice.expect('400 InvalidRequest', `GET ${b}/k`);
      await alice.expect(DENIED, `GET ${b}/k`, { headers: other });
      await alice.expect(403, `HEAD ${b}/k`, { headers: other });
      const wrongSource = customerKey('x-amz-copy-source-', randomBytes(32));
      await alice.expect(DENIED, `PUT ${b}/copy`, {
        headers: { 'x-amz-copy-source': `${b}/k`, ...wrongSource },
      });
      const started = await alice.expect(200, `POST ${b}/parts?uploads`, { headers: own });
      const part = `PUT ${b}/parts?partNumber=1&uploadId=${texts(started.text, 'UploadId')[0]}`;
      await alice.expect('400 InvalidRequest', part, { headers: other });
      await assert.rejects(client.get(b.slice(1), 'k'), /SSE-C/);
      const source = { 'x-amz-copy-source': `${b}/k`, ...customerKey('x-amz-copy-source-') };
      for (const target of [other, SSE, {}]) {
        await alice.put(`${b}/copy`, '', { ...source, ...target });
        assert.equal((await alice.get(`${b}/copy`, target === other ? other : {})).text, 'data');
      }
      await alice.expect('400 InvalidRequest', `PUT ${b}/k`, {
        headers: { ...own, 'x-forwarded-proto': 'http' },
      });
    });
  });
}
