import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as native from '@node-rs/crc32';
import { PORTABLE } from './crc.js';

test('the checksums are the same without the binary', () => {
  const inputs = [
    '',
    'é😀\0',
    '\ud800',
    new Uint8Array(new ArrayBuffer(0)),
    Buffer.from('123456789').subarray(2),
  ];
  const sums = ({ crc32, crc32c }) =>
    inputs.flatMap((input) =>
      [undefined, 0xfedcba98].flatMap((initial) => [crc32(input, initial), crc32c(input, initial)]),
    );
  assert.deepEqual(sums(PORTABLE), sums(native));
});
