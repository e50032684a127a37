import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EntryKind } from '../proto/wire/types.js';
import { createConfiguration } from '../protocol/configuration.js';
import { RaftPeerRole } from '../protocol/peer.js';
import type { EntryHeader } from './messages.js';
import { peersOf } from './scenario/parse.test-support.js';
import { freshState, SingleEngine } from './scenario/single.test-support.js';

const PEERS = peersOf('n1,n2,n3', new Map());

function confAt(index: number, ids = 'n1,n2,n3') {
  const voters = peersOf(ids, new Map());
  return createConfiguration({ voters, listeners: [] }, undefined, index);
}

function writes(term: number, from: number, to: number): EntryHeader[] {
  const kind = EntryKind.STATE_MACHINE;
  return Array.from({ length: to - from + 1 }, (_, i) => ({ term, index: from + i, kind }));
}

/** n1 with the entries 0 to 9 of term 1, of which 0 to 3 are committed, following n2. */
function follower(): SingleEngine {
  const single = new SingleEngine(freshState('n1,n2,n3'));
  append(single, writes(1, 0, 9), 1, 3);
  single.persistAll();
  single.flush();
  single.commands();
  return single;
}

function append(
  single: SingleEngine,
  entries: EntryHeader[],
  leaderTerm: number,
  leaderCommit: number,
): void {
  const first = entries[0]?.index ?? 0;
  const term = first === 0 ? undefined : single.engine.termAt(first - 1);
  const previous = term === undefined ? undefined : { term, index: first - 1 };
  const request = { leaderId: 'n2', leaderTerm, previous, entries, leaderCommit };
  single.engine.onAppendRequest(1, { ...request, initializing: false }, single.nowMs);
}

function install(single: SingleEngine, term: number, index: number): number {
  return single.engine.onSnapshotInstalled({ term, index }, single.nowMs);
}

test('a snapshot beyond the log resets the log, and older flushes no longer count', () => {
  const single = follower();
  const generation = install(single, 2, 20);
  const { engine } = single;
  assert.equal(engine.lastIndex, 20);
  assert.equal(engine.commitIndex, 20);
  assert.equal(engine.appliedIndex, 20);
  assert.equal(engine.flushIndex, 20);
  assert.deepEqual(engine.lastEntry, { term: 2, index: 20 });
  assert.deepEqual(single.take('commit'), [{ kind: 'commit', commitIndex: 20 }]);
  engine.onLogFlushed({ term: 1, index: 25 }, generation - 1, 0);
  assert.equal(engine.flushIndex, 20);
  append(single, writes(2, 21, 22), 2, 20);
  assert.equal(single.take('appendEntries')[0]?.generation, generation);
});

test('a snapshot within the log keeps the later entries', () => {
  const single = follower();
  assert.equal(single.engine.prepareInstall({ term: 1, index: 6 }, 0), undefined);
  install(single, 1, 6);
  assert.equal(single.engine.lastIndex, 9);
  assert.equal(single.engine.commitIndex, 6);
});

test('entries that conflict with a snapshot are truncated before it is installed', () => {
  const single = follower();
  const cut = single.engine.prepareInstall({ term: 2, index: 6 }, 0);
  assert.equal(cut?.truncateFrom, 6);
  assert.equal(single.engine.lastIndex, 5);
  // Repeated after a crash: nothing is left to truncate.
  assert.equal(single.engine.prepareInstall({ term: 2, index: 6 }, 0), undefined);
  install(single, 2, 6);
  assert.deepEqual(single.engine.lastEntry, { term: 2, index: 6 });
});

test('entries are refused while the state machine is replaced, heartbeats are not', () => {
  const single = follower();
  single.engine.setInstalling(true);
  append(single, writes(1, 10, 11), 1, 11);
  assert.equal(single.take('replyAppend')[0]?.reply.result, 2);
  append(single, [], 1, 11);
  assert.equal(single.take('replyAppend')[0]?.reply.result, 0);
  assert.equal(single.engine.lastIndex, 9);
});

test('a request of another leader, or of an older term, is not accepted', () => {
  const single = follower();
  const { engine } = single;
  assert.equal(engine.beginInstall('n3', 1, 0).accepted, false);
  assert.equal(engine.beginInstall('n2', 0, 0).accepted, false);
  assert.equal(engine.beginInstall('n1', 9, 0).accepted, false);
  assert.equal(engine.leaderId, 'n2');
  const ticket = engine.beginInstall('n3', 5, 0);
  assert.equal(ticket.accepted, true);
  assert.equal(ticket.term, 1);
  assert.equal(engine.currentTerm, 5);
  assert.equal(engine.leaderId, 'n3');
});

