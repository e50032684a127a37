import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { test } from 'node:test';
import { crc32, crc32c } from '@node-rs/crc32';
import {
  defaultType,
  multipartChecksum,
  multipartEtag,
  supportsType,
} from './multipart-checksums.js';

const bigEndian = (crc: number): Buffer => Buffer.from(crc.toString(16).padStart(8, '0'), 'hex');
const DIGESTS = {
  CRC32: (bytes: Buffer) => bigEndian(crc32(bytes)),
  CRC32C: (bytes: Buffer) => bigEndian(crc32c(bytes)),
  SHA256: (bytes: Buffer) => createHash('sha256').update(bytes).digest(),
};
const PARTS = [7, 0, 1, 2, 1000, 7].map((size) => Buffer.alloc(size, `part of ${size}`));

const partsWith = (algorithm: keyof typeof DIGESTS) =>
  PARTS.map((bytes, at) => ({
    partNumber: at + 1,
    size: bytes.length,
    etag: '',
    modifiedMs: 0,
    checksum: {
      algorithm,
      type: 'FULL_OBJECT' as const,
      value: DIGESTS[algorithm](bytes).toString('base64'),
    },
  }));

test('the CRCs of parts of any size combine to that of all their bytes', () => {
  for (const algorithm of ['CRC32', 'CRC32C'] as const) {
    const whole = DIGESTS[algorithm](Buffer.concat(PARTS)).toString('base64');
    assert.equal(multipartChecksum(algorithm, 'FULL_OBJECT', partsWith(algorithm))?.value, whole);
  }
});

test('a composite checksum is that of the checksums of the parts, if all have one', () => {
  for (const algorithm of ['CRC32', 'CRC32C', 'SHA256'] as const) {
    const digest = DIGESTS[algorithm](Buffer.concat(PARTS.map(DIGESTS[algorithm])));
    const found = multipartChecksum(algorithm, 'COMPOSITE', partsWith(algorithm));
    assert.equal(found?.value, `${digest.toString('base64')}-6`);
  }
  assert.equal(multipartChecksum('CRC32', 'COMPOSITE', partsWith('CRC32C')), undefined);
});

test('the entity tag of an upload hashes those of its parts, as bytes if they are MD5s', () => {
  const parts = ['61'.repeat(16), 'x-0'].map((etag) => ({ ...partsWith('CRC32')[0]!, etag }));
  const md5 = createHash('md5').update(`${'a'.repeat(16)}x-0`);
  assert.equal(multipartEtag(parts), `${md5.digest('hex')}-2`);
});

test('each algorithm has the types of checksum that S3 gives it', () => {
  for (const [algorithm, ...expected] of [
    ['CRC32', 'COMPOSITE', true, true],
    ['CRC64NVME', 'FULL_OBJECT', false, true],
    ['SHA1', 'COMPOSITE', true, false],
  ] as const) {
    const types = [supportsType(algorithm, 'COMPOSITE'), supportsType(algorithm, 'FULL_OBJECT')];
    assert.deepEqual([defaultType(algorithm), ...types], expected);
  }
});
