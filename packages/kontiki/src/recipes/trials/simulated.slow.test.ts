/** The recipes in simulated groups with fault injection. */

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ElectionTrial } from './election-trial.test-support.js';
import { ItemTrial } from './item-trial.test-support.js';
import { LockTrial } from './lock-trial.test-support.js';
import { QueueTrial } from './queue-trial.test-support.js';
import { type SimulatedStore, withSimulatedStore } from './simulated.test-support.js';
import type { Trial } from './trial.test-support.js';
import { WatchTrial } from './watch-trial.test-support.js';

/** Seeds with many kinds of faults, between which clients still make progress. */
const SEEDS = [7, 15, 19];

/** Each guarantee, and the trial that checks it. */
const TRIALS: readonly (readonly [string, (store: SimulatedStore) => Trial])[] = [
  ['items are linearizable', (store) => new ItemTrial(() => store.nowMs)],
  ['a watch misses nothing, and repeats nothing', (store) => new WatchTrial(store.watcher())],
  ['a lock has one holder at a time, and tokens grow', () => new LockTrial()],
  [
    'an election has one leader at a time, and observers miss none',
    (store) => new ElectionTrial([store.watcher(), store.watcher()]),
  ],
  ['a queue delivers every message, and lets it be done once', () => new QueueTrial()],
];

for (const [promise, start] of TRIALS) {
  test(`${promise}, whatever fails`, async () => {
    let count = 0;
    for (const seed of SEEDS) {
      await withSimulatedStore(seed, {}, async (store) => {
        const trial = start(store);
        await store.run(trial);
        count += trial.count;
      });
    }
    assert.ok(count > SEEDS.length, `it was tried ${count} times only`);
  });
}
