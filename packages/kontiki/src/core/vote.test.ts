import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EntryKind } from '../proto/wire/types.js';
import { createConfiguration } from '../protocol/configuration.js';
import { RaftPeerRole } from '../protocol/peer.js';
import type { TermIndex } from '../protocol/term-index.js';
import type { EngineState } from './config.js';
import { compareLastEntries } from './last-entry.js';
import type { VoteReply, VoteRequest } from './messages.js';
import { peersOf } from './scenario/parse.test-support.js';
import { freshState, GRANTED, SingleEngine } from './scenario/single.test-support.js';

/** A voter whose log ends at (2, 5). */
function state(priorities?: Map<string, number>): EngineState {
  const fresh = freshState('n1,n2,n3', priorities);
  return { ...fresh, term: 2, lastIndex: 5, termRuns: [{ term: 2, index: 0 }] };
}

function ask(single: SingleEngine, request: Partial<VoteRequest>): VoteReply | undefined {
  const base = { candidateId: 'n2', candidateTerm: 3, preVote: false };
  const candidateLastEntry: TermIndex = { term: 2, index: 5 };
  single.engine.onVoteRequest(1, { ...base, candidateLastEntry, ...request }, single.nowMs);
  const reply = single.persistAll().find((command) => command.kind === 'replyVote');
  return reply?.reply;
}

/** Follows n3 in term 3 from now on. */
function follow(single: SingleEngine): void {
  const request = { leaderId: 'n3', leaderTerm: 3, previous: undefined, entries: [] };
  single.engine.onAppendRequest(
    7,
    { ...request, leaderCommit: -1, initializing: false },
    single.nowMs,
  );
  single.persistAll();
}

test('log positions are compared with missing ones (Appendix A)', () => {
  assert.equal(compareLastEntries(undefined, undefined), 0);
  assert.equal(compareLastEntries(undefined, { term: 0, index: 0 }), 0);
  assert.ok(compareLastEntries(undefined, { term: 1, index: 0 }) < 0);
  assert.ok(compareLastEntries({ term: 1, index: 0 }, undefined) > 0);
  assert.ok(compareLastEntries({ term: 2, index: 5 }, { term: 1, index: 9 }) > 0);
});

test('A1: a candidate that is not a voter is refused, and its term is not adopted', () => {
  const single = new SingleEngine(state());
  assert.equal(ask(single, { candidateId: 'n9', candidateTerm: 50 })?.granted, false);
  assert.equal(single.engine.currentTerm, 2);
});

test('A2: an old term is refused', () => {
  assert.equal(ask(new SingleEngine(state()), { candidateTerm: 1 })?.granted, false);
});

test('A3: one vote per term', () => {
  const single = new SingleEngine(state());
  assert.equal(ask(single, { candidateId: 'n2' })?.granted, true);
  assert.equal(ask(single, { candidateId: 'n3' })?.granted, false);
  assert.equal(ask(single, { candidateId: 'n2' })?.granted, true);
});

test('A4: a higher term is accepted although a leader is alive', () => {
  const single = new SingleEngine(state());
  follow(single);
  assert.equal(ask(single, { candidateTerm: 4 })?.granted, true);
});

test('A6, RATIS-2008: while the leader is heard, only it gets a pre-vote', () => {
  const single = new SingleEngine(state());
  follow(single);
  assert.equal(ask(single, { preVote: true })?.granted, false);
  assert.equal(ask(single, { preVote: true, candidateId: 'n3' })?.granted, true);
  single.nowMs += 150;
  assert.equal(ask(single, { preVote: true })?.granted, true);
});

test('a server that loads a snapshot votes once the leader is silent', () => {
  const single = new SingleEngine(state());
  follow(single);
  // The request stays open while the state machine loads, which may take minutes.
  assert.ok(single.engine.beginInstall('n3', 3, single.nowMs).accepted);
  assert.equal(ask(single, { preVote: true })?.granted, false);
  single.nowMs += 150;
  assert.equal(ask(single, { preVote: true })?.granted, true);
});

test('A7: a pre-vote neither checks nor changes the term', () => {
  const single = new SingleEngine(state());
  assert.equal(ask(single, { preVote: true, candidateTerm: 1 })?.granted, true);
  assert.equal(single.engine.currentTerm, 2);
  assert.equal(single.engine.votedFor, undefined);
});

test('B3, B4: the longer log takes precedence over priorities', () => {
  const priorities = new Map([['n1', 9]]);
  const longer = { term: 2, index: 6 };
  const shorter = { term: 2, index: 4 };
  assert.equal(
    ask(new SingleEngine(state(priorities)), { candidateLastEntry: longer })?.granted,
    true,
  );
  assert.equal(ask(new SingleEngine(state()), { candidateLastEntry: shorter })?.granted, false);
});

test('B6, B7: priority decides between equal logs (P-1)', () => {
  const higher = new Map([['n1', 9]]);
  const lower = new Map([['n2', 9]]);
  assert.equal(ask(new SingleEngine(state(higher)), {})?.granted, false);
  assert.equal(ask(new SingleEngine(state(lower)), {})?.granted, true);
});

test('step C: an accepted candidate raises the term and resets the timer, if refused too', () => {
  const single = new SingleEngine(state());
  single.nowMs = 100;
  const reply = ask(single, { candidateLastEntry: { term: 1, index: 1 } });
  assert.deepEqual([reply?.granted, reply?.term], [false, 3]);
  assert.equal(single.engine.votedFor, undefined);
  assert.equal(single.engine.followerTimer(100)?.elapsedMs, 0);
  assert.ok(single.engine.deadlineMs() >= 250);
});

