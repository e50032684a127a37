import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as settled } from 'node:timers/promises';
import { HashQueue } from './hash-queue.js';

/**
 * The names of the bodies that take a step in each tick. A body is its name, once for each step.
 */
async function ticksOf(bodies: readonly string[], tickMs: number): Promise<string[]> {
  const deferred: (() => void)[] = [];
  let nowMs = 0;
  const queue = new HashQueue({
    timers: { defer: (tick) => void deferred.push(tick) },
    clock: { nowMs: () => nowMs },
  });
  const taken: string[] = [];
  const ended = bodies.map(async (body) => {
    const permit = queue.join();
    for (const name of body) {
      await permit();
      taken.push(name);
    }
  });
  const ticks: string[] = [];
  for (let tick = deferred.shift(); tick !== undefined; tick = deferred.shift()) {
    await settled();
    ticks.push(taken.splice(0).join(''));
    nowMs += tickMs;
    tick();
  }
  await Promise.all(ended);
  assert.equal(queue.join()(), undefined, 'an idle queue lets a body pass at once');
  return ticks;
}

test('a short tick has one step, and a body ends before the next begins', async () => {
  assert.deepEqual(await ticksOf(['aaa', 'bb', 'c'], 7), [...'aaabbc']);
});

test('a long body lets all others pass after eight steps', async () => {
  const ticks = await ticksOf(['a'.repeat(18), 'b'.repeat(9), 'c'], 0);
  assert.equal(ticks.join(''), 'aaaaaaaabbbbbbbbcaaaaaaaabaa');
});

test('long ticks have more steps, and at most eight', async () => {
  const bodies = [...'abcdefghijk'];
  assert.deepEqual(await ticksOf(bodies, 25), ['a', 'bcde', 'fghi', 'jk']);
  assert.deepEqual(await ticksOf(bodies, 5000), ['a', 'bcdefghi', 'jk']);
});