test('no election starts during an install request, and one starts after it', () => {
  const single = follower();
  const { engine } = single;
  const ticket = engine.beginInstall('n2', 1, 0);
  for (let i = 0; i < 10; i++) {
    single.nowMs = engine.deadlineMs();
    engine.tick(single.nowMs);
  }
  assert.equal(engine.role, RaftPeerRole.FOLLOWER);
  engine.endInstall(ticket, single.nowMs);
  for (let i = 0; i < 2; i++) {
    single.nowMs = engine.deadlineMs();
    engine.tick(single.nowMs);
  }
  assert.equal(engine.role, RaftPeerRole.CANDIDATE);
});

test('a voter becomes a listener only once the snapshot that says so is installed', () => {
  const single = follower();
  const { engine } = single;
  const listeners = peersOf('n1', new Map());
  const { cur } = confAt(18, 'n2,n3');
  engine.adoptConfiguration(createConfiguration({ ...cur, listeners }, undefined, 18), 0);
  assert.equal(engine.role, RaftPeerRole.FOLLOWER);
  install(single, 1, 20);
  assert.equal(engine.role, RaftPeerRole.LISTENER);
});

test('a bundled configuration may lie ahead of the log, which then catches up with it', () => {
  const single = follower();
  const { engine } = single;
  assert.equal(engine.adoptConfiguration(confAt(30, 'n1,n2'), 0), true);
  assert.equal(engine.adoptConfiguration(confAt(30, 'n1,n2'), 0), false);
  assert.equal(engine.configuration.index, 30);
  const configuration = confAt(10, 'n1,n2,n3,n4');
  const entry = { term: 1, index: 10, kind: EntryKind.CONFIGURATION, configuration };
  append(single, [entry], 1, 3);
  assert.equal(engine.configuration.index, 30);
  assert.equal(engine.configuration.cur.voters.length, 2);
});

test('a bundled configuration replaces later ones that this server has from another leader', () => {
  const single = follower();
  const { engine } = single;
  const configuration = confAt(10, 'n1,n2,n3,n4');
  append(single, [{ term: 1, index: 10, kind: EntryKind.CONFIGURATION, configuration }], 1, 3);
  assert.equal(engine.configuration.index, 10);
  engine.beginInstall('n3', 2, 0);
  assert.equal(engine.adoptConfiguration(confAt(8), 0), true);
  assert.equal(engine.configuration.index, 8);
  assert.equal(engine.configuration.cur.voters.length, PEERS.length);
});

test('a late bundled configuration changes nothing', () => {
  const single = follower();
  const { engine } = single;
  const configuration = confAt(10, 'n1,n2,n3,n4');
  append(single, [{ term: 1, index: 10, kind: EntryKind.CONFIGURATION, configuration }], 1, 3);
  assert.equal(engine.adoptConfiguration(confAt(8), 0), false);
  assert.equal(engine.configuration.index, 10);
  // The same leader sends one that is ahead of the log.
  assert.equal(engine.adoptConfiguration(confAt(30, 'n1,n2'), 0), true);
  assert.equal(engine.adoptConfiguration(confAt(20), 0), false);
  assert.equal(engine.configuration.index, 30);
});

test('no leader reverts a committed configuration', () => {
  const single = follower();
  const { engine } = single;
  append(single, [confEntry(1, 10)], 1, 10);
  single.persistAll();
  single.flush();
  assert.equal(engine.commitIndex, 10);
  engine.beginInstall('n3', 2, 0);
  assert.equal(engine.adoptConfiguration(confAt(8), 0), false);
  assert.equal(engine.configuration.index, 10);
});

/** A configuration entry of n1 and n2. */
function confEntry(term: number, index: number): EntryHeader {
  const configuration = confAt(index, 'n1,n2');
  return { term, index, kind: EntryKind.CONFIGURATION, configuration };
}

test('a lost bundled configuration is replaced by what the next leader writes', () => {
  const single = follower();
  const { engine } = single;
  engine.adoptConfiguration(confAt(12, 'n1,n2,n3,n4,n5'), 0);
  append(single, [confEntry(2, 10)], 2, 3);
  assert.equal(engine.configuration.index, 10);
  assert.equal(engine.configuration.cur.voters.length, 2);
});

test('another configuration at the index of a bundled one replaces it', () => {
  const single = follower();
  const { engine } = single;
  engine.adoptConfiguration(confAt(12, 'n1,n2,n3,n4,n5'), 0);
  append(single, [...writes(1, 10, 11), confEntry(2, 12)], 2, 3);
  assert.equal(engine.configuration.index, 12);
  assert.equal(engine.configuration.cur.voters.length, 2);
});

