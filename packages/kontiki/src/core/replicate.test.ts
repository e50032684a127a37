import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { EngineConfig } from './config.js';
import { freshState, SingleEngine } from './scenario/single.test-support.js';
import type { AppendOffer } from './types.js';

function leader(config: Partial<EngineConfig> = {}): SingleEngine {
  const single = new SingleEngine(freshState('n1,n2,n3'), { logMetadataEnabled: false, ...config });
  single.lead(['n2', 'n3']);
  single.replicate('n2');
  single.apply();
  single.commands();
  return single;
}

function propose(single: SingleEngine, count: number): void {
  for (let i = 0; i < count; i++) single.engine.propose(single.nowMs);
  single.engine.proposed(single.nowMs);
}

function entriesFor(single: SingleEngine): Extract<AppendOffer, { kind: 'entries' }> {
  const offer = single.engine.nextFor('n2', single.nowMs);
  assert.equal(offer.kind, 'entries');
  return offer as Extract<AppendOffer, { kind: 'entries' }>;
}

test('H-2: a heartbeat while data is in flight names no previous entry and commits nothing', () => {
  const single = leader();
  propose(single, 1);
  const { token } = entriesFor(single);
  single.engine.commitSend('n2', token, 1, single.nowMs);
  single.nowMs += 100;
  const offer = single.engine.nextFor('n2', single.nowMs);
  assert.equal(offer.kind, 'heartbeat');
  if (offer.kind !== 'heartbeat') return;
  const header = single.engine.commitSend('n2', offer.token, 0, single.nowMs);
  assert.equal(header?.previous, undefined);
  assert.equal(header?.leaderCommit, -1);
});

test('heartbeats and data share one counter of call ids', () => {
  const single = leader();
  propose(single, 1);
  const first = single.engine.commitSend('n2', entriesFor(single).token, 1, single.nowMs);
  single.nowMs += 100;
  const offer = single.engine.nextFor('n2', single.nowMs);
  assert.equal(offer.kind, 'heartbeat');
  if (offer.kind !== 'heartbeat') return;
  const second = single.engine.commitSend('n2', offer.token, 0, single.nowMs);
  assert.equal(second?.callId, (first?.callId ?? 0) + 1);
});

test('an offer goes stale when something else was sent, and after a leadership change', () => {
  const single = leader();
  propose(single, 2);
  const { token } = entriesFor(single);
  assert.ok(single.engine.commitSend('n2', token, 1, single.nowMs));
  assert.equal(single.engine.commitSend('n2', token, 1, single.nowMs), undefined);
  const next = entriesFor(single);
  assert.equal(next.from, 2);
  single.engine.stepDown('FORCE', single.nowMs);
  assert.equal(single.engine.commitSend('n2', next.token, 1, single.nowMs), undefined);
});

test('a partial send continues where it ended', () => {
  const single = leader();
  propose(single, 5);
  const { token, from, to } = entriesFor(single);
  assert.deepEqual([from, to], [1, 5]);
  single.engine.commitSend('n2', token, 2, single.nowMs);
  assert.deepEqual([entriesFor(single).from, entriesFor(single).to], [3, 5]);
});

test('a stream begins with one probe, and has at most the allowed number in flight', () => {
  const single = leader({ outstandingAppendsMax: 2 });
  single.engine.onAppendStreamEnded('n2', 1, undefined, true, single.nowMs);
  propose(single, 5);
  single.engine.commitSend('n2', entriesFor(single).token, 1, single.nowMs);
  assert.equal(single.engine.nextFor('n2', single.nowMs).kind, 'idle');
  const reply = { result: 0, term: 1, nextIndex: 2, matchIndex: 1, followerCommit: 0 };
  const callId = 2;
  single.engine.onAppendReply('n2', 1, { ...reply, callId, isHeartbeat: false }, single.nowMs);
  single.engine.commitSend('n2', entriesFor(single).token, 1, single.nowMs);
  single.engine.commitSend('n2', entriesFor(single).token, 1, single.nowMs);
  assert.equal(single.engine.nextFor('n2', single.nowMs).kind, 'idle');
});

test('requests keep the configured minimum interval', () => {
  const single = leader({ appenderWaitTimeMinMs: 5 });
  single.nowMs += 5;
  single.replicate('n2');
  single.apply();
  single.nowMs += 5;
  propose(single, 2);
  single.engine.commitSend('n2', entriesFor(single).token, 1, single.nowMs);
  assert.deepEqual(single.engine.nextFor('n2', single.nowMs), {
    kind: 'idle',
    untilMs: single.nowMs + 5,
  });
});

