import assert from 'node:assert/strict';
import { test } from 'node:test';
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
  PAUSED,
  type Scene,
  SET,
  SILENT,
  STALE,
  scene,
  shard,
  shards,
  UNREPORTED,
  WRITING,
} from '../review/scene.test-support.js';
import { DEFAULT_SCM_SETTINGS } from '../settings.js';
import { endOfMove } from './balancer.js';
import { placeReplicas } from './replica-placement.js';
import { chooseImprovement, placeShards } from './shard-placement.js';

const { minFreeBytes } = DEFAULT_SCM_SETTINGS;
const free = (freeBytes: number): Member => ({ node: { freeBytes } });
const bareWith = (bytes: number): Member => ({ ...BARE, ...free(minFreeBytes + bytes) });
const inZone = (zone: string, member: Member = {}): Member => ({ ...member, row: { zone } });
const EXCUSED = { ...PAUSED, ...DEAD };
const OLD_RELEASE = { node: { knowsShards: false } };

test('a replica is repaired in place, and replaced only if its node will not supply it', () => {
  assertDecisions(
    (holders) => named(placeReplicas(holders)),
    [
      ['', [{}, {}, {}, CORRUPT, BARE]],
      ['c', [{}, {}, CORRUPT, CORRUPT, BARE]],
      ['c', [{}, {}, { usedBytes: 40, ...free(60) }, BARE]],
      ['d', [{}, {}, { usedBytes: 40, ...free(59) }, BARE]],
      ['d', [{}, {}, { state: 'open' }, BARE]],
      ['d', [{}, {}, DEAD, BARE]],
      ['d', [{}, {}, LEAVING, BARE]],
      ['d', [{}, {}, { ...STALE, ...LEAVING }, BARE]],
      ['d', [{}, {}, { ...STALE, ...CORRUPT }, BARE]],
      ['d', [{}, {}, { ...BARE, ...STALE, copies: 1 }, BARE]],
      ['d', [{}, {}, { ...BARE, ...SILENT, copies: 1 }, CORRUPT]],
      ['', [{}, {}, STALE, BARE]],
      ['', [{}, {}, UNREPORTED, BARE]],
      ['', [{}, {}, { ...BARE, copies: 1 }, BARE]],
      ['', [{}, {}, WRITING, BARE], { members: 3 }],
    ],
  );
});

test('one dead node in maintenance counts as a holder, and no second one (O-44a)', () => {
  assertDecisions(
    (holders) => named(placeReplicas(holders)),
    [
      ['', [{}, {}, EXCUSED, BARE]],
      ['', [{}, {}, { ...BARE, ...PAUSED, node: { liveness: 'dead', hasReported: false } }, BARE]],
      ['d', [{}, EXCUSED, EXCUSED, BARE]],
      ['d', [{}, {}, { ...EXCUSED, ...CORRUPT }, BARE]],
      ['d', [{}, {}, { ...EXCUSED, ...BARE }, BARE]],
      ['d', [{}, PAUSED, DEAD, BARE, { ...EXCUSED, ...BARE }]],
      ['', [{}, PAUSED, EXCUSED, BARE]],
    ],
  );
});

test('a new replica needs space beyond the reserve, and takes a new zone first (O-43)', () => {
  const toReplicas = { ...CODED, plan: 'replicas', cluster: { replicas: 1 } } as const;
  assertDecisions(
    (holders) => named(placeReplicas(holders)),
    [
      ['d', [{}, {}, bareWith(99), bareWith(100)]],
      ['d', [inZone('x'), inZone('y'), inZone('y', BARE), inZone('z', bareWith(100))]],
      ['c', [{}, {}, { ...BARE, ...OLD_RELEASE }]],
      ['c', shards(OLD_RELEASE, free(minFreeBytes + 99), free(minFreeBytes + 100)), toReplicas],
    ],
  );
});

test('a shard is repaired in place, waited for, or given to a node that has none (O-53)', () => {
  const decide = (holders: Scene) => {
    const { targets, isWaiting } = placeShards(holders, SET);
    return targets.map(({ node, id }) => node.row.id + id).join() + (isWaiting ? 'waits' : '');
  };
  assertDecisions(decide, [
    ['', [...shards(), BARE], CODED],
    ['a10', [...shards(CORRUPT), BARE], CODED],
    ['d10', [...shards(DEAD), BARE], CODED],
    ['d10', [...shards(LEAVING), BARE], CODED],
    ['e10', [...shards(DEAD), bareWith(49), bareWith(50)], CODED],
    ['e10', [...shards(DEAD), { ...BARE, ...PAUSED }, bareWith(50)], CODED],
    ['e10', [...shards(DEAD, inZone('x')), inZone('x', BARE), bareWith(50)], CODED],
    ['d10', [...shards(DEAD, DEAD), BARE], CODED],
    ['', [...shards(DEAD), { ...BARE, ...OLD_RELEASE }], CODED],
    ['waits', [...shards(STALE), BARE], CODED],
    ['waits', [...shards(EXCUSED), BARE], CODED],
    ['waits', [...shards({ state: 'open' }), BARE], CODED],
    ['waits', [...shards({ ...CORRUPT, ...OLD_RELEASE }), BARE], CODED],
    ['waits', [...shards({ ...CORRUPT, copies: 10 }), BARE], CODED],
    ['waits', [...shards(DEAD, DEAD), { ...BARE, copies: 10 }], CODED],
    ['waits', [...shards(DEAD), BARE, UNREPORTED], CODED],
  ]);
});