test('a write at the index of a bundled configuration proves that it was lost', () => {
  const single = follower();
  const { engine } = single;
  engine.adoptConfiguration(confAt(11, 'n1,n2,n3,n4,n5'), 0);
  append(single, writes(1, 10, 11), 2, 3);
  assert.equal(engine.configuration.index, -1);
  assert.equal(engine.configuration.cur.voters.length, 3);
});

test('a leader writes a bundled configuration at the end of its own log', () => {
  const single = follower();
  const { engine } = single;
  engine.adoptConfiguration(confAt(30), 0);
  single.win({ term: 1, index: 9 });
  assert.equal(engine.configuration.index, 10);
});

test('after a restart, the log takes precedence over a configuration ahead of it', () => {
  const state = { ...freshState('n1,n2,n3'), configurations: [confAt(-1), confAt(20, 'n1,n4')] };
  const single = new SingleEngine(state);
  append(single, [confEntry(1, 0)], 1, -1);
  assert.equal(single.engine.configuration.index, 0);
});

test('a follower with the snapshot gets the entries after it', () => {
  const single = new SingleEngine(freshState('n1,n2,n3'));
  single.lead(['n2', 'n3']);
  single.replicate('n2');
  single.apply();
  const { engine } = single;
  for (let i = 0; i < 5; i++) engine.propose(0);
  engine.proposed(single.nowMs);
  single.flush();
  single.replicate('n2');
  single.apply();
  engine.onSnapshotTaken({ term: 1, index: 3 }, single.nowMs);
  engine.onLogPurged(3);
  let offer = engine.nextFor('n3', single.nowMs);
  if (offer.kind === 'heartbeat') {
    engine.commitSend('n3', offer.token, 0, single.nowMs);
    offer = engine.nextFor('n3', single.nowMs);
  }
  assert.equal(offer.kind, 'snapshot');
  if (offer.kind !== 'snapshot') return;
  engine.onSnapshotReply('n3', offer.token.epoch, { kind: 'attempted' }, single.nowMs);
  // An index that is not committed can't be in a snapshot.
  engine.onFollowerInstalled('n3', offer.token.epoch, 99, single.nowMs);
  assert.equal(engine.nextFor('n3', single.nowMs).kind, 'snapshot');
  engine.onFollowerInstalled('n3', offer.token.epoch, 3, single.nowMs);
  const next = engine.nextFor('n3', single.nowMs);
  assert.equal(next.kind === 'entries' && next.from, 4);
});

test("a snapshot's configuration stays in force when the snapshot replaces a longer log", () => {
  const single = follower();
  const { engine } = single;
  engine.beginInstall('n2', 3, 0);
  engine.adoptConfiguration(confAt(8, 'n1,n4,n5'), 0);
  assert.notEqual(engine.prepareInstall({ term: 2, index: 6 }, 0), undefined);
  const membersOf = () => engine.configuration.cur.voters.map(({ id }) => id).join();
  assert.equal(membersOf(), 'n1,n4,n5');
  install(single, 2, 6);
  assert.equal(membersOf(), 'n1,n4,n5');
  // Unless the log contradicts it, in which case it was never committed.
  append(single, writes(3, 7, 8), 3, 6);
  assert.notEqual(membersOf(), 'n1,n4,n5');
});

test('a snapshot configuration from before a restart yields to new log entries', () => {
  const single = new SingleEngine({
    ...freshState('n1,n2,n3'),
    ...{ term: 2, lastIndex: 9, termRuns: [{ term: 1, index: 0 }], commitIndex: 3 },
    configurations: [confAt(0), confAt(7, 'n1,n2,n3,n4')],
    kindAt: () => EntryKind.STATE_MACHINE,
  });
  const kind = EntryKind.CONFIGURATION;
  const entry = { term: 3, index: 7, kind, configuration: confAt(7) };
  append(single, [...writes(2, 4, 6), entry], 3, 3);
  assert.deepEqual(single.engine.configuration, confAt(7));
});

test('a server that fetched a snapshot reports how far it knows the configuration', () => {
  const single = follower();
  const { engine } = single;
  install(single, 2, 20);
  const ask = (): number | undefined => {
    single.nowMs = engine.deadlineMs();
    engine.tick(single.nowMs);
    return single.take('requestVote')[0]?.request.configurationIndex;
  };
  engine.markConfigurationStale();
  assert.equal(ask(), engine.configuration.index);
  engine.markConfigurationCurrent();
  assert.equal(ask(), undefined);
});
