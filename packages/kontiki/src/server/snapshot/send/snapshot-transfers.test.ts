import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualRuntime } from '../../../common/manual-runtime.test-support.js';
import { SnapshotTransfers } from './snapshot-transfers.js';

function transfersTo(peerIds: readonly string[]) {
  const time = new ManualRuntime();
  const transfers = new SnapshotTransfers(time.runtime);
  const begun: number[] = [];
  const places = peerIds.map((peerId, i) => transfers.enter(peerId, () => begun.push(i)));
  /** Returns the transfers that have begun since the last call. */
  const next = (): number[] => {
    for (const callback of time.deferred.splice(0)) callback();
    return begun.splice(0);
  };
  return { time, places, next };
}

test('two transfers to a peer run at a time, and the others follow in order', () => {
  const { time, places, next } = transfersTo(['n1', 'n1', 'n1', 'n2', 'n1', 'n1']);
  assert.deepEqual(next(), [0, 1, 3]);
  places[4]?.leave();
  places[1]?.leave();
  places[1]?.leave();
  assert.deepEqual(next(), [2]);
  places[0]?.leave();
  assert.deepEqual(next(), [5]);
  for (const place of places) place.leave();
  assert.deepEqual([next(), time.timers], [[], []]);
});

test('a stalled transfer does not block the others', () => {
  const { time, places, next } = transfersTo(['n1', 'n1', 'n1', 'n1']);
  assert.deepEqual(next(), [0, 1]);
  time.advanceTo(20_000);
  places[0]?.progressed();
  time.advanceTo(30_000);
  assert.deepEqual(next(), [2]);
  places[1]?.leave();
  assert.deepEqual(next(), [], 'it has lost its place already');
  time.advanceTo(50_000);
  assert.deepEqual(next(), [3]);
});

test('a transfer that is cancelled while queued never begins', () => {
  const { places, next } = transfersTo(['n1', 'n1', 'n1']);
  places[0]?.leave();
  assert.deepEqual(next(), [1, 2]);
});

test('a transfer begins although the process pauses just after its admission', () => {
  const { time, next } = transfersTo(['n1', 'n1', 'n1']);
  time.advanceTo(30_000);
  assert.deepEqual(next(), [0, 1, 2]);
});
