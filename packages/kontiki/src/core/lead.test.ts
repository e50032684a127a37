import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EntryKind } from '../proto/wire/types.js';
import { createPeer, RaftPeerRole } from '../protocol/peer.js';
import type { EngineConfig } from './config.js';
import { freshState, SingleEngine } from './scenario/single.test-support.js';

/** A ready leader of three. */
function leader(config: Partial<EngineConfig> = {}): SingleEngine {
  const single = new SingleEngine(freshState('n1,n2,n3'), config);
  single.lead(['n2', 'n3']);
  single.replicate('n2');
  single.apply();
  single.commands();
  return single;
}

test('L-1, L-2: a new leader appends a configuration, and is ready when it is applied', () => {
  const single = new SingleEngine(freshState('n1,n2,n3'));
  single.lead(['n2', 'n3']);
  assert.equal(single.engine.role, RaftPeerRole.LEADER);
  assert.equal(single.engine.leaderCheck(false), 'notReady');
  assert.equal(single.engine.propose(single.nowMs), undefined);
  single.replicate('n2');
  single.apply();
  assert.deepEqual(single.take('leaderReady'), [{ kind: 'leaderReady', startIndex: 0 }]);
  assert.equal(single.engine.leaderCheck(false), 'ok');
});

test('the leader counts toward a commit only after its own flush (I-9)', () => {
  const single = leader();
  single.engine.propose(single.nowMs);
  single.engine.proposed(single.nowMs);
  single.replicate('n2');
  single.replicate('n3');
  assert.equal(single.engine.commitIndex, 0);
  single.flush();
  assert.equal(single.engine.commitIndex, 1);
});

test('a batch of proposals wakes each appender once, and its commit is reported once', () => {
  const single = leader({ logMetadataEnabled: false });
  for (let i = 0; i < 100; i++) single.engine.propose(single.nowMs);
  single.engine.proposed(single.nowMs);
  single.engine.proposed(single.nowMs);
  const woken = single.take('wakeAppender').map((command) => command.peerId);
  assert.deepEqual(woken, ['n2', 'n3']);
  single.flush();
  single.replicate('n2');
  assert.deepEqual(single.take('commit'), [{ kind: 'commit', commitIndex: 100 }]);
});

test('RATIS-2134: a metadata entry follows proposals, and names the last other entry', () => {
  const single = leader();
  const { engine } = single;
  engine.propose(single.nowMs);
  engine.proposed(single.nowMs);
  single.flush();
  single.replicate('n2');
  single.commands();
  // One metadata entry per write would double the log.
  single.nowMs += 1;
  engine.propose(single.nowMs);
  engine.proposed(single.nowMs);
  assert.deepEqual(single.take('appendOwn'), []);
  single.nowMs += 1;
  engine.propose(single.nowMs);
  engine.proposed(single.nowMs);
  const [own] = single.take('appendOwn');
  assert.deepEqual(own?.header, {
    term: 1,
    index: 4,
    kind: EntryKind.METADATA,
    metadataCommitIndex: 1,
  });
});

test('without proposals a commit is recorded later, and a metadata entry causes none', () => {
  const single = leader();
  const { engine } = single;
  engine.propose(single.nowMs);
  engine.proposed(single.nowMs);
  single.flush();
  single.replicate('n2');
  single.commands();
  single.nowMs += 10;
  assert.ok(engine.deadlineMs() <= single.nowMs);
  engine.tick(single.nowMs);
  assert.equal(single.take('appendOwn').length, 1);
  single.flush();
  single.replicate('n2');
  assert.equal(engine.commitIndex, 2);
  single.nowMs += 20;
  engine.tick(single.nowMs);
  assert.equal(single.take('appendOwn').length, 0);
});

test('the commit of entry 0 is not recorded', () => {
  const single = leader();
  single.nowMs += 50;
  single.engine.tick(single.nowMs);
  assert.equal(single.take('appendOwn').length, 0);
});

test('RATIS-1415: the gap rule slows commits, and leaves watches alone', () => {
  const single = leader({ followerGapRatioMax: 0.5, writeElementLimit: 10 });
  const { engine } = single;
  single.replicate('n3');
  for (let i = 0; i < 20; i++) engine.propose(single.nowMs);
  engine.proposed(single.nowMs);
  single.flush();
  single.replicate('n2');
  assert.equal(engine.commitIndex, 0);
  assert.equal(engine.watchLevels?.all, 0);
  single.replicate('n3');
  assert.equal(engine.commitIndex, 20);
  assert.equal(engine.watchLevels?.all, 20);
});

test('commits are held back for a slow follower, and not for one that is gone', () => {
  const single = leader({ followerGapRatioMax: 0.5, writeElementLimit: 10 });
  const { engine } = single;
  single.replicate('n3');
  for (let i = 0; i < 20; i++) engine.propose(single.nowMs);
  engine.proposed(single.nowMs);
  single.flush();
  single.replicate('n2');
  assert.equal(engine.commitIndex, 0);
  for (let i = 0; i < 10; i++) {
    single.nowMs += 50;
    single.replicate('n2');
    engine.tick(single.nowMs);
  }
  assert.equal(engine.commitIndex, 20);
});

