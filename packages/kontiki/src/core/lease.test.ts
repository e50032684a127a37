import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AppendResult } from '../proto/wire/types.js';
import { createConfiguration } from '../protocol/configuration.js';
import type { EngineConfig, EngineState } from './config.js';
import type { VoteRequest } from './messages.js';
import { TEST_CONFIG } from './scenario/config.test-support.js';
import { peersOf } from './scenario/parse.test-support.js';
import { freshState, SingleEngine } from './scenario/single.test-support.js';

/** Timeouts of 150 to 300 ms, so a lease of 0.99 * 0.9 * 150 ms. */
const LEASES: Partial<EngineConfig> = { leaderLeaseEnabled: true };
const LEASE_MS = 150 * 0.9 * 0.99;

/** A ready leader that has just heard from all followers. */
function leader(config: Partial<EngineConfig> = LEASES, peers = ['n2', 'n3']): SingleEngine {
  const single = new SingleEngine(freshState(['n1', ...peers].join(',')), config);
  single.lead(peers);
  for (const peer of peers) single.replicate(peer);
  single.apply();
  single.commands();
  return single;
}

let nextReadId = 1;

/** True if a read is served without a round of heartbeats. */
function servesImmediately(single: SingleEngine): boolean {
  const readId = nextReadId++;
  single.engine.readIndex(readId, single.nowMs);
  return single.take('readReady').some((ready) => ready.readId === readId);
}

/** Sends the due heartbeat, to which the peer replies after `tripMs`. */
function heartbeat(single: SingleEngine, peerId: string, tripMs: number, result = 0): void {
  const { engine } = single;
  const offer = engine.nextFor(peerId, single.nowMs);
  assert.equal(offer.kind, 'heartbeat');
  if (offer.kind !== 'heartbeat') return;
  const header = engine.commitSend(peerId, offer.token, 0, single.nowMs);
  assert.ok(header !== undefined);
  single.nowMs += tripMs;
  const base = { term: engine.currentTerm, nextIndex: 1, matchIndex: -1, followerCommit: 0 };
  const reply = { ...base, callId: header.callId, result, isHeartbeat: true };
  engine.onAppendReply(peerId, offer.token.epoch, reply, single.nowMs);
}

test('a leader serves reads immediately while its lease lasts, and no longer', () => {
  const single = leader();
  assert.equal(servesImmediately(single), true);
  single.nowMs += LEASE_MS - 0.1;
  assert.equal(servesImmediately(single), true);
  single.nowMs += 0.2;
  assert.equal(servesImmediately(single), false);
});

test('the lease starts when the acknowledged request was sent, not at the reply', () => {
  const single = leader();
  single.nowMs += 100;
  heartbeat(single, 'n2', 30);
  single.nowMs += LEASE_MS - 31;
  assert.equal(servesImmediately(single), true);
  single.nowMs += 2;
  assert.equal(servesImmediately(single), false);
});

test('the second of four followers and the third of five members decide (Appendix A)', () => {
  const four = leader(LEASES, ['n2', 'n3', 'n4', 'n5']);
  four.nowMs += 100;
  heartbeat(four, 'n2', 0);
  four.nowMs += 50;
  assert.equal(servesImmediately(four), false, 'one of four is no majority with the leader');
  heartbeat(four, 'n3', 0);
  assert.equal(servesImmediately(four), true);
  four.nowMs += LEASE_MS - 49;
  assert.equal(servesImmediately(four), false, 'the older of the two counts');
});

test('a refusal extends no lease', () => {
  const single = leader();
  single.nowMs += 100;
  heartbeat(single, 'n2', 0, AppendResult.NOT_LEADER);
  single.nowMs += 50;
  assert.equal(servesImmediately(single), false);
});

