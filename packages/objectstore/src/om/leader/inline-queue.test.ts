import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NULL_LOGGER } from 'kontiki';
import { ManualRuntime } from '../../db/manual-runtime.test-support.js';
import { DEFAULT_OM_SETTINGS } from '../settings.js';
import { InlineQueue } from './inline-queue.js';

/** Admits an object before each pause, and returns how many moves have begun. */
async function movesWith(pausesMs) {
  const runtime = new ManualRuntime();
  let reads = 0;
  const work = {
    settings: DEFAULT_OM_SETTINGS,
    signal: new AbortController().signal,
    scm: { call: async () => ({ containers: [{ pipeline: { members: ['a'] } }] }) },
    read() {
      reads++;
      return 0;
    },
  };
  const queue = new InlineQueue(work, { runtime, logger: NULL_LOGGER, voters: () => 1 });
  await queue.watchPipelines();
  for (const pauseMs of pausesMs) {
    assert.equal(queue.admit(), 'accepted');
    await runtime.advance(pauseMs);
  }
  return reads - pausesMs.length;
}

test('tiny objects that come slowly share a move', async () => {
  assert.equal(await movesWith(Array(18).fill(2000)), 3);
});

test('no tiny object waits for more than a minute, and a burst ends the wait', async () => {
  assert.equal(await movesWith([3_600_000, 61_000]), 2);
  assert.equal(await movesWith([3_600_000, 1, 250]), 2);
});