test('H-5: a leader without replies steps down on its own timer, whatever else it does', () => {
  const single = leader();
  const until = single.nowMs + 500;
  while (single.nowMs < until && single.engine.role === RaftPeerRole.LEADER) {
    single.nowMs += 5;
    single.engine.propose(single.nowMs);
    single.engine.proposed(single.nowMs);
    single.flush();
    single.engine.tick(single.nowMs);
  }
  const last = single.take('roleChanged').at(-1);
  assert.equal(last?.stepDownReason, 'LOST_MAJORITY_HEARTBEATS');
  assert.equal(single.engine.leaderId, undefined);
});

test('a pause that begins just after a tick does not count against the followers', () => {
  const single = leader({ rpcTimeoutMinMs: 1000, rpcTimeoutMaxMs: 1100 });
  const tickAfter = (ms: number) => {
    single.nowMs += ms;
    single.engine.tick(single.nowMs);
  };
  tickAfter(500);
  tickAfter(350);
  single.replicate('n2');
  // The follower is silent for 650 ms while the leader runs.
  tickAfter(150);
  tickAfter(500);
  // After a pause of 800 ms the next tick is only 300 ms late.
  tickAfter(800);
  assert.equal(single.engine.role, RaftPeerRole.LEADER);
  tickAfter(500);
  assert.equal(single.engine.role, RaftPeerRole.FOLLOWER);
});

test('E-4: after a lost majority there is no candidacy for the wait time', () => {
  const single = leader();
  single.nowMs += 150;
  single.engine.stepDown('LOST_MAJORITY_HEARTBEATS', single.nowMs);
  const stepped = single.nowMs;
  while (single.engine.role === RaftPeerRole.FOLLOWER) {
    single.nowMs = single.engine.deadlineMs();
    single.engine.tick(single.nowMs);
  }
  assert.ok(single.nowMs - stepped >= 10_000);
});

test('I-25: appenders stop before the term rises', () => {
  const single = leader();
  const reply = { result: 1, term: 9, nextIndex: 0, matchIndex: -1, followerCommit: -1 };
  single.engine.onAppendReply('n2', 1, { ...reply, callId: 0, isHeartbeat: true }, single.nowMs);
  const kinds = single.commands().map((command) => command.kind);
  assert.ok(kinds.indexOf('stopAppender') < kinds.indexOf('persistMetadata'));
  assert.equal(single.engine.currentTerm, 9);
});

test('a slow follower is reported, and not in every tick', () => {
  const single = leader({ rpcSlownessTimeoutMs: 1000 });
  let reports = 0;
  for (let i = 0; i < 40; i++) {
    single.nowMs += 75;
    single.replicate('n2');
    single.engine.tick(single.nowMs);
    reports += single.take('followerSlow').length;
  }
  assert.ok(reports >= 2 && reports <= 12, `${reports} reports`);
});

test('a leader whose log fails steps down and does not campaign again', () => {
  const single = leader();
  single.engine.onLogFailed('no space', single.nowMs);
  assert.equal(single.engine.role, RaftPeerRole.FOLLOWER);
  assert.equal(single.engine.deadlineMs(), Number.POSITIVE_INFINITY);
  single.engine.onAppendRequest(
    9,
    {
      leaderId: 'n2',
      leaderTerm: 7,
      previous: undefined,
      entries: [],
      leaderCommit: -1,
      initializing: false,
    },
    single.nowMs,
  );
  assert.equal(single.take('failAppend')[0]?.failure.kind, 'logFailed');
});

test('a closing leader fails its reads and stops its appenders', () => {
  const single = leader();
  single.engine.readIndex(4, single.nowMs);
  single.commands();
  single.engine.close(single.nowMs);
  const kinds = single.commands().map((command) => command.kind);
  assert.deepEqual(kinds, [
    'stopAppender',
    'stopAppender',
    'readFailed',
    'leaderChanged',
    'roleChanged',
  ]);
  assert.equal(single.engine.lifeCycle, 'closed');
});

test('writes are refused permanently only during a requested transfer (consensus 7.1)', () => {
  const { engine, nowMs } = leader();
  engine.transferLeadership(1, 'n3', 5000, nowMs);
  assert.equal(engine.leaderCheck(false), 'steppingDown');
  assert.equal(engine.leaderCheck(true), 'ok');
});

test('a leader that is not in the configuration redirects writes (consensus 4.4)', () => {
  const single = leader();
  const { engine } = single;
  const others = engine.configuration.cur.voters.filter(({ id }) => id !== 'n1');
  const request = {
    mode: 'SET_UNCONDITIONALLY',
    peers: others,
    listeners: [],
    currentPeers: [],
    currentListeners: [],
  } as const;
  engine.setConfiguration(1, request, single.nowMs);
  for (let entry = 0; entry < 2; entry++) {
    single.flush();
    for (const id of ['n2', 'n3']) single.replicate(id);
  }
  assert.equal(engine.role, RaftPeerRole.LEADER);
  assert.equal(engine.configuration.old, undefined);
  assert.equal(engine.leaderCheck(false), 'notLeader');
  assert.equal(engine.leaderCheck(true), 'ok');
});