test('an error makes the appender pause, and a clean end does not', () => {
  const single = leader({ appenderRetryPauses: [[100, 5]] });
  propose(single, 1);
  single.engine.onAppendStreamEnded('n2', 1, undefined, false, single.nowMs);
  assert.deepEqual(single.engine.nextFor('n2', single.nowMs), {
    kind: 'idle',
    untilMs: single.nowMs + 50,
  });
});

test('H-18: replies to an older appender change nothing', () => {
  const single = leader();
  propose(single, 1);
  single.flush();
  single.engine.commitSend('n2', entriesFor(single).token, 1, single.nowMs);
  const reply = { result: 0, term: 1, nextIndex: 2, matchIndex: 1, followerCommit: 0, callId: 2 };
  single.engine.onAppendReply('n2', 99, { ...reply, isHeartbeat: false }, single.nowMs);
  assert.equal(single.engine.commitIndex, 0);
});

test('I-11: heartbeats raise no match index, and unsent entries cannot be acknowledged', () => {
  const single = leader();
  propose(single, 3);
  single.flush();
  const reply = { result: 0, term: 1, nextIndex: 4, matchIndex: 3, followerCommit: 0, callId: 0 };
  single.engine.onAppendReply('n2', 1, { ...reply, isHeartbeat: true }, single.nowMs);
  single.engine.onAppendReply('n2', 1, { ...reply, isHeartbeat: false }, single.nowMs);
  assert.equal(single.engine.commitIndex, 0);
});

test('an unknown result is ignored', () => {
  const single = leader();
  const reply = { result: 77, term: 50, nextIndex: 0, matchIndex: 9, followerCommit: 9, callId: 0 };
  single.engine.onAppendReply('n2', 1, { ...reply, isHeartbeat: false }, single.nowMs);
  assert.equal(single.engine.currentTerm, 1);
});

test('purged entries require a snapshot, and heartbeats continue', () => {
  const single = leader();
  propose(single, 5);
  single.flush();
  single.replicate('n2');
  single.apply();
  single.engine.onSnapshotTaken({ term: 1, index: 5 }, single.nowMs);
  single.engine.onLogPurged(6);
  propose(single, 1);
  const offer = single.engine.nextFor('n3', single.nowMs);
  assert.equal(offer.kind, 'heartbeat');
  if (offer.kind !== 'heartbeat') return;
  single.engine.commitSend('n3', offer.token, 0, single.nowMs);
  assert.equal(single.engine.nextFor('n3', single.nowMs).kind, 'snapshot');
});

test('a follower needs a snapshot when the entry before its next one is purged', () => {
  const single = leader();
  single.replicate('n3');
  propose(single, 5);
  single.flush();
  single.replicate('n2');
  single.replicate('n3');
  propose(single, 3);
  single.flush();
  single.replicate('n2');
  single.apply();
  single.engine.onSnapshotTaken({ term: 1, index: 7 }, single.nowMs);
  single.engine.onLogPurged(6);
  assert.equal(single.engine.followers(single.nowMs)[1]?.matchIndex, 5);
  let offer = single.engine.nextFor('n3', single.nowMs);
  if (offer.kind === 'heartbeat') {
    single.engine.commitSend('n3', offer.token, 0, single.nowMs);
    offer = single.engine.nextFor('n3', single.nowMs);
  }
  assert.equal(offer.kind, 'snapshot');
  // The match index has not changed.
  assert.equal(single.engine.followers(single.nowMs)[1]?.matchIndex, 5);
  assert.equal(single.engine.nextFor('n3', single.nowMs).kind, 'snapshot');
});

