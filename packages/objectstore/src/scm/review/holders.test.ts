import assert from 'node:assert/strict';
import { test } from 'node:test';
import { disagree, fingerprintOf, hasNoBlocks, holdersAtRest, narrow } from './holders.js';
import {
  assertDecisions,
  BARE,
  CODED,
  DEAD,
  LEAVING,
  NOW_MS,
  named,
  SET,
  SILENT,
  scene,
  shard,
  shards,
  WRITING,
} from './scene.test-support.js';

const KEPT_AFTER_2 = { droppedDeletion: 2, lastDeletion: 2 };

test('the latest replicas are the fullest of the last commit that can catch up (O-7)', () => {
  assertDecisions(
    ({ latest }) => named(latest),
    [
      ['a', [{}, { commitSequenceId: 9, blockCount: 5 }]],
      ['b', [{}, { blockCount: 2 }]],
      ['b', [{}, { usedBytes: 101 }]],
      ['ab', [{}, { blockCount: 2, deletionSequence: 1 }]],
      ['b', [{ idSum: 1 }, { idSum: 2 }]],
      ['a', [{ idSum: 1, blockCount: 2 }, { idSum: 2 }]],
      ['ab', [{ idSum: 1 }, {}]],
      ['a', [{}, { ...SILENT, commitSequenceId: 11 }, { state: 'sealed', commitSequenceId: 11 }]],
      ['b', [{ deletionSequence: 1 }, { deletionSequence: 2 }], KEPT_AFTER_2],
      ['a', [{ deletionSequence: 1 }], KEPT_AFTER_2],
      ['b', [{}, { commitSequenceId: 0 }], { forced: { commitSequenceIds: [10] } }],
      ['b', [{}, { commitSequenceId: 9 }], { forced: { commitSequenceIds: [10, 9] } }],
    ],
  );
});

test('a shard is among the latest unless a build could give it a block', () => {
  const fuller = { blockCount: 2 };
  const { sources } = scene(shards({}, fuller, fuller), CODED);
  const stamp = fingerprintOf(sources.slice(1));
  assertDecisions(
    ({ latest }) => named(latest),
    [
      ['abc', shards({ usedBytes: 60 }), CODED],
      ['bc', shards({}, fuller, fuller), CODED],
      ['abc', shards({ stamp }, fuller, fuller), CODED],
      ['bc', shards({ stamp }, { blockCount: 3 }, { blockCount: 3 }), CODED],
      ['ab', shards({}, {}, { ...fuller, state: 'open' }), CODED],
      ['a', shards({ deletionSequence: 2 }), { ...CODED, ...KEPT_AFTER_2 }],
      ['bcd', [{}, ...shards(fuller, fuller, fuller)], CODED],
    ],
  );
  assertDecisions(disagree, [
    [false, shards({ idSum: 1 }, { idSum: 1 }), CODED],
    [true, shards({ idSum: 1 }, { idSum: 2 }), CODED],
  ]);
});

test('a member writes while it has the container open, or may still get it from the log', () => {
  const member = { ...BARE, pipeline: {} };
  const returned = (agoMs: number) => ({ ...member, node: { returnedAtMs: NOW_MS - agoMs } });
  const open = { state: 'open', members: 3 } as const;
  assertDecisions(
    ({ writing }) => named(writing),
    [
      ['ab', [WRITING, member, { pipeline: {} }, WRITING], open],
      [
        '',
        [{ ...WRITING, ...DEAD }, { state: 'open' }, { ...BARE, pipeline: { failure: 'x' } }],
        open,
      ],
      ['ac', [returned(9999), returned(10_000), { ...member, ...SILENT }], { members: 3 }],
      ['', [WRITING], { ...open, ...CODED }],
    ],
  );
});

test('a container is at rest only with its equal replicas in service, and nothing pending', () => {
  assertDecisions(
    ({ view, container }) => named(holdersAtRest(view, container)).length,
    [
      [3, [{}, {}, {}]],
      [0, [{}, {}]],
      [0, [{}, {}, LEAVING]],
      [0, [{}, {}, {}, { ...BARE, copies: 1 }]],
      [0, [{}, {}, {}, shard(0)]],
      [0, [{}, {}, {}], { state: 'closing' }],
      [0, Array(3).fill({ deletionSequence: 1 }), { lastDeletion: 1 }],
    ],
  );
});

test('a closed container has no blocks only if a closed holder shows that', () => {
  const empty = { blockCount: 0 };
  assertDecisions(hasNoBlocks, [
    [true, [empty]],
    [false, [empty, DEAD]],
    [false, [{ ...empty, state: 'sealed' }]],
    [true, [], { state: 'open' }],
  ]);
});

test('a narrowed view has the copies of its encoding, and none on a dead node', () => {
  const copying = [1, 10].flatMap((copies) => [
    { ...BARE, copies },
    { ...BARE, ...DEAD, copies },
  ]);
  const holders = scene(copying, { plan: SET });
  assert.deepEqual(
    [undefined, SET].map((one) => named(narrow(holders, one).copying)),
    ['a', 'c'],
  );
});
