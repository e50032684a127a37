import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { test } from 'node:test';
import { crc32, crc32c } from '@node-rs/crc32';
import type { ChecksumAlgorithm } from '../model/namespace.js';
import { localIds, newBucket, refused, stillOm, written } from './fixture.test-support.js';
import type { LocalOm } from './local-om.test-support.js';

function digest(algorithm: ChecksumAlgorithm | 'MD5', bytes: Buffer): Buffer {
  if (!algorithm.startsWith('CRC')) return createHash(algorithm).update(bytes).digest();
  const result = Buffer.alloc(algorithm === 'CRC64NVME' ? 8 : 4);
  if (algorithm === 'CRC64NVME') {
    let crc = 0xffffffffffffffffn;
    for (const byte of bytes) {
      crc ^= BigInt(byte);
      for (let bit = 0; bit < 8; bit++) crc = (crc >> 1n) ^ (crc & 1n ? 0x9a6c9329ac4bc9b5n : 0n);
    }
    result.writeBigUInt64BE(crc ^ 0xffffffffffffffffn);
  } else result.writeUInt32BE((algorithm === 'CRC32' ? crc32 : crc32c)(bytes));
  return result;
}

async function startUpload(om: LocalOm, more: object = {}) {
  const bucket = await newBucket(om);
  const key = { ...bucket.ref, key: 'k' };
  const { uploadId } = await om.call('createMultipartUpload', { ...key, owner: 'ann', ...more });
  const ref = { ...key, uploadId };
  return {
    bucket,
    ref,
    async part(partNumber: number, bytes: Buffer, algorithm: ChecksumAlgorithm = 'CRC32') {
      const data = await written(om, bytes.length);
      const value = digest(algorithm, bytes).toString('base64');
      const checksum = { algorithm, type: 'FULL_OBJECT', value } as const;
      const etag = digest('MD5', bytes).toString('hex');
      await om.call('commitPart', { ...ref, partNumber, data, etag, checksum });
      return { partNumber, etag, checksum, blocks: data.blocks };
    },
  };
}

test('a completion is validated, joins the named parts and frees the others', async () => {
  await using om = await stillOm({ minPartBytes: 3, deletionGraceMs: 0 });
  const { bucket, ref, part } = await startUpload(om, { attributes: { isPublic: true } });
  const texts = ['old', 'abc', 'x', 'de'].map((text) => Buffer.from(text));
  const [old, abc, x, de] = texts as [Buffer, Buffer, Buffer, Buffer];
  const [replaced, one, two] = [await part(1, old), await part(1, abc), await part(2, x)];
  const five = await part(5, de);
  const page = await om.call('listParts', { ...ref, after: 1, limit: 1 });
  assert.deepEqual([page.items.map((item) => item.etag), page.isTruncated], [[two.etag], true]);
  const complete = (parts: (typeof one)[], more: object = {}) =>
    om.call('completeMultipartUpload', { ...ref, parts, ...more });
  await refused(complete([]), 'InvalidArgument');
  await refused(complete([five, one]), 'InvalidPartOrder');
  await refused(complete([one, one]), 'InvalidPartOrder');
  await refused(complete([replaced]), 'InvalidPart');
  await refused(complete([{ ...one, partNumber: 3 }]), 'InvalidPart');
  await refused(complete([{ ...one, checksum: two.checksum }]), 'InvalidPart');
  await refused(complete([two, five]), 'PartTooSmall');
  await refused(complete([one, five], { size: 4 }), 'InvalidArgument');
  await refused(complete([one, five], { checksum: two.checksum }), 'ChecksumMismatch');
  await refused(complete([one, five], { conditions: { ifMatch: ['*'] } }), 'NoSuchKey');

  const conditions = { ifNoneMatch: ['*'] };
  const result = await complete([one, five], { size: 5, conditions });
  const etag = digest('MD5', Buffer.concat([digest('MD5', abc), digest('MD5', de)]));
  assert.equal(result.etag, `${etag.toString('hex')}-2`);
  assert.deepEqual(await complete([one, five], { conditions }), result);
  await refused(complete([one]), 'NoSuchUpload');
  await refused(om.call('abortMultipartUpload', ref), 'NoSuchUpload');
  const key = await bucket.get('k');
  assert.deepEqual(key.blocks, [...one.blocks, ...five.blocks]);
  assert.deepEqual([key.parts?.map(({ size }) => size), key.isPublic], [[3, 2], true]);
  assert.deepEqual(await bucket.usage(), [1, 5]);
  await om.maintain();
  assert.deepEqual(localIds(om.scm.deleted), localIds([...replaced.blocks, ...two.blocks]));
  await bucket.put('k');
  await refused(complete([one, five]), 'NoSuchUpload');
});

