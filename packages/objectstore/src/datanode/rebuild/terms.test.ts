import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { chunkOf, digestOf } from '../../model/checksums.js';
import { type ContainerRow, createBlock } from '../storage/rows.js';
import { compare, termsOf } from './terms.js';

const sync = { kind: 'syncContainer', containerId: 1, sources: [], keptAfter: 0 } as const;
const sources = { replicas: [], layouts: [] };
const build = { kind: 'buildContainer', containerId: 1, origin: 'p', sources, stamp: 1 } as const;
const lists = { commitSequenceId: 20, deletionSequence: 5 };
const rowWith = (fields: Partial<ContainerRow>) =>
  ({
    state: 'closed',
    blockCount: 1,
    commitSequenceId: 30,
    deletionSequence: 5,
    ...fields,
  }) as never;

test('a sync verifies, and takes the commit of a source that has every block', () => {
  deepEqual(termsOf(sync, rowWith({}), lists), {
    isListComplete: true,
    verifies: true,
    canReplay: true,
    isAhead: false,
    deletedUpTo: -1,
    commitSequenceId: 20,
  });
  equal(termsOf({ ...sync, isForced: true }, rowWith({}), lists).isListComplete, false);
});

test('a build trusts no list, and verifies only a new or a corrupt container', () => {
  const { isListComplete, commitSequenceId, canReplay } = termsOf(build, rowWith({}), lists);
  deepEqual([isListComplete, commitSequenceId, canReplay], [false, 30, true]);
  const rows = [{}, { state: 'copying' }, { isCorrupt: true }] as const;
  deepEqual(
    rows.map((row) => termsOf(build, rowWith(row), lists).verifies),
    [false, true, true],
  );
});

test('where deletions cannot be sent again, the side that has more of them decides (O-8a)', () => {
  const decide = (row: Partial<ContainerRow>, keptAfter: number) => {
    const { canReplay, isAhead, deletedUpTo } = termsOf(
      { ...sync, keptAfter },
      rowWith(row),
      lists,
    );
    return [canReplay, isAhead, deletedUpTo];
  };
  deepEqual(decide({ deletionSequence: 3 }, 3), [true, false, -1]);
  deepEqual(decide({ deletionSequence: 3 }, 4), [false, false, 20]);
  deepEqual(decide({ deletionSequence: 3, blockCount: 0 }, 4), [true, false, -1]);
  deepEqual(decide({ deletionSequence: 5 }, 6), [false, false, -1]);
  deepEqual(decide({ deletionSequence: 7 }, 5), [true, false, -1]);
  deepEqual(decide({ deletionSequence: 7 }, 6), [false, true, -1]);
  deepEqual(decide({ deletionSequence: 7, state: 'sealed' }, 6), [false, false, -1]);
});

test('a block is the same as the listed one, its start, its continuation, or another', () => {
  const [a, b, c] = ['aa', 'bb', 'cc'].map((text, n) => chunkOf(2 * n, Buffer.from(text)));
  const chunks = [a!, b!];
  const whole = { length: 4, digest: digestOf(chunks) };
  const supply = { block: whole, chunks } as never;
  const owns = [[a, b], [a], [a, b, c], [a, chunkOf(2, Buffer.from('xx'))]];
  deepEqual(
    owns.map((own) => compare(createBlock(1, 1, own as never), supply)),
    ['same', 'shorter', 'longer', 'other'],
  );
  deepEqual(
    [whole, { ...whole, length: 2 }, { ...whole, digest: 7 }].map((one) =>
      compare({ ...createBlock(1, 1, []), whole: one }, supply),
    ),
    ['same', 'other', 'other'],
  );
});
