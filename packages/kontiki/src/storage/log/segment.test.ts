import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { EntryKind } from '../../proto/wire/types.js';
import { Segment } from './segment.js';
import { HEADER_BYTES, recordSize } from './segment-format.js';

test('offsets and sizes of entries are kept, with and without state machine data', () => {
  const segment = new Segment(10);
  const sizes = Array.from({ length: 300 }, (_, i) => 40 + i);
  const fullSizeOf = (i: number) => (sizes[i] ?? 0) + (i % 7 === 5 ? 1_000_000 : 0);
  for (const [i, size] of sizes.entries()) {
    segment.add(1, EntryKind.STATE_MACHINE, i % 7 === 5, recordSize(size), fullSizeOf(i));
  }
  const check = (count: number) => {
    let offset = HEADER_BYTES;
    for (let i = 0; i < count; i++) {
      const bytes = recordSize(sizes[i] ?? 0);
      assert.equal(segment.offsetOf(10 + i), offset);
      assert.equal(segment.recordSizeOf(10 + i), bytes);
      assert.equal(segment.fullSizeOf(10 + i), fullSizeOf(i));
      assert.equal(segment.hasDataAt(10 + i), i % 7 === 5);
      offset += bytes;
    }
    assert.equal(segment.sizeBytes, offset);
  };
  check(300);
  segment.truncateFrom(10 + 200);
  check(200);
});

test('records of any size keep their offsets, wherever the segment is truncated', async () => {
  const sizes = fc.array(
    fc.oneof(
      { weight: 50, arbitrary: fc.integer({ min: 10, max: 255 }) },
      { weight: 1, arbitrary: fc.constantFrom(256, 65_535, 65_536, 2 ** 31) },
    ),
    { minLength: 1, maxLength: 200, size: 'max' },
  );
  const property = fc.property(sizes, fc.nat(), (all, cut) => {
    const segment = new Segment(7);
    for (const bytes of all) segment.add(1, EntryKind.STATE_MACHINE, false, bytes, bytes);
    const check = (kept: readonly number[]) => {
      let offset = HEADER_BYTES;
      for (const [i, bytes] of kept.entries()) {
        assert.deepEqual([segment.offsetOf(7 + i), segment.recordSizeOf(7 + i)], [offset, bytes]);
        offset += bytes;
      }
      assert.deepEqual([segment.offsetOf(7 + kept.length), segment.sizeBytes], [offset, offset]);
    };
    check(all);
    const count = 1 + (cut % all.length);
    segment.truncateFrom(7 + count);
    check(all.slice(0, count));
  });
  await fc.assert(property);
});

test('a file may be larger than 4 GiB', () => {
  const segment = new Segment(0);
  const bytes = recordSize(2 ** 31 - 1);
  for (let i = 0; i < 5; i++) {
    segment.add(1, EntryKind.STATE_MACHINE, false, bytes, 2 ** 31 - 1);
  }
  segment.close();
  assert.equal(segment.offsetOf(4), HEADER_BYTES + 4 * bytes);
  assert.equal(segment.sizeBytes, HEADER_BYTES + 5 * bytes);
  assert.equal(segment.fullSizeOf(4), 2 ** 31 - 1);
});