test("a pause of the leader does not count toward a new peer's timeout", () => {
  const single = leader();
  const { engine } = single;
  const peers = ['n4', 'n5'].map((id) => createPeer({ id, address: `${id}:1` }));
  const change = { mode: 'ADD', listeners: [], currentPeers: [], currentListeners: [] } as const;
  engine.setConfiguration(1, { ...change, peers }, single.nowMs);
  const refusals = () => single.take('configurationFailed').map(({ failure }) => failure.kind);
  single.nowMs += 5000;
  // The reply arrived before the timer could detect the stall.
  single.replicate('n5');
  assert.deepEqual(refusals(), []);
  engine.tick(single.nowMs);
  single.nowMs += 500;
  for (const id of ['n2', 'n3', 'n5']) single.replicate(id);
  engine.tick(single.nowMs);
  assert.deepEqual(refusals(), []);
  for (let i = 0; i < 8; i++) {
    single.nowMs += 75;
    for (const id of ['n2', 'n3', 'n5']) single.replicate(id);
    engine.tick(single.nowMs);
  }
  assert.deepEqual(refusals(), ['timeout']);
});

test('staging fails when snapshots do not arrive, though heartbeats get replies', () => {
  const single = leader();
  const { engine } = single;
  const change = { mode: 'ADD', listeners: [], currentPeers: [], currentListeners: [] } as const;
  const peers = [createPeer({ id: 'n4', address: 'n4:1' })];
  engine.setConfiguration(1, { ...change, peers }, single.nowMs);
  const [{ epoch = -1 } = {}] = single.take('startAppender');
  for (let failed = 1; failed <= 10; failed++) {
    assert.deepEqual(single.take('configurationFailed'), []);
    engine.onSnapshotFailed('n4', epoch, false, single.nowMs);
  }
  const [refused] = single.take('configurationFailed');
  assert.equal(refused?.failure.kind, 'timeout');
});

test('new appenders, as after an address change, get time before the quorum check', () => {
  const single = leader();
  const { engine } = single;
  for (let i = 0; i < 10; i++) {
    single.nowMs += 50;
    for (const id of ['n2', 'n3']) single.replicate(id);
    engine.tick(single.nowMs);
  }
  const change = { listeners: [], currentPeers: [], currentListeners: [] };
  const peers = engine.configuration.cur.voters.map(({ id }) => createPeer({ id, address: 'new' }));
  engine.setConfiguration(1, { ...change, mode: 'SET_UNCONDITIONALLY', peers }, single.nowMs);
  const changedMs = single.nowMs;
  while (engine.role === RaftPeerRole.LEADER) {
    single.nowMs = engine.deadlineMs();
    engine.tick(single.nowMs);
  }
  const lastedMs = single.nowMs - changedMs;
  assert.ok(lastedMs > 300 && lastedMs < 400, `${lastedMs}`);
});

test('with a gap of 0, a new peer has caught up when it holds the committed entries', () => {
  const single = leader({ stagingCatchupGap: 0 });
  const { engine } = single;
  const change = { mode: 'ADD', listeners: [], currentPeers: [], currentListeners: [] } as const;
  engine.setConfiguration(1, { ...change, peers: [createPeer({ id: 'n4' })] }, single.nowMs);
  assert.equal(engine.configuration.old, undefined);
  single.replicate('n4');
  single.replicate('n4');
  assert.notEqual(engine.configuration.old, undefined);
});

test('reads waiting for a member complete when it is removed and only the leader is left', () => {
  const single = new SingleEngine(freshState('n1,n2'));
  single.lead(['n2']);
  single.replicate('n2');
  single.apply();
  const { engine } = single;
  const peers = engine.configuration.cur.voters.filter(({ id }) => id === 'n1');
  const change = { listeners: [], currentPeers: [], currentListeners: [] };
  engine.setConfiguration(1, { ...change, mode: 'SET_UNCONDITIONALLY', peers }, single.nowMs);
  single.replicate('n2');
  engine.readIndex(7, single.nowMs);
  assert.deepEqual(single.take('readReady'), []);
  // The leader's own flush commits the joint configuration, and the new one is in force.
  single.flush();
  assert.equal(single.take('readReady')[0]?.readId, 7);
});

test('a read does not wait for a heartbeat whose reply was dropped with its stream', () => {
  const single = new SingleEngine(freshState('n1,n2'));
  single.lead(['n2']);
  single.replicate('n2');
  single.apply();
  const { engine, nowMs } = single;
  engine.readIndex(7, nowMs);
  const offer = engine.nextFor('n2', nowMs);
  assert.equal(offer.kind, 'heartbeat');
  engine.commitSend('n2', offer.token, 0, nowMs);
  engine.readIndex(8, nowMs);
  assert.equal(engine.nextFor('n2', nowMs).kind, 'idle');
  engine.onHeartbeatsDropped('n2', offer.token.epoch, nowMs);
  assert.equal(engine.nextFor('n2', nowMs).kind, 'heartbeat');
});
