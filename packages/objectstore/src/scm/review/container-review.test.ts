import assert from 'node:assert/strict';
import { test } from 'node:test';
import { review } from './container-review.js';
import {
  assertDecisions,
  CODED,
  DEAD,
  type Scene,
  SET,
  scene,
  shard,
  shards,
  WRITING,
} from './scene.test-support.js';

/** Whether the container is looked at again: by time, when a node changes, or not at all. */
function nextReviewOf({ view }: Scene): string {
  review(view, 1);
  if (view.reviews.waiting.has(1)) return 'by time';
  return view.reviews.unsettled.has(1) ? 'unsettled' : 'at rest';
}

test('a container rests only when nothing is due, and waits if time may change that', () => {
  const coded = { ...CODED, cluster: { policy: 'rs-2-1' } } as const;
  const open = { state: 'open' } as const;
  assertDecisions(nextReviewOf, [
    ['at rest', [{}, {}, {}]],
    ['at rest', shards(), coded],
    ['unsettled', [{}, {}, DEAD]],
    ['unsettled', shards(DEAD), coded],
    ['unsettled', shards(), { ...coded, lastDeletion: 1 }],
    ['unsettled', [WRITING], { ...open, members: 1 }],
    ['by time', [WRITING], { state: 'closing', members: 1 }],
    ['by time', [{}, {}, WRITING], { members: 3 }],
    ['by time', [{}, {}, {}, {}]],
    ['by time', [{}, {}, {}], { cluster: coded.cluster, plan: SET }],
    ['by time', shards(open, open, open), { ...coded, ...open }],
  ]);
});

test('a shard that was reported is never opened again', () => {
  const { view, all } = scene([shard(0, { state: 'open' })], { ...CODED, state: 'open' });
  const container = view.containers.get(1)!;
  container.sinceMs = view.nowMs;
  container.coding = { unopened: new Map([10, 11, 12].map((id) => [id, all[0]!.node])) };
  const opened = review(view, 1).orders.map(
    ({ command }) => command.kind === 'openShard' && command.containerId,
  );
  assert.deepEqual(opened, [11, 12]);
});

test('a sealed replica is finalized before anything is copied', () => {
  const sealed = { state: 'sealed', logEnd: { term: 1, index: 20 } } as const;
  const { orders, copies } = review(scene([sealed, sealed], { state: 'closing' }).view, 1);
  assert.deepEqual(
    [orders.map(({ command }) => command.kind), copies],
    [['finalizeContainer'], []],
  );
});
