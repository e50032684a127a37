import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EntryKind } from '../../proto/wire/types.js';
import { Segment } from './segment.js';
import { HEADER_BYTES } from './segment-format.js';
import { SegmentList } from './segment-list.js';

const RECORD_BYTES = 50;

/** Segments of `perSegment` entries each; all but the last one are closed. */
function listOf(segments: number, perSegment: number, startIndex = 0): SegmentList {
  const list = new SegmentList(startIndex);
  for (let s = 0; s < segments; s++) {
    const segment = new Segment(startIndex + s * perSegment);
    for (let i = 0; i < perSegment; i++) {
      segment.add(1, EntryKind.STATE_MACHINE, false, RECORD_BYTES, RECORD_BYTES - 5);
    }
    if (s < segments - 1) segment.close();
    list.add(segment);
  }
  return list;
}

test('repeated truncations delete whole segments and shorten one', () => {
  const list = listOf(6, 100);
  for (let last = 599; last > 599 - 370; ) {
    const before = list.segments.map((segment) => segment.startIndex);
    const from = last - 36;
    const plan = list.truncate(from);
    last = from - 1;
    assert.equal(list.lastIndex, last);
    assert.equal(list.open, undefined, 'a truncated segment is closed');
    assert.deepEqual(
      plan.deleted.map((segment) => segment.startIndex),
      before.filter((start) => start >= from).reverse(),
    );
    const isBoundary = from % 100 === 0;
    assert.equal(plan.shortened?.segment.endIndex, isBoundary ? undefined : last);
    const left = last - Math.floor(last / 100) * 100 + 1;
    if (!isBoundary) assert.equal(plan.shortened?.sizeBytes, HEADER_BYTES + left * RECORD_BYTES);
  }
  assert.deepEqual(list.truncate(list.lastIndex + 1), { deleted: [], shortened: undefined });
});

test('a truncated segment has the size of what is left, and is deleted if nothing is', () => {
  const list = listOf(1, 100, 1000);
  for (const index of [1080, 1050, 1001]) {
    const plan = list.truncate(index);
    assert.equal(plan.shortened?.segment.count, index - 1000);
    assert.equal(plan.shortened?.segment.sizeBytes, HEADER_BYTES + (index - 1000) * RECORD_BYTES);
    assert.equal(plan.shortened?.segment.isClosed, true);
  }
  const { deleted, shortened } = list.truncate(1000);
  assert.equal(deleted.length, 1);
  assert.equal(shortened, undefined);
  assert.equal(list.startIndex, 1000);
  assert.equal(list.lastTermIndex, undefined);
});

test('a purge inside of the open segment removes all closed ones, and never the open one', () => {
  const list = listOf(6, 100);
  const purged = list.purge(550).map((segment) => segment.startIndex);
  assert.deepEqual(purged, [0, 100, 200, 300, 400]);
  assert.equal(list.startIndex, 500);
  assert.deepEqual(list.purge(599), []);
  assert.equal(list.open?.startIndex, 500);
});

test('a purge that stops one entry short of the end of a closed segment keeps it', () => {
  const list = listOf(3, 100);
  assert.equal(list.purge(198).length, 1);
  assert.equal(list.startIndex, 100);
  assert.equal(list.purge(199).length, 1);
  assert.equal(list.startIndex, 200);
});

test('every entry is found in its segment, and none before or after the log', () => {
  const list = listOf(3, 100, 50);
  for (let index = 50; index < 350; index++) {
    assert.equal(list.find(index)?.startIndex, 50 + Math.floor((index - 50) / 100) * 100);
  }
  assert.equal(list.find(49), undefined);
  assert.equal(list.find(350), undefined);
});
