import { test } from 'node:test';
import { review } from './container-review.js';
import {
  assertDecisions,
  CODED,
  DEAD,
  type Scene,
  SET,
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