test('the rebuild of a missing drive leaves a tenth of each drive to uploads (O-53d)', () => {
  const set = { k: 2, m: 2, firstId: 10 };
  const enough = 1000 + 50 + minFreeBytes;
  /** The first three drives have a shard each. `undefined` is a drive that has failed. */
  const decide = (spaces: (number | undefined)[], layout = set) => {
    const disks = spaces.map((freeBytes, n) => ({
      ...{ id: `${n}`, path: `/${n}`, capacityBytes: 10_000, usedBytes: 0 },
      ...(freeBytes === undefined ? { freeBytes: 0, failure: 'it is missing' } : { freeBytes }),
    }));
    const [first, ...more] = [0, 1, 2].map((n) => shard(n, { diskId: `${n}` }, set));
    const holders = scene([{ ...first, more, node: { disks } }], {
      layout,
      cluster: { replicas: 1 },
    });
    return placeShards(holders, set).targets.length;
  };
  const tight = [enough - 1, enough - 1, enough - 1];
  assert.equal(decide([enough - 1, enough, enough - 1, undefined]), 1);
  assert.equal(decide([...tight, undefined]), 0);
  assert.equal(decide(tight), 0, 'the drive is written off');
  assert.equal(decide([...tight, undefined, enough - 1]), 0, 'a further drive is as full');
  assert.equal(decide([...tight, undefined, enough]), 1);
  assert.equal(decide([...tight, enough - 1]), 1, 'the new drive gets its last shard');
  assert.equal(decide([...tight, undefined], { ...set, firstId: 20 }), 1, 'a conversion');
});

test('a shard is moved to a zone with fewer, once every node has a zone', () => {
  const crowded = shards(inZone('x'), inZone('x'), inZone('y'));
  assertDecisions(
    (holders) => named(chooseImprovement(holders, SET)),
    [
      ['d', [...crowded, inZone('z', bareWith(50))], CODED],
      ['', [...crowded, inZone('z', bareWith(49))], CODED],
      ['', [...crowded, inZone('y', BARE)], CODED],
      ['', [...crowded, BARE], CODED],
      ['', [...crowded, { ...BARE, row: { ...PAUSED.row, zone: 'z' } }], CODED],
      ['', [shard(0, { more: [shard(1)] }), shard(2)], CODED],
    ],
  );
});

test('a move from a to b ends for each of its reasons, and otherwise goes on (O-41)', () => {
  const startedAgo = (agoMs: number) => (holders: Scene) => {
    const [from, to] = holders.view.nodes.values();
    return endOfMove(holders, 1, { from: from!, to: to!, bytes: 100, sinceMs: NOW_MS - agoMs });
  };
  const retrying = (retryAtMs: number): Member => ({
    ...BARE,
    node: { replicationFailures: new Map([[1, { count: 1, retryAtMs, message: '' }]]) },
  });
  assertDecisions(startedAgo(0), [
    [undefined, [{}, retrying(NOW_MS), {}, {}]],
    [undefined, [{}, {}, {}, {}]],
    [undefined, [{}, { ...CORRUPT, copies: 1 }, {}, {}]],
    ['done', [BARE, {}, {}, {}]],
    ['node-left', [PAUSED, BARE, {}, {}]],
    ['node-left', [{}, { ...BARE, ...SILENT }, {}, {}]],
    ['failed', [{}, retrying(NOW_MS + 1), {}, {}]],
    ['superseded', [{}, BARE, {}, LEAVING]],
    ['superseded', [{}, BARE, {}, {}, {}]],
    ['superseded', [CORRUPT, BARE, {}, {}, {}]],
    ['refused', [{}, CORRUPT, {}, {}]],
  ]);
  assertDecisions(startedAgo(3_600_000), [[undefined, [{}, BARE, {}, {}]]]);
  assertDecisions(startedAgo(3_600_001), [['timed-out', [{}, BARE, {}, {}]]]);
});
