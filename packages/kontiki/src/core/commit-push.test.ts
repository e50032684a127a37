import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { EngineConfig } from './config.js';
import type { AppendHeader } from './messages.js';
import { freshState, SingleEngine } from './scenario/single.test-support.js';

/** Regular heartbeats are seconds apart. */
const QUIET: Partial<EngineConfig> = {
  rpcTimeoutMinMs: 60_000,
  rpcTimeoutMaxMs: 90_000,
  logMetadataEnabled: false,
};
const FOLLOWERS = ['n2', 'n3'];

function leader(config: Partial<EngineConfig> = QUIET): SingleEngine {
  const single = new SingleEngine(freshState('n1,n2,n3'), config);
  single.lead(FOLLOWERS);
  for (const peer of FOLLOWERS) single.replicate(peer);
  single.apply();
  settle(single);
  return single;
}

/** Advances time until nothing more is to be sent. */
function settle(single: SingleEngine): void {
  for (let i = 0; i < 3; i++) {
    single.nowMs += 5;
    single.engine.tick(single.nowMs);
    for (const peer of FOLLOWERS) single.replicate(peer);
  }
  single.commands();
}

function write(single: SingleEngine): void {
  single.engine.propose(single.nowMs);
  single.engine.proposed(single.nowMs);
  single.flush();
}

/** The epoch of the appender that sent the last heartbeat. */
let lastEpoch = 0;

/** Sends the heartbeat offered for a peer, without a reply. */
function heartbeat(single: SingleEngine, peerId: string): AppendHeader | undefined {
  const { engine, nowMs } = single;
  const offer = engine.nextFor(peerId, nowMs);
  if (offer.kind !== 'heartbeat') return undefined;
  lastEpoch = offer.token.epoch;
  return engine.commitSend(peerId, offer.token, 0, nowMs);
}

function tickAfter(single: SingleEngine, ms: number): void {
  single.nowMs += ms;
  single.engine.tick(single.nowMs);
}

test('when no write follows, one heartbeat carries the commit to a follower that lacks it', () => {
  const single = leader();
  write(single);
  for (const peer of FOLLOWERS) single.replicate(peer);
  assert.equal(heartbeat(single, 'n2'), undefined);
  tickAfter(single, 4);
  // The other follower received the commit index with the entry.
  assert.equal(heartbeat(single, 'n3'), undefined);
  assert.equal(heartbeat(single, 'n2')?.leaderCommit, single.engine.commitIndex);
  tickAfter(single, 10);
  assert.equal(heartbeat(single, 'n2'), undefined, 'one is enough');
});

test('while writes follow one another no heartbeat is sent for commits', () => {
  const single = leader();
  for (let i = 0; i < 50; i++) {
    write(single);
    for (const peer of FOLLOWERS) single.replicate(peer);
    tickAfter(single, 1);
    for (const peer of FOLLOWERS) {
      assert.equal(single.engine.nextFor(peer, single.nowMs).kind, 'idle');
    }
  }
});

test('at most one commit heartbeat is in flight: the next waits for its reply', () => {
  const single = leader();
  write(single);
  for (const peer of FOLLOWERS) single.replicate(peer);
  tickAfter(single, 4);
  const { engine } = single;
  const sent = heartbeat(single, 'n2');
  assert.ok(sent !== undefined);
  write(single);
  single.replicate('n2');
  tickAfter(single, 4);
  assert.equal(heartbeat(single, 'n2'), undefined);
  const base = { result: 0, term: engine.currentTerm, nextIndex: 2, matchIndex: -1 };
  engine.onAppendReply(
    'n2',
    lastEpoch,
    { ...base, callId: sent.callId, followerCommit: sent.leaderCommit, isHeartbeat: true },
    single.nowMs,
  );
  tickAfter(single, 4);
  assert.equal(heartbeat(single, 'n2')?.leaderCommit, engine.commitIndex);
});

test('a commit that a watch waits for is sent immediately (RATIS-2392)', () => {
  const single = leader();
  write(single);
  for (const peer of FOLLOWERS) single.replicate(peer);
  assert.equal(heartbeat(single, 'n2'), undefined);
  single.engine.pushCommit('n2', single.nowMs);
  assert.equal(heartbeat(single, 'n2')?.leaderCommit, single.engine.commitIndex);
  const watched = leader();
  write(watched);
  for (const peer of FOLLOWERS) watched.replicate(peer);
  watched.engine.setCommitUrgent(true, watched.nowMs);
  tickAfter(watched, 0);
  assert.equal(heartbeat(watched, 'n2')?.leaderCommit, watched.engine.commitIndex);
});

test('H-28: followers are sent the commit index only up to the visible index', () => {
  const single = leader();
  single.engine.setVisibleIndex(0, single.nowMs);
  write(single);
  for (const peer of FOLLOWERS) single.replicate(peer);
  tickAfter(single, 4);
  assert.equal(single.engine.commitIndex, 1);
  assert.equal(heartbeat(single, 'n2'), undefined);
  single.engine.setVisibleIndex(1, single.nowMs);
  tickAfter(single, 4);
  assert.equal(heartbeat(single, 'n2')?.leaderCommit, 1);
});

test('a series of slow writes needs no heartbeat, and its last commit follows after 10 ms', () => {
  const single = leader();
  const offers = () => FOLLOWERS.map((peer) => single.engine.nextFor(peer, single.nowMs).kind);
  for (let i = 0; i < 20; i++) {
    write(single);
    for (const peer of FOLLOWERS) single.replicate(peer);
    tickAfter(single, 6);
    if (i >= 10) assert.deepEqual(offers(), ['idle', 'idle']);
    else for (const peer of FOLLOWERS) single.replicate(peer);
  }
  tickAfter(single, 4);
  assert.equal(heartbeat(single, 'n2')?.leaderCommit, single.engine.commitIndex);
});

test('a series of writes carries a metadata entry about every 50 ms', () => {
  const single = leader({ ...QUIET, logMetadataEnabled: true });
  const writeFor = (count: number): number => {
    const before = single.engine.lastIndex;
    for (let i = 0; i < count; i++) {
      write(single);
      for (const peer of FOLLOWERS) single.replicate(peer);
      tickAfter(single, 2);
    }
    return single.engine.lastIndex - before - count;
  };
  writeFor(20);
  assert.equal(writeFor(260), 10);
});

test('a leader without followers sets no timer for a commit', () => {
  const single = new SingleEngine(freshState('n1'), QUIET);
  single.lead([]);
  single.flush();
  single.apply();
  const deadlineMs = single.engine.deadlineMs();
  write(single);
  assert.equal(single.engine.commitIndex, single.engine.lastIndex);
  assert.equal(single.engine.deadlineMs(), deadlineMs);
  assert.ok(deadlineMs > single.nowMs + 1_000);
});
