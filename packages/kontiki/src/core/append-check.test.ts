import assert from 'node:assert/strict';
import { test } from 'node:test';
import { malformation } from './append-check.js';

/** The verdict of a follower with this snapshot on a request without a previous entry. */
function verdictOn(firstIndex: number, snapshotIndex: number): string | undefined {
  const follower = { selfId: 'n2', term: 1, log: { snapshotIndex } };
  const request = { leaderId: 'n1', leaderTerm: 1, entries: [{ index: firstIndex, term: 1 }] };
  return malformation(follower as never, request as never);
}

test('entries after a snapshot are well formed, also if a newer one has overtaken them', () => {
  assert.deepEqual([verdictOn(99, 98), verdictOn(99, 216)], [undefined, undefined]);
});

test('entries that would leave a gap, or lie before the log, are refused', () => {
  assert.equal(verdictOn(100, 98), 'first entry is 100 instead of 0');
  assert.equal(verdictOn(-1, 98), 'first entry is -1 instead of 0');
});
