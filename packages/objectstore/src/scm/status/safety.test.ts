import { test } from 'node:test';
import { review } from '../review/container-review.js';
import {
  assertDecisions,
  BARE,
  CODED,
  CORRUPT,
  DEAD,
  LEAVING,
  type Scene,
  shard,
  shards,
  UNREPORTED,
} from '../review/scene.test-support.js';
import { isCatchingUp, reasonsToKeep } from './safety.js';
import { statusOf } from './status.js';

/** The cluster after all its reviews, and its node `a`. */
function reviewed({ view }: Scene) {
  for (let id = view.reviews.next(); id !== undefined; id = view.reviews.next()) review(view, id);
  review(view, 1);
  return [view, view.nodes.get('a')!] as const;
}

test('a node catches up while it lacks a part that it should hold', () => {
  const replacement = { ...BARE, row: { isReplacement: true } };
  const full = { ...BARE, node: { freeBytes: 0 } };
  assertDecisions(
    (holders) => isCatchingUp(...reviewed(holders)),
    [
      [true, [BARE, {}, {}]],
      [false, [{}, {}, BARE]],
      [false, [full, {}, {}]],
      [false, [{ ...CORRUPT, ...LEAVING }, {}, {}]],
      [false, [BARE, {}, {}, BARE]],
      [true, [replacement, {}, {}, BARE]],
      [true, [CORRUPT, {}, {}, BARE]],
      [true, [{ ...BARE, pipeline: {} }, {}, {}, BARE]],
      [false, [CORRUPT, CORRUPT, CORRUPT]],
      [true, [{}, {}, {}, UNREPORTED]],
      [true, shards(CORRUPT), CODED],
      [false, shards({}, CORRUPT), CODED],
      [false, [shard(0, { ...CORRUPT, more: [shard(1), shard(2)] })], CODED],
      [true, [replacement, ...shards(CORRUPT)], CODED],
      [false, [{ ...replacement, node: { knowsShards: false } }, ...shards(DEAD)], CODED],
    ],
  );
});

test('a node must be kept while the data or the uploads could not do without it', () => {
  const reasonsOf = (holders: Scene) => {
    const [view, node] = reviewed(holders);
    return reasonsToKeep(view, [node]).map((one) => one.replace(/.* would (have )?/, ''));
  };
  const one = { cluster: { replicas: 1 } };
  assertDecisions(reasonsOf, [
    [[], [{}, {}, {}]],
    [[], [BARE, {}, {}]],
    [[], [{}, {}, LEAVING, BARE]],
    [['fewer than 2 intact replicas'], [{}, {}, BARE]],
    [['fewer than 2 intact replicas'], [BARE, {}, BARE]],
    [['be left for uploads'], [{}, {}, LEAVING]],
    [[], [LEAVING, {}, {}]],
    [['no running node has 1 container'], [BARE, BARE, BARE]],
    [['no intact replica'], [{}, BARE], one],
    [[], [BARE, {}], one],
    [[], [{}, ...shards()], { ...one, ...CODED }],
    [['too few shards'], shards({}, {}, CORRUPT), CODED],
    [[], shards(CORRUPT), CODED],
  ]);
});

test('the status says how many nodes and disks the worst container survives', () => {
  const toleranceOf = (holders: Scene) => {
    const { fewestReplicas, redundancy } = statusOf(reviewed(holders)[0]);
    const { survives, codedContainers, savedBytes } = redundancy!;
    return [fewestReplicas, survives?.nodes, survives?.disks, codedContainers, savedBytes];
  };
  const coded = { ...CODED, cluster: { policy: 'rs-2-1' } } as const;
  const onDisks = shard(0, { more: [shard(1, { diskId: 'e' }), shard(2, { diskId: 'f' })] });
  assertDecisions(toleranceOf, [
    [
      [3, 2, 2, 0, 0],
      [{}, {}, {}],
    ],
    [
      [1, 0, 0, 0, 0],
      [{}, DEAD, CORRUPT],
    ],
    [[0, undefined, undefined, 0, 0], [DEAD]],
    [[2, 1, 1, 1, 150], shards(), coded],
    [[1, 0, 0, 1, 200], shards(DEAD), coded],
    [[1, 0, 1, 1, -50], [onDisks], { ...CODED, cluster: { policy: 'rs-2-1', replicas: 1 } }],
    [[0, undefined, undefined, 1, 250], shards(DEAD, DEAD), coded],
  ]);
});
