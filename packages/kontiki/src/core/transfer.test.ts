import assert from 'node:assert/strict';
import { test } from 'node:test';
import { freshState, SingleEngine } from './scenario/single.test-support.js';

/** Advances time until this leader sends TimeoutNow to n2, which has a higher priority. */
function nextTimeoutNowId(single: SingleEngine): { transferId: number; atMs: number } {
  const { engine } = single;
  for (;;) {
    single.nowMs = engine.deadlineMs();
    for (const id of ['n2', 'n3']) single.replicate(id);
    engine.tick(single.nowMs);
    const [asked] = single.take('startLeaderElection');
    if (asked !== undefined) return { transferId: asked.transferId, atMs: single.nowMs };
    assert.ok(single.nowMs < 60_000, 'nobody was asked');
  }
}

function leader(): SingleEngine {
  const state = freshState('n1,n2,n3', new Map([['n2', 1]]));
  const single = new SingleEngine(state, { logMetadataEnabled: false });
  single.lead(['n2', 'n3']);
  single.replicate('n2');
  single.apply();
  return single;
}

test('a transfer continues when a concurrent yield to the same target is refused', () => {
  const single = leader();
  const { engine } = single;
  const { transferId, atMs } = nextTimeoutNowId(single);
  engine.transferLeadership(7, 'n2', 10_000, atMs);
  engine.onStartLeaderElectionReply(transferId, false, atMs);
  assert.deepEqual(single.take('transferFailed'), []);
  assert.ok(nextTimeoutNowId(single).atMs <= atMs + 75);
});

test('a hand-over waits for a voter that is still receiving the last entries', () => {
  const single = new SingleEngine(freshState('n1,n2,n3'), { logMetadataEnabled: false });
  single.lead(['n2', 'n3']);
  single.replicate('n2');
  single.apply();
  const { engine, nowMs } = single;
  engine.handOver(7, nowMs);
  const [first] = single.take('startLeaderElection');
  assert.equal(first?.to, 'n2');
  engine.onStartLeaderElectionReply(first.transferId, false, nowMs);
  single.take('transferFailed');
  engine.handOver(8, nowMs);
  assert.deepEqual(single.take('transferFailed'), []);
  single.replicate('n3');
  assert.equal(single.take('startLeaderElection')[0]?.to, 'n3');
});

for (const [does, declines, pausesMs] of [
  ['declines is asked again soon', true, [1500, 1500, 1500]],
  ['loses its election is asked again later each time', false, [1500, 3000, 6000]],
] as const) {
  test(`a target that ${does}`, () => {
    const single = leader();
    let last = nextTimeoutNowId(single);
    for (const pauseMs of pausesMs) {
      if (declines) single.engine.onStartLeaderElectionReply(last.transferId, false, last.atMs);
      const next = nextTimeoutNowId(single);
      const lateMs = next.atMs - last.atMs - pauseMs;
      assert.ok(lateMs >= 0 && lateMs <= 75, `${pauseMs} ms and ${lateMs} ms`);
      last = next;
    }
  });
}