test('step C: a candidate steps down for a higher term', () => {
  const single = new SingleEngine(state());
  single.nowMs = 150;
  single.engine.tick(150);
  assert.equal(single.engine.role, RaftPeerRole.CANDIDATE);
  assert.equal(ask(single, { candidateTerm: 9 })?.granted, true);
  assert.equal(single.engine.role, RaftPeerRole.FOLLOWER);
});

/** n1 campaigns in a group of these voters. */
function campaign(voters: string): { single: SingleEngine; electionId: number } {
  const { configurations } = freshState(voters);
  const single = new SingleEngine({ ...state(), configurations });
  single.nowMs = single.engine.deadlineMs();
  single.engine.tick(single.nowMs);
  const [asked] = single.take('requestVote');
  assert.ok(asked !== undefined);
  return { single, electionId: asked.electionId };
}

test('of two simultaneous candidates, the first by name refuses pre-votes for a while', () => {
  const { single } = campaign('n1,n2,n3');
  assert.equal(ask(single, { preVote: true })?.granted, false);
  const candidateLastEntry = { term: 2, index: 6 };
  assert.equal(ask(single, { preVote: true, candidateLastEntry })?.granted, true);
  single.nowMs += 150;
  assert.equal(ask(single, { preVote: true })?.granted, true);
});

test('of two simultaneous candidates, the one that won its pre-vote grants none', () => {
  const { single, electionId } = campaign('n0,n1,n3');
  const competitor = { preVote: true, candidateId: 'n0' };
  assert.equal(ask(single, competitor)?.granted, true);
  single.engine.onVoteReply(electionId, 'n3', GRANTED, single.nowMs);
  assert.equal(ask(single, competitor)?.granted, false);
});

test('A-2, I-3: a vote is sent only when it is durable', () => {
  const single = new SingleEngine(state());
  const request = { candidateId: 'n2', candidateTerm: 3, preVote: false };
  const candidateLastEntry = { term: 2, index: 5 };
  single.engine.onVoteRequest(1, { ...request, candidateLastEntry }, 0);
  const [write, ...others] = single.commands().filter((c) => c.kind !== 'leaderChanged');
  assert.deepEqual(write, { kind: 'persistMetadata', term: 3, votedFor: 'n2', sequence: 1 });
  assert.deepEqual(others, []);
  single.engine.onMetadataPersisted(1, 0);
  assert.equal(single.take('replyVote').length, 1);
});

test('H-16: an empty vote is no vote', () => {
  const single = new SingleEngine({ ...state(), votedFor: '' });
  assert.equal(ask(single, { candidateTerm: 2 })?.granted, true);
});

test('a vote reply carries the last entry, or (0, -1) when there is none', () => {
  assert.deepEqual(ask(new SingleEngine(state()), {})?.lastEntry, { term: 2, index: 5 });
  const fresh = new SingleEngine(freshState('n1,n2'));
  assert.deepEqual(ask(fresh, { preVote: true })?.lastEntry, { term: 0, index: -1 });
});

test('a removed server is told to shut down, even with a longer uncommitted log', () => {
  const configurations = ['n1,n2', 'n1'].map((voters, index) =>
    createConfiguration({ voters: peersOf(voters, new Map()), listeners: [] }, undefined, index),
  );
  const kindAt = (index: number) => (index < 2 ? EntryKind.CONFIGURATION : EntryKind.NONE);
  const single = new SingleEngine({ ...state(), configurations, kindAt });
  single.lead([]);
  single.apply();
  assert.equal(single.engine.lastIndex, 6);
  const lastOf = (term: number, index: number) =>
    ask(single, { candidateTerm: 50, candidateLastEntry: { term, index } })?.shouldShutdown;
  assert.equal(lastOf(2, 5), true);
  assert.equal(lastOf(2, 9), true);
  // The candidate may be a member through an entry that has not arrived here.
  assert.equal(lastOf(3, 7), false);
});

test('a listener votes only for a candidate that may hold the entry that promotes it', () => {
  const conf = createConfiguration(
    { voters: peersOf('n2,n3', new Map()), listeners: peersOf('n1', new Map()) },
    undefined,
    -1,
  );
  const listener = () => new SingleEngine({ ...state(), configurations: [conf] });
  const longer = { candidateLastEntry: { term: 2, index: 6 } };
  const single = listener();
  assert.equal(ask(single, { ...longer, preVote: true })?.granted, true);
  assert.equal(ask(single, longer)?.granted, true);
  assert.equal(ask(single, { ...longer, candidateId: 'n3' })?.granted, false);
  assert.equal(single.engine.role, RaftPeerRole.LISTENER);
  assert.equal(single.engine.currentTerm, 3);
  // That entry may also have added the candidate as a voter.
  assert.equal(ask(listener(), { ...longer, candidateId: 'n4' })?.granted, true);
  assert.equal(ask(listener(), { preVote: true })?.granted, false);
  assert.equal(ask(listener(), {}), undefined);
  const led = listener();
  follow(led);
  assert.equal(ask(led, { ...longer, candidateTerm: 4, preVote: true })?.granted, false);
});

test('a candidate that lacks a configuration change covered by its snapshot is refused', () => {
  const voters = peersOf('n1,n2', new Map());
  const changed = createConfiguration({ voters, listeners: [] }, undefined, 4);
  const configurations = [...state().configurations, changed];
  const isGranted = (configurationIndex: number | undefined): boolean | undefined => {
    const single = new SingleEngine({ ...state(), configurations });
    return ask(single, configurationIndex === undefined ? {} : { configurationIndex })?.granted;
  };
  assert.deepEqual([3, 4, undefined].map(isGranted), [false, true, true]);
});
