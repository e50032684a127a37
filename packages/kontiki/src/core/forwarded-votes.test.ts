import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createConfiguration } from '../protocol/configuration.js';
import { peersOf } from './scenario/parse.test-support.js';
import { freshState, GRANTED, SingleEngine } from './scenario/single.test-support.js';

const REFUSED = { ...GRANTED, granted: false };

/** Follows n3, with the configuration n1 to n3 from entry 4. */
function follower(commitIndex = 5): SingleEngine {
  const fresh = freshState('n1,n2,n9');
  const cur = { voters: peersOf('n1,n2,n3', new Map()), listeners: [] };
  const single = new SingleEngine({
    ...fresh,
    term: 2,
    lastIndex: 5,
    termRuns: [{ term: 2, index: 0 }],
    commitIndex,
    configurations: [...fresh.configurations, createConfiguration(cur, undefined, 4)],
  });
  const request = { leaderId: 'n3', leaderTerm: 2, previous: undefined, entries: [] };
  const rest = { leaderCommit: -1, initializing: false };
  single.engine.onAppendRequest(7, { ...request, ...rest }, single.nowMs);
  single.persistAll();
  return single;
}

/** A candidate whose log ends at `lastIndex` asks for a pre-vote. */
function ask(single: SingleEngine, lastIndex: number, term = 1) {
  const candidateLastEntry = { term, index: lastIndex };
  const request = { candidateId: 'n9', candidateTerm: 2, candidateLastEntry, preVote: true };
  single.engine.onVoteRequest(1, request, single.nowMs);
  return single.commands();
}

test('a removed server that does not know the leader gets its forwarded reply (I-15)', () => {
  for (const shouldShutdown of [true, false]) {
    const single = follower();
    const [asked, ...others] = ask(single, 3);
    assert.deepEqual(others, []);
    assert.ok(asked?.kind === 'requestVote');
    assert.deepEqual([asked.to, asked.request.candidateId], ['n3', 'n9']);
    single.engine.onVoteReply(asked.electionId, 'n3', { ...REFUSED, shouldShutdown }, 1);
    const [answer] = single.take('replyVote');
    assert.deepEqual([answer?.requestId, answer?.reply.shouldShutdown], [1, shouldShutdown]);
  }
});

test('a removed server with a longer, uncommitted log gets the forwarded reply too', () => {
  assert.equal(ask(follower(), 60)[0]?.kind, 'requestVote');
});

test('the candidate is refused when the leader does not reply', () => {
  const single = follower();
  const [asked] = ask(single, 3);
  assert.ok(asked?.kind === 'requestVote');
  single.engine.onVoteReply(asked.electionId, 'n3', undefined, 1);
  const [answer] = single.take('replyVote');
  assert.deepEqual([answer?.reply.granted, answer?.reply.shouldShutdown], [false, false]);
});

test('the request of a candidate that may be a member is not forwarded', () => {
  assert.equal(ask(follower(), 5, 2)[0]?.kind, 'replyVote');
  assert.equal(ask(follower(3), 3)[0]?.kind, 'replyVote');
});
