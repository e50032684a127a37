import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { FollowerLag } from './follower-lag.js';

/** Whether one follower lags at each of these moments. */
function verdictsOf(...moments: [nowMs: number, matchIndex: number, commitIndex: number][]) {
  const lag = new FollowerLag();
  return moments.map(
    ([nowMs, matchIndex, commitIndex]) =>
      lag.among([{ peerId: 'n1', matchIndex }], commitIndex, nowMs).length > 0,
  );
}

test('a follower that is always a little behind does not lag', () => {
  deepEqual(verdictsOf([0, 0, 10], [2000, 10, 20], [4000, 20, 30]), [false, false, false]);
});

test('a follower that crawls past an old commit index still lags', () => {
  deepEqual(
    verdictsOf([0, 42, 45], [4000, 42, 80], [27_000, 45, 90], [27_500, 52, 90], [28_000, 90, 95]),
    [false, true, true, true, false],
  );
});

test('a follower that has all that is committed does not lag, however late it got that', () => {
  deepEqual(verdictsOf([0, 0, 10], [4000, 0, 20], [9000, 20, 20]), [false, true, false]);
});

test('a follower does not lag only because the heartbeats are rare', () => {
  deepEqual(verdictsOf([0, 9, 10], [5000, 19, 20], [10_000, 29, 30]), [false, false, false]);
});