test('a joint configuration needs a majority of both sides', () => {
  const cur = { voters: peersOf('n1,n4,n5', new Map()), listeners: [] };
  const old = { voters: peersOf('n1,n2,n3', new Map()), listeners: [] };
  const fresh = freshState('n1,n2,n3');
  const joint = createConfiguration(cur, old, -1);
  const state: EngineState = { ...fresh, configurations: [joint] };
  const single = new SingleEngine(state, LEASES);
  single.lead(['n2', 'n3', 'n4', 'n5']);
  for (const peer of ['n2', 'n4']) single.replicate(peer);
  single.flush();
  for (const peer of ['n2', 'n4']) single.replicate(peer);
  single.apply();
  single.commands();
  const conf = single.engine.configuration;
  if (conf.old !== undefined) assert.equal(servesImmediately(single), true);
  single.nowMs += 100;
  heartbeat(single, 'n4', 0);
  single.nowMs += 50;
  assert.equal(servesImmediately(single), conf.old === undefined);
});

test('no lease when disabled, without pre-vote, or before the leader is ready (H-25)', () => {
  assert.equal(servesImmediately(leader({ leaderLeaseEnabled: false })), false);
  assert.equal(servesImmediately(leader({ ...LEASES, preVote: false })), false);
  const single = new SingleEngine(freshState('n1,n2,n3'), LEASES);
  single.lead(['n2', 'n3']);
  for (const peer of ['n2', 'n3']) single.replicate(peer);
  assert.equal(servesImmediately(single), false);
});

test('no lease during a leadership transfer, nor after a TimeoutNow', () => {
  const single = leader();
  single.engine.transferLeadership(9, 'n2', 50, single.nowMs);
  assert.equal(servesImmediately(single), false);
  single.nowMs += 60;
  single.engine.tick(single.nowMs);
  assert.equal(single.take('transferFailed').length, 1);
  for (const peer of ['n2', 'n3']) single.replicate(peer);
  // The target may campaign much later.
  assert.equal(servesImmediately(single), false);
});

test('without the heartbeat check a ready leader serves reads even if it was deposed', () => {
  const single = leader({ readHeartbeatCheckEnabled: false });
  single.nowMs += 290;
  assert.equal(servesImmediately(single), true);
});

/** A voter of term 2 that has just started. */
function voter(config: Partial<EngineConfig> = LEASES): SingleEngine {
  const fresh = freshState('n1,n2,n3');
  return new SingleEngine(
    { ...fresh, term: 2, lastIndex: 5, termRuns: [{ term: 2, index: 0 }] },
    config,
  );
}

function isGranted(single: SingleEngine, request: Partial<VoteRequest> = {}): boolean {
  const base = { candidateId: 'n2', candidateTerm: 3, preVote: false };
  const candidateLastEntry = { term: 2, index: 5 };
  single.engine.onVoteRequest(1, { ...base, candidateLastEntry, ...request }, single.nowMs);
  const reply = single.persistAll().find((command) => command.kind === 'replyVote');
  return reply?.reply.granted === true;
}

function hear(single: SingleEngine, leaderId: string, leaderTerm: number): void {
  const request = { leaderId, leaderTerm, previous: undefined, entries: [], leaderCommit: -1 };
  single.engine.onAppendRequest(7, { ...request, initializing: false }, single.nowMs);
  single.persistAll();
}

test('H-25: a voter that has just started grants no vote for the minimum timeout', () => {
  const single = voter();
  assert.equal(isGranted(single, { preVote: true }), false);
  single.nowMs = 149;
  assert.equal(isGranted(single), false);
  assert.equal(single.engine.currentTerm, 2);
  single.nowMs = 150;
  assert.equal(isGranted(single), true);
});

test('H-25: a just started voter does not campaign, whatever its first timeout', () => {
  const first = { firstElectionTimeoutMinMs: 10, firstElectionTimeoutMaxMs: 20 };
  assert.equal(voter(first).engine.deadlineMs(), 10);
  assert.equal(voter({ ...LEASES, ...first }).engine.deadlineMs(), 150);
});

test('a server in term 0 has no leader stickiness, so that a new group elects immediately', () => {
  const single = new SingleEngine(freshState('n1,n2,n3'), LEASES);
  assert.equal(isGranted(single, { candidateTerm: 1 }), true);
});

