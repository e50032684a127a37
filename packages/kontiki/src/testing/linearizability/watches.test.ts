import assert from 'node:assert/strict';
import { describe, it, test } from 'node:test';
import { ReplicationLevel } from '../../protocol/requests.js';
import { type AcknowledgedLevel, checkWatches, type ReplicationFact } from './watches.js';

const { MAJORITY, ALL, MAJORITY_COMMITTED, ALL_COMMITTED } = ReplicationLevel;

function voters(atMs: number, names: string, old?: string): ReplicationFact {
  const oldVoters = old === undefined ? {} : { oldVoters: [...old] };
  return { kind: 'voters', atMs, voters: [...names], ...oldVoters };
}

function server(atMs: number, name: string, durableIndex: number, commitIndex: number) {
  return { kind: 'server', atMs, server: name, durableIndex, commitIndex } as const;
}

function watch(level: ReplicationLevel, index: number, returnedMs: number): AcknowledgedLevel {
  return { client: 'c', level, index, returnedMs };
}

/** Index 5: durable at a, b, c at 1, 2, 4 ms; known to be committed at 3, 5, 6 ms. */
const FACTS: readonly ReplicationFact[] = [
  voters(0, 'abc'),
  server(1, 'a', 5, 0),
  server(2, 'b', 5, 0),
  server(3, 'a', 5, 5),
  server(4, 'c', 5, 0),
  server(5, 'b', 5, 5),
  server(6, 'c', 5, 5),
];

describe('a level', () => {
  const levels = [
    ['MAJORITY', MAJORITY, 2],
    ['ALL', ALL, 4],
    ['MAJORITY_COMMITTED', MAJORITY_COMMITTED, 5],
    ['ALL_COMMITTED', ALL_COMMITTED, 6],
  ] as const;
  for (const [name, level, atMs] of levels) {
    it(`${name} may be acknowledged as soon as it holds`, () => {
      assert.deepEqual(checkWatches(FACTS, [watch(level, 5, atMs), watch(level, 3, 9)]), []);
      const soon = watch(level, 5, atMs - 1);
      const [fault] = checkWatches(FACTS, [soon]);
      assert.equal(fault?.acknowledged, soon);
      assert.ok((fault?.heldIndex ?? 9) < 5);
    });
  }

  it('must also hold for the index in the reply', () => {
    const acknowledged = { ...watch(MAJORITY, 4, 9), answeredIndex: 6 };
    assert.deepEqual(checkWatches(FACTS, [acknowledged]), [{ acknowledged, heldIndex: 5 }]);
  });

  it('stays reached when a disk is lost', () => {
    assert.deepEqual(checkWatches([...FACTS, server(7, 'a', -1, -1)], [watch(ALL, 5, 9)]), []);
  });

  it('counts only voters', () => {
    const facts = [voters(0, 'abc'), server(1, 'a', 5, 5), server(1, 'l', 5, 5)];
    assert.equal(checkWatches(facts, [watch(MAJORITY, 5, 9)]).length, 1);
  });
});

test('during a change both sets of voters count', () => {
  const facts = [voters(0, 'ade', 'abc'), server(1, 'a', 5, 5), server(1, 'b', 5, 5)];
  const acknowledged = [watch(MAJORITY, 5, 9)];
  assert.equal(checkWatches(facts, acknowledged).length, 1);
  assert.deepEqual(checkWatches([...facts, server(2, 'd', 5, 0)], acknowledged), []);
  assert.deepEqual(checkWatches([...facts, voters(3, 'abc')], acknowledged), []);
});
