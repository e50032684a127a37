import { equal, ok } from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { chunkOf, matchesChunk } from './checksums.js';
import { joinChecksums } from './joined-checksums.js';

test('joined checksums are those of the bytes, wherever the last one ends', () => {
  const unit = 64 * 1024;
  for (const length of [1, 16_383, 16_384, 16_385, unit - 1, unit, unit + 1, 3 * unit + 20_001]) {
    const data = randomBytes(length);
    const joined = joinChecksums(chunkOf(0, data), unit);
    equal(joined.checksums.length, 4 * Math.ceil(length / unit));
    ok(matchesChunk(joined, data), `${length} bytes`);
  }
});
