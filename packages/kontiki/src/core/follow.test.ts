import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AppendResult, EntryKind } from '../proto/wire/types.js';
import { createConfiguration } from '../protocol/configuration.js';
import type { EngineConfig } from './config.js';
import type { AppendRequest, EntryHeader } from './messages.js';
import { peersOf } from './scenario/parse.test-support.js';
import { freshState, SingleEngine } from './scenario/single.test-support.js';

function writes(term: number, from: number, to: number): EntryHeader[] {
  const kind = EntryKind.STATE_MACHINE;
  return Array.from({ length: to - from + 1 }, (_, i) => ({ term, index: from + i, kind }));
}

function confEntry(term: number, index: number, ids: string): EntryHeader {
  const cur = { voters: peersOf(ids, new Map()), listeners: [] };
  const configuration = createConfiguration(cur, undefined, index);
  return { term, index, kind: EntryKind.CONFIGURATION, configuration };
}

/** n1, which follows n2 and has no entries yet. */
class Follower extends SingleEngine {
  #nextRequestId = 1;
  #generation = 0;

  constructor(config: Partial<EngineConfig> = {}) {
    super(freshState('n1,n2,n3'), config);
  }

  get outstanding(): number | undefined {
    return this.engine.followerTimer(this.nowMs)?.outstanding;
  }

  append(entries: EntryHeader[], fields: Partial<AppendRequest> = {}): void {
    const first = entries[0]?.index ?? 0;
    const term = first === 0 ? undefined : this.engine.termAt(first - 1);
    this.engine.onAppendRequest(
      this.#nextRequestId++,
      {
        leaderId: 'n2',
        leaderTerm: 1,
        previous: term === undefined ? undefined : { term, index: first - 1 },
        entries,
        leaderCommit: -1,
        initializing: false,
        ...fields,
      },
      this.nowMs,
    );
  }

  /** Flushes everything appended so far, and whatever that causes to be appended. */
  settle(): void {
    for (let round = 0; round < 3; round++) {
      for (const command of this.persistAll()) {
        if (command.kind === 'appendEntries') this.#generation = command.generation;
      }
      const last = this.engine.lastEntry;
      if (last !== undefined) this.engine.onLogFlushed(last, this.#generation, this.nowMs);
    }
  }
}

test('H-9: an append is no longer outstanding after its reply, whatever the result', () => {
  for (const composeEnabled of [false, true]) {
    const follower = new Follower({ composeEnabled });
    const isDone = (what: string) => assert.equal(follower.outstanding, 0, what);
    follower.append(writes(1, 0, 5));
    assert.equal(follower.outstanding, 1);
    follower.settle();
    isDone('stored');
    follower.append([], { leaderCommit: 5, previous: { term: 1, index: 3 } });
    isDone('heartbeat');
    follower.append(writes(1, 9, 9), { previous: { term: 1, index: 8 } });
    const reply = follower.take('replyAppend').at(-1);
    assert.equal(reply?.reply.result, AppendResult.INCONSISTENCY);
    isDone('inconsistent');
    follower.append([{ term: 2, index: 6, kind: EntryKind.STATE_MACHINE }]);
    isDone('malformed: an entry above the term of its leader');
    follower.append(writes(1, 6, 7));
    follower.append(writes(1, 8, 8));
    assert.equal(follower.outstanding, 2);
    follower.append(writes(2, 6, 6), { leaderId: 'n3', leaderTerm: 2 });
    follower.settle();
    isDone('cut by a newer leader');
    const leader = { leaderId: 'n3', leaderTerm: 2 };
    follower.append(writes(2, 7, 7), leader);
    assert.equal(follower.outstanding, 1);
    follower.engine.onLogFailed('no space', follower.nowMs);
    assert.equal(follower.outstanding ?? 0, 0, 'failed');
  }
});

test('H-9: a waiting batch is dropped if it conflicts with entries committed meanwhile', () => {
  const follower = new Follower({ composeEnabled: true });
  const leader = { leaderTerm: 2 };
  follower.append(writes(2, 0, 5), { ...leader, leaderCommit: 5 });
  follower.append(writes(1, 0, 0), { ...leader, previous: undefined });
  assert.equal(follower.outstanding, 2);
  follower.settle();
  assert.equal(follower.engine.lastIndex, 5);
  assert.equal(follower.outstanding, 0);
});

test('I-12: a heartbeat after waiting entries proves nothing about those they replace', () => {
  const follower = new Follower({ composeEnabled: true });
  const leader = { leaderId: 'n3', leaderTerm: 2 };
  follower.append(writes(1, 0, 5));
  follower.append(writes(2, 4, 5), { ...leader, previous: { term: 1, index: 3 } });
  follower.append([], { ...leader, previous: { term: 2, index: 5 }, leaderCommit: 5 });
  follower.engine.onLogFlushed({ term: 1, index: 5 }, 0, follower.nowMs);
  assert.equal(follower.engine.commitIndex, -1);
  follower.settle();
  assert.equal(follower.engine.termAt(5), 2);
  follower.append([], { ...leader, previous: { term: 2, index: 5 }, leaderCommit: 5 });
  assert.equal(follower.engine.commitIndex, 5);
});

test('a waiting batch does not enter the log while a snapshot is installed', () => {
  const follower = new Follower({ composeEnabled: true });
  follower.append(writes(1, 0, 5));
  follower.append(writes(1, 6, 7), { previous: { term: 1, index: 5 }, leaderCommit: 7 });
  follower.engine.setInstalling(true);
  follower.settle();
  assert.equal(follower.engine.lastIndex, 5);
  assert.equal(follower.outstanding, 0);
});

test('an entry whose data cannot be fetched stays only for the leader of its own term', () => {
  for (const [leaderTerm, lastIndex] of [
    [1, 1],
    [2, 0],
  ] as const) {
    const follower = new Follower({ composeEnabled: true });
    follower.append(writes(1, 0, 0));
    follower.settle();
    follower.append(writes(1, 1, 1));
    follower.append([], { leaderTerm, previous: undefined });
    follower.engine.dropUnflushed({ term: 1, index: 1 }, follower.nowMs);
    assert.equal(follower.engine.lastIndex, lastIndex);
  }
});

test("a former leader's entry stays without its data if it is durable or committed", () => {
  for (const isDurable of [true, false]) {
    const follower = new Follower();
    follower.append(writes(1, 0, 1), { leaderCommit: isDurable ? -1 : 1 });
    if (isDurable) follower.settle();
    follower.append([], { leaderTerm: 2, previous: undefined });
    assert.equal(follower.engine.dropUnflushed({ term: 1, index: 1 }, follower.nowMs), undefined);
    assert.equal(follower.engine.lastIndex, 1);
  }
});

test('H-23: resent entries leave later configurations in force', () => {
  const follower = new Follower();
  follower.append([...writes(1, 0, 1), confEntry(1, 2, 'n1,n2,n3,n4'), ...writes(1, 3, 4)]);
  follower.append([confEntry(1, 5, 'n1,n2,n4')]);
  follower.settle();
  assert.equal(follower.engine.configuration.index, 5);
  follower.append(writes(1, 0, 1));
  assert.equal(follower.engine.configuration.index, 5);
  follower.append([confEntry(1, 2, 'n1,n2,n3,n4'), ...writes(1, 3, 3)]);
  assert.equal(follower.engine.configuration.index, 5);
  assert.equal(follower.engine.configuration.cur.voters.length, 3);
  // Only a truncation removes configurations (C-3).
  follower.append(writes(2, 4, 4), { leaderId: 'n3', leaderTerm: 2 });
  assert.equal(follower.engine.configuration.index, 2);
});
