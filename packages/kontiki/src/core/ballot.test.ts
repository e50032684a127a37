import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createConfiguration } from '../protocol/configuration.js';
import { INITIAL_TERM_INDEX, type TermIndex } from '../protocol/term-index.js';
import { Ballot } from './ballot.js';
import type { VoteReply } from './messages.js';
import { peersOf } from './scenario/parse.test-support.js';

const TERM = 3;
const OWN = {
  term: TERM,
  lastEntry: { term: 2, index: 7 },
  emptyCommit: false,
  mayWin: () => true,
};

function ballot(options: { emptyCommit?: boolean; priorities?: Map<string, number> } = {}): Ballot {
  const voters = peersOf('n1,n2,n3', options.priorities ?? new Map());
  const conf = createConfiguration({ voters, listeners: [] }, undefined, 0);
  return new Ballot(conf, 'n1', { ...OWN, emptyCommit: options.emptyCommit ?? false });
}

function granted(lastEntry: TermIndex | undefined): VoteReply {
  return { granted: true, term: TERM, shouldShutdown: false, lastEntry };
}

function refused(term = TERM): VoteReply {
  return { granted: false, term, shouldShutdown: false, lastEntry: { term: 2, index: 7 } };
}

const EMPTY = granted(INITIAL_TERM_INDEX);

test('in a new group votes of servers without any entry count', () => {
  assert.deepEqual(ballot({ emptyCommit: true }).onReply('n2', EMPTY), { kind: 'passed' });
});

test('a candidate with committed entries is not elected by servers that lost their logs', () => {
  const votes = ballot();
  assert.equal(votes.onReply('n2', EMPTY), undefined);
  assert.deepEqual(votes.onReply('n3', EMPTY), { kind: 'rejected', term: TERM });
});

test('the vote of a server without entries counts when all vote and half have a log', () => {
  const voters = peersOf('n1,n2', new Map());
  const before = peersOf('n1,n2,n3', new Map());
  const conf = createConfiguration({ voters, listeners: [] }, { voters: before, listeners: [] }, 0);
  const votes = new Ballot(conf, 'n1', OWN);
  assert.equal(votes.onReply('n2', EMPTY), undefined);
  assert.deepEqual(votes.onReply('n3', granted({ term: 2, index: 7 })), { kind: 'passed' });
});

test('members without entries do not prevent an election during a change to them', () => {
  const voters = peersOf('n3', new Map());
  const before = peersOf('n1,n2,n3', new Map());
  const conf = createConfiguration({ voters, listeners: [] }, { voters: before, listeners: [] }, 0);
  const votes = new Ballot(conf, 'n1', OWN);
  assert.equal(votes.onReply('n2', granted({ term: 2, index: 7 })), undefined);
  assert.deepEqual(votes.onReply('n3', EMPTY), { kind: 'passed' });
  const alone = new Ballot(conf, 'n1', OWN);
  assert.equal(alone.onReply('n2', EMPTY), undefined);
  assert.deepEqual(alone.onReply('n3', EMPTY), { kind: 'rejected', term: TERM });
});

test('one voter with entries is enough alongside one that lost its log', () => {
  const votes = ballot();
  assert.equal(votes.onReply('n2', EMPTY), undefined);
  assert.deepEqual(votes.onReply('n3', granted({ term: 2, index: 7 })), { kind: 'passed' });
});

test('a voter of an old version, which does not report its last entry, counts', () => {
  for (const lastEntry of [undefined, { term: 0, index: 0 }]) {
    assert.deepEqual(ballot().onReply('n2', granted(lastEntry)), { kind: 'passed' });
  }
});

test('a duplicate reply, or one from a non-member, changes nothing', () => {
  const votes = ballot();
  assert.equal(votes.onReply('n2', refused()), undefined);
  assert.equal(votes.onReply('n2', granted({ term: 2, index: 7 })), undefined);
  assert.equal(votes.onReply('n9', granted({ term: 2, index: 7 })), undefined);
  assert.deepEqual(votes.onReply('n3', undefined), { kind: 'rejected', term: TERM });
});

test('a higher term or a shutdown reply ends the round immediately', () => {
  assert.deepEqual(ballot().onReply('n2', refused(TERM + 4)), { kind: 'newTerm', term: TERM + 4 });
  const left = { ...refused(), shouldShutdown: true };
  assert.deepEqual(ballot().onReply('n2', left), { kind: 'shutdown' });
});

test('RATIS-1047: a majority waits for a voter of higher priority until the timeout', () => {
  const votes = ballot({ priorities: new Map([['n3', 1]]) });
  assert.equal(votes.onReply('n2', granted({ term: 2, index: 7 })), undefined);
  assert.deepEqual(votes.expired(), { kind: 'passed' });
  const other = ballot({ priorities: new Map([['n3', 1]]) });
  other.onReply('n2', granted({ term: 2, index: 7 }));
  assert.deepEqual(other.onReply('n3', refused()), { kind: 'rejected', term: TERM });
});

function refusedAt(index: number): VoteReply {
  return { ...refused(), lastEntry: { term: 2, index } };
}

test('a single server that grows to two is elected though the second refuses (single mode)', () => {
  const alone = { voters: peersOf('n1', new Map()), listeners: [] };
  const two = { voters: peersOf('n1,n2', new Map()), listeners: [] };
  const growing = new Ballot(createConfiguration(two, alone, 7), 'n1', OWN);
  assert.deepEqual(growing.onReply('n2', refusedAt(2)), { kind: 'passed' });
  const grown = new Ballot(createConfiguration(two, undefined, 7), 'n1', OWN);
  assert.equal(grown.onReply('n2', refusedAt(2))?.kind, 'rejected');
});

test('a refusal by a voter of higher priority with an older log is no veto', () => {
  const votes = ballot({ priorities: new Map([['n2', 1]]) });
  assert.equal(votes.onReply('n2', refusedAt(6)), undefined);
  assert.deepEqual(votes.onReply('n3', granted({ term: 2, index: 7 })), { kind: 'passed' });
  const untold = { ...refused(), lastEntry: { term: 0, index: 0 } };
  const other = ballot({ priorities: new Map([['n2', 1]]) });
  assert.equal(other.onReply('n2', untold)?.kind, 'rejected');
});
