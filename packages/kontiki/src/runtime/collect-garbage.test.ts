import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { eventually } from '../testing/index.js';
import { askForCollection } from './collect-garbage.js';

test('shared memory that was dropped is freed when a collection is asked for', async () => {
  const held = [new SharedArrayBuffer(1_024 * 1_024)];
  let isFreed = false;
  const registry = new FinalizationRegistry(() => (isFreed = true));
  registry.register(held[0] as SharedArrayBuffer, 'the buffer', held);
  await sleep(10);
  held.pop();
  askForCollection();
  // After eight seconds, V8 would collect once by itself.
  await eventually('the end of the buffer', () => isFreed, 5_000);
  registry.unregister(held);
});
