import { test } from 'node:test';
import { copyCommand, planCopies } from './copy-plan.js';
import {
  assertDecisions,
  BARE,
  CODED,
  CORRUPT,
  DEAD,
  LEAVING,
  type Member,
  type Scene,
  SET,
  shard,
  shards,
  UNREPORTED,
} from './scene.test-support.js';

const planOf = (holders: Scene, isFrozen = false): string[] =>
  planCopies(holders, isFrozen).map(
    ({ node, id, reason, urgency }) => `${reason} ${id} ${node.row.id} ${urgency}`,
  );

test('a closed container with a source is repaired, the more urgently the less is left', () => {
  const empty = { blockCount: 0 };
  assertDecisions(planOf, [
    [['repair 1 c 2'], [{}, {}, BARE]],
    [
      ['repair 1 b 1', 'repair 1 c 1'],
      [{}, CORRUPT, CORRUPT],
    ],
    [['repair 1 a 0'], [CORRUPT]],
    [['repair 1 d 3'], [{}, {}, LEAVING, BARE]],
    [[], [{}, {}, BARE], { state: 'closing' }],
    [[], [{ state: 'sealed' }, BARE]],
    [['repair 12 c 1'], [shard(0), shard(1), BARE], CODED],
    [['repair 10 a 0', 'repair 11 b 0', 'repair 12 c 0'], shards(CORRUPT, CORRUPT, CORRUPT), CODED],
    [['repair 11 b 0', 'repair 12 c 0'], [shard(0), BARE, BARE], CODED],
    [[], [shard(0), BARE, UNREPORTED], CODED],
    [[], [shard(0), shard(1), { state: 'open' }], CODED],
    [['repair 11 b 0'], [shard(0, empty), shard(1, { ...empty, ...CORRUPT }), BARE], CODED],
    [[], [shard(0, empty), shard(1, empty), BARE], CODED],
    [['repair 1 c 2'], [empty, empty, BARE]],
  ]);
});

test('one intact replica at a time fetches the blocks that only shards have (O-55b)', () => {
  const one = { cluster: { replicas: 1 } };
  const fuller = shard(0, { blockCount: 2 });
  assertDecisions(planOf, [
    [['fetch 1 a 2'], [{}, {}, fuller], one],
    [['fetch 1 c 2'], [CORRUPT, { node: { knowsShards: false } }, {}, fuller], one],
    [['fetch 1 b 2'], [LEAVING, {}, fuller], one],
    [[], [{}, { copies: 1 }, fuller], one],
    [[], [{}, fuller, shard(1, { state: 'open' })], one],
    [[], [{}, shard(0)], one],
  ]);
});

test('a conversion waits for repairs and open replicas, and stops in a frozen store', () => {
  const plan = { plan: SET };
  const converting = [{ more: [shard(0)] }, { more: [shard(1)] }];
  assertDecisions(planOf, [
    [['conversion 12 c 4'], [...converting, {}], plan],
    [['repair 1 c 2'], [...converting, BARE], plan],
    [[], [...converting, {}, { state: 'open' }], plan],
    [['conversion 1 c 4'], shards({ more: [{}] }, { more: [{}] }), { ...CODED, plan: 'replicas' }],
  ]);
  assertDecisions(
    (holders) => planOf(holders, true),
    [
      [[], [...converting, {}], plan],
      [['repair 1 c 2'], [...converting, BARE], plan],
    ],
  );
});

test('a move is copied once, and a crowded shard only of a set that is in place', () => {
  const moving = (holders: Scene) => {
    const [from, , , to] = holders.view.nodes.values();
    holders.view.moves.set(1, { from: from!, to: to!, bytes: 100, sinceMs: 0 });
    return planOf(holders);
  };
  assertDecisions(moving, [
    [['move 1 d 4'], [{}, {}, {}, BARE]],
    [[], [{}, {}, {}, { ...BARE, copies: 1 }]],
    [[], [{}, {}, {}, {}]],
  ]);
  const crowded = (change: Member = {}) => [
    shard(0, { ...change, more: [shard(1, change)] }),
    shard(2, change),
    BARE,
  ];
  assertDecisions(planOf, [
    [['move 10 c 4'], crowded(), CODED],
    [[], crowded({ blockCount: 0 }), CODED],
    [[], [...crowded(), UNREPORTED], CODED],
    [[], [...crowded(), DEAD], CODED],
  ]);
});

test('a replica is repaired from the latest ones, intact first, or from itself and all', () => {
  const sourcesOf = (holders: Scene) => {
    const node = holders.view.nodes.get('a')!;
    const command = copyCommand(holders, {
      node,
      id: 1,
      encoding: undefined,
      reason: 'repair',
      urgency: 0,
    });
    return command.kind === 'syncContainer' && command.sources.map(({ id }) => id).join('');
  };
  const older = { commitSequenceId: 9 };
  assertDecisions(sourcesOf, [
    ['dc', [older, older, CORRUPT, {}]],
    ['adcb', [CORRUPT, older, CORRUPT, {}]],
  ]);
});
