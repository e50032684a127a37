import { test } from 'node:test';
import { codedConditionOf, conditionOf } from './health.js';
import {
  assertDecisions,
  BARE,
  CODED,
  CORRUPT,
  DEAD,
  LEAVING,
  type Member,
  NOW_MS,
  named,
  type Scene,
  SET,
  SILENT,
  STALE,
  shard,
  shards,
  UNREPORTED,
  WRITING,
} from './scene.test-support.js';

function summaryOf(holders: Scene): string {
  const { health, isCorrupt, holders: intact } = conditionOf(holders);
  return `${health}${isCorrupt ? ' corrupt' : ''} ${named(intact)}`.trim();
}

test('a replica counts while it is intact and in service, or only briefly away', () => {
  assertDecisions(summaryOf, [
    ['healthy ab', [{}, {}, SILENT]],
    ['healthy ab', [{}, {}, UNREPORTED]],
    ['healthy abc', [{}, {}, {}, STALE]],
    ['healthy abc', [{}, {}, {}, shard(0)], { plan: SET }],
    ['overReplicated abc', [{}, {}, {}, CORRUPT]],
    ['underReplicated abc', [{}, {}, LEAVING]],
    ['underReplicated ab', [{}, {}, STALE]],
    ['underReplicated ab', [{}, {}, { commitSequenceId: 9 }]],
    ['underReplicated ab', [{}, {}, { ...SILENT, state: 'sealed' }]],
    ['underReplicated ab', [{}, {}, { state: 'open' }]],
    ['underReplicated ab', [{}, {}, { ...BARE, node: { hasReported: false, liveness: 'stale' } }]],
    [
      'underReplicated a',
      [{ deletionSequence: 1 }, SILENT, SILENT],
      { droppedDeletion: 1, lastDeletion: 1 },
    ],
    ['underReplicated', [CORRUPT, STALE]],
    ['underReplicated', [{ state: 'sealed' }]],
    ['underReplicated corrupt', [CORRUPT, CORRUPT]],
    ['underReplicated', [CORRUPT, UNREPORTED]],
    ['missing', [{ ...STALE, ...CORRUPT }]],
  ]);
});

test('a member of the pipeline counts while it keeps up with the log', () => {
  const open = { state: 'open', members: 3 } as const;
  const leader = { ...WRITING, pipeline: { isLeader: true } };
  const behind = { ...WRITING, commitSequenceId: 9 };
  const returned = (agoMs: number) => ({
    ...BARE,
    pipeline: {},
    node: { returnedAtMs: NOW_MS - agoMs },
  });
  const heard = (heardAtMs: number) => ({ ...behind, node: { heardAtMs } });
  assertDecisions(summaryOf, [
    ['healthy abc', [leader, WRITING, behind], open],
    ['healthy ab', [leader, WRITING, UNREPORTED], open],
    ['underReplicated ab', [leader, WRITING, BARE, UNREPORTED], open],
    [
      'underReplicated ab',
      [{ ...WRITING, pipeline: { isLeader: true, laggingIds: ['c'] } }, WRITING, behind],
      open,
    ],
    [
      'underReplicated a',
      [leader, { ...WRITING, ...CORRUPT }, { ...WRITING, pipeline: { failure: 'x' } }],
      open,
    ],
    [
      'underReplicated ab',
      [leader, { ...WRITING, row: { address: 'x:1' } }, { ...behind, row: { address: 'y:1' } }],
      open,
    ],
    ['underReplicated ab', [leader, returned(10_000), returned(9999)], open],
    ['underReplicated ab', [{}, heard(999), heard(1000)], { members: 3 }],
    ['healthy abc', [{}, {}, WRITING], { members: 3 }],
  ]);
});

test('a shard set is healthy with each shard once, and missing below its data pieces', () => {
  const empty = { blockCount: 0 };
  assertDecisions(summaryOf, [
    ['healthy', shards({ state: 'open' }, SILENT), CODED],
    ['healthy', [shard(0), UNREPORTED], CODED],
    ['healthy', [shard(0, empty)], CODED],
    ['overReplicated', [...shards(), {}], CODED],
    ['underReplicated', [shard(0), shard(1), shard(1)], CODED],
    ['underReplicated', shards(LEAVING), CODED],
    ['underReplicated', [shard(0), {}], CODED],
    ['underReplicated corrupt', shards(CORRUPT, STALE), CODED],
    ['missing', shards(STALE, STALE), CODED],
  ]);
});

test('a shard set survives the losses that leave its data pieces, fullest nodes first', () => {
  const wide = { k: 2, m: 2, firstId: 10 };
  const part = (position: number, change: Member = {}) => shard(position, change, wide);
  const zoned = (zone: string) => ({ row: { zone } });
  const decide = (holders: Scene) => {
    const { survives, neededNodes, neededZones, storedBytes } = codedConditionOf(holders, wide, []);
    const needed = `[${named(neededNodes)}] [${neededZones}]`;
    return `${survives.nodes} ${survives.disks} ${needed} ${storedBytes}`;
  };
  const coded = { layout: wide };
  assertDecisions(decide, [
    ['2 2 [] [] 200', [part(0), part(1), part(2), part(3)], coded],
    ['1 2 [] [] 200', [part(0), part(1), part(2, { more: [part(3, { diskId: 'e' })] })], coded],
    ['0 0 [b] [] 150', [part(0), part(1, { more: [part(2)] })], coded],
    [
      '1 1 [] [x] 150',
      [part(0, zoned('x')), part(1, zoned('x')), part(2, zoned('y')), part(3, SILENT)],
      coded,
    ],
    ['0 0 [bc] [] 150', [part(0), part(0), part(1)], coded],
    ['-1 -1 [] [] 0', [part(0, DEAD)], coded],
    ['Infinity Infinity [] [] 50', [part(0, { blockCount: 0 })], coded],
  ]);
});
