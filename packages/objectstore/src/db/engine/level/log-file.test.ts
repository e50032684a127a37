import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ByteReader, checksumOf } from './bytes.js';
import { readLog } from './log-file.js';

const BLOCK_BYTES = 32 * 1024;
const TYPES = { whole: 1, first: 2, middle: 3, last: 4 };

function fragment(type: keyof typeof TYPES, length: number): Buffer {
  const bytes = Buffer.alloc(7 + length, 'x');
  bytes.writeUInt16LE(length, 4);
  bytes[6] = TYPES[type];
  bytes.writeUInt32LE(checksumOf(bytes.subarray(6)), 0);
  return bytes;
}

const fullBlock = (type: keyof typeof TYPES): Buffer => fragment(type, BLOCK_BYTES - 7);
const flipped = (bytes: Buffer, at: number): Buffer => Buffer.from(bytes.with(at, bytes[at]! ^ 64));

/** The length of each record, and `bad` if wrong bytes follow them. */
function read(...parts: Buffer[]): (number | 'bad')[] {
  const { records, endsBadly } = readLog(Buffer.concat(parts));
  return [...records.map(({ length }) => length), ...(endsBadly ? (['bad'] as const) : [])];
}

test('fragments are joined across blocks, and an end too short for a header is skipped', () => {
  const padded = [fragment('whole', BLOCK_BYTES - 13), Buffer.alloc(6)];
  assert.deepEqual(read(...padded, fragment('whole', 0)), [BLOCK_BYTES - 13, 0]);
  const first = [fragment('whole', BLOCK_BYTES - 15), fragment('first', 1)];
  const rest = [fullBlock('middle'), fragment('last', 6)];
  assert.deepEqual(read(...first, ...rest), [BLOCK_BYTES - 15, BLOCK_BYTES]);
  const empty = [fragment('whole', BLOCK_BYTES - 14), fragment('whole', 0)];
  assert.deepEqual(read(...empty), [BLOCK_BYTES - 14, 0]);
});

test('a log may end in zeros or in the beginning of a record, and in nothing else', () => {
  const whole = fragment('whole', 5);
  assert.deepEqual(read(whole, Buffer.alloc(50)), [5]);
  assert.deepEqual(read(whole, whole.subarray(0, -1)), [5]);
  assert.deepEqual(read(fullBlock('first').subarray(0, -1)), []);
  assert.deepEqual(read(fullBlock('first')), []);
  assert.deepEqual(read(whole, flipped(whole, 8)), [5, 'bad']);
  // A length that has grown past the end of the file, and one past the end of the block.
  assert.deepEqual(read(whole, flipped(whole, 4)), [5, 'bad']);
  assert.deepEqual(read(whole, fullBlock('first').subarray(0, 50)), [5, 'bad']);
});

test('wrong bytes may be followed by the rest of their record, but by no other record', () => {
  const torn = flipped(fullBlock('first'), 8);
  assert.deepEqual(read(torn, fragment('last', 5)), ['bad']);
  for (const next of [fragment('whole', 5), fragment('first', 5)]) {
    assert.throws(() => read(torn, torn, next), /fails the checksum at byte 0$/);
  }
});

test('a field may end with its bytes, and not after them', () => {
  const reader = new ByteReader(Buffer.from([127, 128, 1, 2, 7, 8]));
  assert.deepEqual([reader.varint(), reader.varint(), reader.isAtEnd], [127, 128, false]);
  assert.deepEqual([[...reader.bytes()], reader.isAtEnd], [[7, 8], true]);
  assert.throws(() => reader.integer(1), /has a truncated field/);
});
