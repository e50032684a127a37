import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BROKEN_MS } from './link.js';
import { LinkRecord } from './link-record.js';

/** A link that has worked for ten seconds. `probe` takes the times of the replies, if any. */
function linkAfterTenSeconds() {
  const record = new LinkRecord();
  let nowMs = 0;
  const probe = (seconds: number, smallMs?: number, largeMs?: [number, number], lagMs = 0) => {
    for (let n = 0; n < seconds; n++, nowMs += 1000) {
      const isBulky = record.isSuspected;
      record.expect(['control', 'large'], nowMs);
      if (smallMs !== undefined) record.replied('control', nowMs);
      if (largeMs === undefined) record.lostLarge(nowMs - 2000);
      else record.replied('large', nowMs);
      if (smallMs === undefined || largeMs === undefined) continue;
      record.timed({ smallMs, largeMs: largeMs[isBulky ? 1 : 0], isBulky, lagMs });
    }
    return record.linkAt(nowMs - 500);
  };
  assert.equal(probe(10, 1, [1, 2]).quality, 'sound');
  return { record, probe, now: () => nowMs };
}

test('one lost probe breaks no link, and two do', () => {
  const { probe } = linkAfterTenSeconds();
  assert.ok((probe(1).silentMs.control ?? 0) < BROKEN_MS);
  const link = probe(1);
  assert.ok((link.silentMs.control ?? 0) >= BROKEN_MS);
  assert.notEqual(link.quality, 'lossy');
});

test('a link that works again is unsteady for four seconds', () => {
  const { probe } = linkAfterTenSeconds();
  probe(5);
  assert.equal(probe(4, 1, [1, 2]).quality, 'unsteady');
  assert.equal(probe(1, 1, [1, 2]).quality, 'sound');
});

test('a link on which only small probes pass is lossy, and counts as broken', () => {
  const link = linkAfterTenSeconds().probe(3, 1);
  assert.equal(link.quality, 'lossy');
  assert.ok((link.silentMs.control ?? 0) >= BROKEN_MS);
});

test('a link is slow after four slow probes, and fast again after five fast ones', () => {
  const { probe } = linkAfterTenSeconds();
  assert.equal(probe(3, 1, [9, 55]).quality, 'doubtful');
  assert.equal(probe(1, 1, [9, 55]).quality, 'slow');
  assert.equal(probe(4, 1, [1, 2]).quality, 'slow');
  assert.equal(probe(1, 1, [1, 2]).quality, 'sound');
});

test('a slow link that is full does not count as lossy, and a dead one not as slow', () => {
  const { record, probe } = linkAfterTenSeconds();
  probe(4, 1, [9, 55]);
  assert.equal(probe(20, 300).quality, 'slow');
  assert.equal(record.isSuspected, false);
  assert.equal(probe(11, 300).quality, 'lossy');
  assert.equal(probe(1, 1, [9, 55]).quality, 'slow');
  assert.notEqual(probe(3).quality, 'slow');
});

test('a busy process does not make its link slow', () => {
  assert.notEqual(linkAfterTenSeconds().probe(30, 1, [9, 55], 40).quality, 'slow');
});

test('distance does not make a link slow, although slow start costs round trips', () => {
  const { probe } = linkAfterTenSeconds();
  probe(60, 100, [100, 400]);
  assert.notEqual(probe(30, 100, [110, 400]).quality, 'slow');
});

test('a pause of this process is no silence of the peer', () => {
  const { record, now } = linkAfterTenSeconds();
  record.excuse(20_000, now() + 20_000);
  assert.deepEqual(record.linkAt(now() + 20_000), {
    quality: 'unsteady',
    silentMs: { control: 1000 },
  });
});
