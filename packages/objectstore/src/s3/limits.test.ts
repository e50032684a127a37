import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { nodeRuntime } from 'kontiki';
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
    const queue = limits.queue(4);
    const waits = Array.from({ length: 6 }, () => queue.acquire());
    limits.divide(2);
    queue.release();
    queue.release();
    assert.equal(queue.used, 2);
    limits.divide(1);
    await Promise.all(waits);
    assert.equal(queue.used, 4);
  });
});