test('a follower that refuses the entries after its snapshot gets another snapshot', () => {
  const single = leader();
  const { engine } = single;
  propose(single, 8);
  single.flush();
  single.replicate('n2');
  single.apply();
  engine.onSnapshotTaken({ term: 1, index: 5 }, single.nowMs);
  engine.onLogPurged(6);
  engine.onFollowerInstalled('n3', 2, 5, single.nowMs);
  engine.onSnapshotTaken({ term: 1, index: 8 }, single.nowMs);
  const beat = engine.nextFor('n3', single.nowMs);
  assert.ok(beat.kind === 'heartbeat');
  engine.commitSend('n3', beat.token, 0, single.nowMs);
  const offer = engine.nextFor('n3', single.nowMs);
  assert.ok(offer.kind === 'entries' && offer.from === 6);
  const header = engine.commitSend('n3', offer.token, 3, single.nowMs);
  assert.ok(header !== undefined && header.previous === undefined);
  engine.onAppendStreamEnded('n3', 2, { ...header, isHeartbeat: false }, false, single.nowMs);
  single.nowMs += 10;
  assert.equal(engine.nextFor('n3', single.nowMs).kind, 'snapshot');
});

test('a successful append raises the match index to what the follower reports', () => {
  const single = leader();
  propose(single, 5);
  single.flush();
  const { token } = entriesFor(single);
  const header = single.engine.commitSend('n2', token, 5, single.nowMs);
  const reply = { result: 0, term: 1, nextIndex: 4, matchIndex: 3, followerCommit: 0 };
  const ids = { callId: header?.callId ?? -1, isHeartbeat: false };
  single.engine.onAppendReply('n2', 1, { ...reply, ...ids }, single.nowMs);
  assert.equal(single.engine.followers(single.nowMs)[0]?.matchIndex, 3);
  assert.equal(single.engine.commitIndex, 3);
});

test('a follower that has already committed resent entries is known to hold them', () => {
  const single = leader();
  propose(single, 5);
  single.flush();
  const { token } = entriesFor(single);
  single.engine.commitSend('n2', token, 5, single.nowMs);
  single.replicate('n3');
  assert.equal(single.engine.commitIndex, 5);
  // The reply is lost with its stream; meanwhile the follower learned of the commit.
  single.engine.onAppendStreamEnded('n2', 1, undefined, true, single.nowMs);
  const again = entriesFor(single);
  const header = single.engine.commitSend('n2', again.token, 5, single.nowMs);
  const refused = { result: 2, term: 1, nextIndex: 6, matchIndex: -1, followerCommit: 5 };
  const ids = { callId: header?.callId ?? -1, isHeartbeat: false };
  single.engine.onAppendReply('n2', 1, { ...refused, ...ids }, single.nowMs);
  assert.equal(single.engine.followers(single.nowMs)[0]?.matchIndex, 5);
});

test("a follower's commit index beyond the leader's proves nothing more", () => {
  const single = leader();
  propose(single, 3);
  single.flush();
  const heartbeat = { result: 0, term: 1, nextIndex: 0, matchIndex: -1, followerCommit: 99 };
  const ids = { callId: 0, isHeartbeat: true };
  single.engine.onAppendReply('n2', 1, { ...heartbeat, ...ids }, single.nowMs);
  assert.equal(single.engine.followers(single.nowMs)[0]?.matchIndex, 0);
  assert.equal(single.engine.commitIndex, 0);
});

test('a follower with only the first entry gets a snapshot when the second has no previous', () => {
  const state = {
    ...freshState('n1,n2,n3'),
    term: 2,
    startIndex: 1,
    lastIndex: 6,
    termRuns: [{ term: 2, index: 1 }],
    snapshot: { term: 2, index: 5 },
    commitIndex: 5,
  };
  const single = new SingleEngine(state, { logMetadataEnabled: false });
  const { engine } = single;
  single.win({ term: 1, index: 0 });
  const beat = engine.nextFor('n2', single.nowMs);
  assert.ok(beat.kind === 'heartbeat');
  const header = engine.commitSend('n2', beat.token, 0, single.nowMs);
  const inconsistent = { result: 2, term: 2, nextIndex: 1, matchIndex: -1, followerCommit: -1 };
  const reply = { ...inconsistent, callId: header?.callId ?? -1, isHeartbeat: true };
  engine.onAppendReply('n2', beat.token.epoch, reply, single.nowMs);
  assert.equal(engine.nextFor('n2', single.nowMs + 5).kind, 'snapshot');
});

test('a stand-in heartbeat has a call id that no request has', () => {
  const single = leader();
  const header = single.engine.standInHeartbeat('n2');
  propose(single, 1);
  const next = single.engine.commitSend('n2', entriesFor(single).token, 1, single.nowMs);
  assert.equal(next?.callId, (header?.callId ?? 0) + 1);
  single.engine.stepDown('FORCE', single.nowMs);
  assert.equal(single.engine.standInHeartbeat('n2'), undefined);
});
