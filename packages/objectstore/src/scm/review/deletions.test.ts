import { test } from 'node:test';
import { deletionBacklog, lastAppliedDeletion, obstacleToDeletion } from './deletions.js';
import {
  assertDecisions,
  BARE,
  CODED,
  CORRUPT,
  DEAD,
  type Member,
  type Scene,
  SILENT,
  STALE,
  shard,
  shards,
  UNREPORTED,
  WRITING,
} from './scene.test-support.js';

const PENDING = { droppedDeletion: 2, lastDeletion: 9 };
const at = (deletionSequence: number, more: Member = {}): Member => ({ deletionSequence, ...more });

test('a deletion is done when each holder that counts has it, while enough of them remain', () => {
  const open = { ...PENDING, state: 'open', members: 3 } as const;
  assertDecisions(lastAppliedDeletion, [
    [5, [at(7), at(8), at(5, STALE)], PENDING],
    [7, [at(7), at(8), at(5, DEAD), at(1)], PENDING],
    [9, [at(11), at(12)], PENDING],
    [2, [at(7), at(8, CORRUPT), at(5, DEAD)], PENDING],
    [2, [at(7), at(8), UNREPORTED], PENDING],
    [2, [at(7), at(8), { ...BARE, copies: 1 }], PENDING],
    [7, shards(at(7), at(8), DEAD), { ...PENDING, ...CODED }],
    [2, shards(at(7), DEAD, DEAD), { ...PENDING, ...CODED }],
    [5, [at(7, WRITING), at(8, WRITING), at(5, DEAD)], open],
    [0, [at(7, WRITING), at(8, WRITING), BARE], open],
    [2, [at(7, WRITING)], { ...open, members: 0 }],
    [7, [shard(0, at(7, { state: 'open' }))], { ...open, ...CODED }],
    [2, [BARE], { ...open, ...CODED }],
  ]);
});

test('deletions go to the running holders that lack them and can take them', () => {
  const backlogOf = (holders: Scene) =>
    deletionBacklog(holders).map(({ node, id, applied }) => `${node.row.id}${id}@${applied}`);
  const unwritten = [WRITING, { ...BARE, pipeline: {} }];
  const open = { state: 'open', members: 2, lastDeletion: 1 } as const;
  assertDecisions(backlogOf, [
    [
      ['a1@2', 'f10@8'],
      [at(2), at(9), at(1), at(3, SILENT), at(3, { copies: 1 }), shard(0, at(8))],
      PENDING,
    ],
    [['a1@1'], [at(1)], PENDING],
    [[], [at(1), DEAD], PENDING],
    [[], [at(9), at(1)], PENDING],
    [['a1@0', 'b1@0'], unwritten, open],
    [['a1@0'], unwritten, { ...open, state: 'closing' }],
    [[], unwritten, { ...open, lastDeletion: 0 }],
    [[], unwritten, { ...open, droppedDeletion: 1 }],
  ]);
});

test('a shard that returns while the log of its empty container is removed blocks nothing', () => {
  const row = { ...CODED, droppedDeletion: 4, lastDeletion: 4, keptAfter: 3 };
  const empty = at(4, { blockCount: 0, commitSequenceId: 9 });
  const late = at(0, { commitSequenceId: 9 });
  assertDecisions(obstacleToDeletion, [
    [undefined, shards(late, empty, empty), row],
    ['has-blocks', shards(late, empty, empty), { ...row, keptAfter: 0 }],
    ['has-blocks', shards({ ...late, commitSequenceId: 10 }, empty, empty), row],
    ['has-blocks', shards(late, late, empty), row],
  ]);
});
