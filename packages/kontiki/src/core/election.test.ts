import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createConfiguration } from '../protocol/configuration.js';
import { RaftPeerRole } from '../protocol/peer.js';
import { peersOf } from './scenario/parse.test-support.js';
import { freshState, GRANTED, SingleEngine } from './scenario/single.test-support.js';

/** A candidate that has requested votes, and its election id. */
function candidate(voters = 'n1,n2,n3'): { single: SingleEngine; electionId: number } {
  const single = new SingleEngine(freshState(voters), { preVote: false });
  single.nowMs = single.engine.deadlineMs();
  single.engine.tick(single.nowMs);
  const asked = single.persistAll().filter((command) => command.kind === 'requestVote');
  assert.equal(asked.length, voters.split(',').length - 1);
  assert.equal(single.engine.role, RaftPeerRole.CANDIDATE);
  return { single, electionId: asked[0]?.electionId ?? -1 };
}

test('the first election timeout may be 0, but not the reply timeout or the recheck delay', () => {
  const first = { firstElectionTimeoutMinMs: 0, firstElectionTimeoutMaxMs: 0 };
  for (const isPaused of [false, true]) {
    const single = new SingleEngine(freshState('n1,n2,n3'), first);
    const { engine, nowMs } = single;
    engine.setElectionsPaused(isPaused, nowMs);
    assert.equal(engine.deadlineMs(), nowMs);
    engine.tick(nowMs);
    single.persistAll();
    assert.equal(engine.role, isPaused ? RaftPeerRole.FOLLOWER : RaftPeerRole.CANDIDATE);
    assert.ok(engine.deadlineMs() >= nowMs + 150, `${engine.deadlineMs()}`);
  }
});

test('a server that does not campaign also forgets a silent leader', () => {
  const [self, ...others] = peersOf('n1,n2,n3', new Map());
  assert.ok(self !== undefined);
  const listening = createConfiguration({ voters: others, listeners: [self] }, undefined, -1);
  const voting = freshState('n1,n2,n3');
  for (const state of [{ ...voting, configurations: [listening] }, voting]) {
    const single = new SingleEngine(state);
    const { engine } = single;
    const { role } = engine;
    engine.setElectionsPaused(state === voting, 0);
    const request = { leaderId: 'n3', leaderTerm: 1, previous: undefined, entries: [] };
    engine.onAppendRequest(7, { ...request, leaderCommit: -1, initializing: false }, 0);
    single.persistAll();
    assert.equal(engine.leaderId, 'n3');
    for (let i = 0; i < 2; i++) engine.tick(engine.deadlineMs());
    assert.equal(engine.leaderId, undefined);
    assert.equal(engine.role, role);
  }
});

test('votes that arrive after another server became leader change nothing', () => {
  const { single, electionId } = candidate();
  const { engine, nowMs } = single;
  const request = { leaderId: 'n3', leaderTerm: 1, previous: undefined, entries: [] };
  engine.onAppendRequest(7, { ...request, leaderCommit: -1, initializing: false }, nowMs);
  assert.equal(engine.role, RaftPeerRole.FOLLOWER);
  assert.equal(single.persistAll().filter(({ kind }) => kind === 'electionEnded').length, 1);
  engine.onVoteReply(electionId, 'n2', GRANTED, nowMs);
  engine.onVoteReply(electionId, 'n3', GRANTED, nowMs);
  assert.equal(engine.role, RaftPeerRole.FOLLOWER);
  assert.equal(engine.leaderId, 'n3');
  assert.deepEqual(single.commands(), []);
});

test('a close ends an election, and its late votes elect no leader', () => {
  const { single, electionId } = candidate();
  const { engine, nowMs } = single;
  engine.close(nowMs);
  assert.equal(single.commands().filter(({ kind }) => kind === 'electionEnded').length, 1);
  engine.onVoteReply(electionId, 'n2', GRANTED, nowMs);
  engine.tick(nowMs + 100_000);
  assert.notEqual(engine.role, RaftPeerRole.LEADER);
  assert.deepEqual(single.commands(), []);
});

test("a removed server waits for the leader's reply when others refuse first (I-15)", () => {
  for (const isLed of [false, true]) {
    const { single, electionId } = candidate('n1,n2,n3,n4');
    const { engine, nowMs } = single;
    for (const id of ['n2', 'n3']) {
      engine.onVoteReply(electionId, id, { ...GRANTED, granted: false }, nowMs);
    }
    assert.equal(engine.role, RaftPeerRole.FOLLOWER);
    const request = { leaderId: 'n3', leaderTerm: 2, previous: undefined, entries: [] };
    if (isLed) {
      engine.onAppendRequest(7, { ...request, leaderCommit: -1, initializing: false }, nowMs);
    }
    const late = { ...GRANTED, granted: false, shouldShutdown: true };
    engine.onVoteReply(electionId, 'n4', late, nowMs);
    const closes = single.persistAll().some(({ kind }) => kind === 'closeDivision');
    // Unless another leader has contacted it since.
    assert.equal(closes, !isLed);
  }
});

test('the calls of a lost election end with the next election', () => {
  const { single, electionId } = candidate('n1,n2,n3,n4');
  const { engine, nowMs } = single;
  for (const id of ['n2', 'n3']) {
    engine.onVoteReply(electionId, id, { ...GRANTED, granted: false }, nowMs);
  }
  assert.equal(single.persistAll().filter(({ kind }) => kind === 'electionEnded').length, 0);
  engine.tick(engine.deadlineMs());
  const ended = single.persistAll().filter((command) => command.kind === 'electionEnded');
  assert.deepEqual(
    ended.map((command) => command.electionId),
    [electionId],
  );
});

test('a candidate without replies backs off until it gets one', () => {
  const single = new SingleEngine(freshState('n1,n2,n3'));
  const { engine } = single;
  const round = (): number => {
    const beganMs = single.nowMs;
    single.nowMs = engine.deadlineMs();
    engine.tick(single.nowMs);
    return single.nowMs - beganMs;
  };
  round();
  const waits = Array.from({ length: 9 }, round);
  assert.deepEqual(waits, [150, 150, 150, 150, 300, 600, 1200, 1200, 1200]);
  const asked = single.take('requestVote').at(-1);
  const refusal = { ...GRANTED, granted: false };
  engine.onVoteReply(asked?.electionId ?? 0, 'n2', refusal, single.nowMs);
  assert.equal(round(), 1200);
  assert.equal(round(), 150);
});

for (const [who, priorities, candidateLastEntry] of [
  ['lacks entries', undefined, undefined],
  ['has a lower priority', new Map([['n1', 2]]), { term: 1, index: 0 }],
] as const) {
  test(`the election back-off ends on a vote request from a peer that ${who}`, () => {
    const state = { ...freshState('n1,n2,n3', priorities), term: 1, lastIndex: 0 };
    const single = new SingleEngine({ ...state, termRuns: [{ term: 1, index: 0 }] });
    const { engine } = single;
    const tick = (): void => {
      single.nowMs = engine.deadlineMs();
      engine.tick(single.nowMs);
      single.persistAll();
    };
    for (let i = 0; i < 6; i++) tick();
    const asked = { candidateId: 'n2', candidateLastEntry, preVote: false };
    for (let candidateTerm = 2; candidateTerm < 5; candidateTerm++) {
      engine.onVoteRequest(candidateTerm, { ...asked, candidateTerm }, single.nowMs);
      assert.equal(engine.role, RaftPeerRole.FOLLOWER);
      assert.equal(engine.deadlineMs() - single.nowMs, 150);
    }
  });
}