test('an upload has the checksum of its bytes, or a composite one', async () => {
  await using om = await stillOm();
  assert.equal(digest('CRC64NVME', Buffer.from('123456789')).toString('hex'), 'ae8b14860a799888');
  const contents = [1000, 1, 0, 777].map((size) => Buffer.alloc(size, `part of ${size}`));
  for (const algorithm of ['CRC32', 'CRC32C', 'CRC64NVME', 'SHA1', 'SHA256'] as const) {
    for (const type of ['FULL_OBJECT', 'COMPOSITE'] as const) {
      const starting = startUpload(om, { checksumAlgorithm: algorithm, checksumType: type });
      if (type === 'COMPOSITE' ? algorithm === 'CRC64NVME' : algorithm.startsWith('SHA')) {
        await refused(starting, 'InvalidArgument');
        continue;
      }
      const { ref, part } = await starting;
      const parts = await Promise.all(contents.map((bytes, at) => part(at + 1, bytes, algorithm)));
      const input =
        type === 'COMPOSITE' ? contents.map((bytes) => digest(algorithm, bytes)) : contents;
      const sum = digest(algorithm, Buffer.concat(input)).toString('base64');
      const checksum = { algorithm, value: sum };
      const result = await om.call('completeMultipartUpload', { ...ref, parts, checksum });
      const value = type === 'COMPOSITE' ? `${sum}-4` : sum;
      assert.deepEqual(result.checksum, { algorithm, type, value });
    }
  }
});

test('parts are freed with their upload or their bucket, also when they come late', async () => {
  await using om = await stillOm({ deletionGraceMs: 0 });
  for (const method of ['abortMultipartUpload', 'deleteBucket'] as const) {
    const { ref, part } = await startUpload(om);
    await part(1, Buffer.from('a'));
    await refused(part(10_001, Buffer.alloc(0)), 'InvalidArgument');
    await om.call(method, ref);
    const reason = method === 'deleteBucket' ? 'NoSuchBucket' : 'NoSuchUpload';
    await refused(part(2, Buffer.from('b')), reason);
    await refused(om.call('getMultipartUpload', ref), reason);
    await refused(om.call('openKey', { blockCount: 0, target: ref }), reason);
  }
  await om.maintain();
  assert.equal(om.scm.deleted.length, 4);
  const { usedBytes, multipartUploads } = await om.call('getStatistics', {});
  assert.deepEqual([usedBytes, multipartUploads], [0, 0]);
});

test('uploads are listed by key and then by start', async () => {
  await using om = await stillOm();
  const { ref } = await newBucket(om);
  const ids: string[] = [];
  for (const key of ['a\0', 'a', 'b/1', 'a', 'b/2']) {
    ids.push((await om.call('createMultipartUpload', { ...ref, key, owner: 'ann' })).uploadId);
  }
  const list = async (args: object) => {
    const page = await om.call('listMultipartUploads', { ...ref, limit: 9, ...args });
    return [...page.items.map(({ uploadId }) => ids.indexOf(uploadId)), ...page.prefixes];
  };
  assert.deepEqual(await list({}), [1, 3, 0, 2, 4]);
  assert.deepEqual(await list({ after: 'a', delimiter: '/' }), [0, 'b/']);
  assert.deepEqual(await list({ after: 'a', afterUploadId: ids[1], limit: 2 }), [3, 0]);
  assert.deepEqual(await list({ prefix: 'b/' }), [2, 4]);
});