test('with leases, a voter that heard its leader after a pre-vote votes for nobody else', () => {
  const single = voter();
  single.nowMs = 200;
  assert.equal(isGranted(single, { preVote: true }), true);
  hear(single, 'n3', 2);
  assert.equal(isGranted(single), false);
  assert.equal(isGranted(single, { candidateId: 'n3' }), true, 'the leader itself may');
});

test('with leases, a late vote request from the current leader does not end stickiness', () => {
  const single = voter();
  single.nowMs = 200;
  hear(single, 'n3', 3);
  assert.equal(isGranted(single, { candidateId: 'n3', candidateTerm: 3 }), true);
  assert.equal(single.engine.leaderId, 'n3');
  assert.equal(isGranted(single, { candidateTerm: 4, preVote: true }), false);
  assert.equal(isGranted(single, { candidateTerm: 4 }), false);
});

test('with leases, a voter that grants a pre-vote after leader silence also votes', () => {
  const single = voter();
  single.nowMs = 200;
  hear(single, 'n3', 2);
  single.nowMs += 149;
  assert.equal(isGranted(single, { preVote: true }), false);
  assert.equal(isGranted(single), false);
  single.nowMs += 1;
  assert.equal(isGranted(single, { preVote: true }), true);
  assert.equal(isGranted(single), true);
});

test('a transfer target gets the vote despite the lease', () => {
  const single = voter();
  hear(single, 'n3', 2);
  assert.equal(isGranted(single, { isTransferTarget: true }), true);
});

test('without leases a voter follows the wire rules and accepts a higher term', () => {
  const single = voter({});
  hear(single, 'n3', 2);
  assert.equal(isGranted(single), true);
});

test('a transfer target marks only its first round as a transfer', () => {
  const single = voter();
  hear(single, 'n3', 2);
  const leaderLastEntry = { term: 2, index: 5 };
  single.engine.onStartLeaderElection(1, { leaderId: 'n3', leaderLastEntry }, single.nowMs);
  const asked = single.persistAll().filter((command) => command.kind === 'requestVote');
  assert.deepEqual([...new Set(asked.map(({ request }) => request.isTransferTarget))], [true]);
  single.nowMs = single.engine.deadlineMs();
  single.engine.tick(single.nowMs);
  const again = single.persistAll().filter((command) => command.kind === 'requestVote');
  assert.deepEqual([...new Set(again.map(({ request }) => request.isTransferTarget))], [undefined]);
  assert.equal(TEST_CONFIG.leaderLeaseEnabled, false);
});

test('a stand-in heartbeat extends no lease and confirms no read', () => {
  const single = leader();
  const { engine } = single;
  const standIns = ['n2', 'n3'].map((peerId, i) => {
    const header = engine.standInHeartbeat(peerId);
    assert.ok(header !== undefined);
    const { leaderTerm, previous, leaderCommit, initializing } = header;
    assert.deepEqual([leaderTerm, previous, leaderCommit], [engine.currentTerm, undefined, -1]);
    assert.equal(initializing, false);
    return { peerId, callId: header.callId, epoch: i + 1 };
  });
  single.nowMs += LEASE_MS + 1;
  const readId = nextReadId++;
  engine.readIndex(readId, single.nowMs);
  const term = engine.currentTerm;
  const answer = { term, nextIndex: 1, matchIndex: -1, followerCommit: 0, isHeartbeat: true };
  for (const { peerId, callId, epoch } of [...standIns, ...standIns]) {
    single.nowMs += 20;
    const reply = { ...answer, callId, result: AppendResult.SUCCESS };
    engine.onAppendReply(peerId, epoch, reply, single.nowMs);
    const follower = engine.followers(single.nowMs).find((one) => one.peerId === peerId);
    assert.equal(follower?.lastResponseElapsedMs, 0, 'but the follower lives');
    assert.equal(engine.hasLease(single.nowMs), false);
    assert.deepEqual(single.take('readReady'), []);
  }
  heartbeat(single, 'n2', 0);
  assert.deepEqual(
    single.take('readReady').map((ready) => ready.readId),
    [readId],
  );
});
