import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { nodeRuntime } from 'kontiki';
import type { Semaphore } from 'kontiki/internal';
import { Limits } from './limits.js';
import { Tally, tallyBytesOf } from './tally.js';

describe('the limits of several gateways', () => {
  it('count together, and get back what a gateway that has died held', () => {
    const memory = new SharedArrayBuffer(tallyBytesOf(2));
    const [one, other] = [0, 1].map((row) => new Tally(memory, row).count('listeners', 3));
    const taken = [one!, other!, other!, one!].map((count) => count.tryAcquire());
    assert.deepEqual([taken, one!.used], [[true, true, true, false], 3]);
    assert.equal(new Tally(memory, 0).count('transfers').used, 0);
    new Tally(memory, 1).clear();
    assert.deepEqual([one!.tryAcquire(), one!.used], [true, 2]);
  });

  it('divide a queue while it is in use', async () => {
    const limits = new Limits(60_000, nodeRuntime().timers);
    const queue = limits.queue('copies', 4);
    const waits = Array.from({ length: 6 }, () => queue.acquire());
    limits.divide(2);
    queue.release();
    queue.release();
    assert.equal(queue.used, 2);
    limits.divide(1);
    await Promise.all(waits);
    assert.equal(queue.used, 4);
  });

  it('let waiters have what the others leave, and always leave each gateway its share', () => {
    const memory = new SharedArrayBuffer(tallyBytesOf(2));
    const limits = [0, 1].map((row) => new Limits(1, nodeRuntime().timers, new Tally(memory, row)));
    const [one, other] = limits.map((own) => own.queue('copies', 8)) as [Semaphore, Semaphore];
    const check = (): number[] => {
      for (const own of limits) own.divide(4);
      return [one.used, other.used];
    };
    for (let round = 0; round < 3; round++) {
      void other.acquire(true);
      assert.deepEqual(check(), [0, 1]);
      for (let n = 0; n < 10; n++) void one.acquire(true);
      assert.equal(one.used, 2);
      assert.deepEqual(check(), [7, 1]);
      for (let n = 0; n < 2; n++) void other.acquire(true);
      assert.deepEqual(check(), [7, 2]);
      // The node is beyond its limit, so nobody gets this permit.
      one.release();
      assert.deepEqual(check(), [6, 2]);
      for (const queue of [one, other]) while (queue.used > 0) queue.release();
    }
  });
});
