import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PendingLimits } from './pending-limits.js';

const MB = 1024 * 1024;

test('counts whole megabytes as in the worked examples', () => {
  const cases: [number, number, number, number][] = [
    [0, 0, 1, 0],
    [1.5, 0, 2, 1],
    [1, 1, 1, 1],
    [0.2, 0.9, 1, 1],
  ];
  for (const [z, before, needed, kept] of cases) {
    for (const limit of [needed, needed - 1]) {
      const held = occupied(before);
      const tight = new PendingLimits({
        writeElementLimit: 10,
        writeByteLimit: (held + limit) * MB,
      });
      if (before > 0) assert.equal(tight.acquire(before * MB), undefined);
      else if (limit < needed) continue; // alone it is taken nevertheless
      assert.equal(tight.acquire(z * MB), limit === needed ? undefined : 'bytes');
      if (limit === needed) {
        assert.equal(tight.megabytes - held, kept, `z ${z}, t ${before}`);
        tight.release(z * MB);
      }
      assert.equal(tight.megabytes, held);
    }
  }
});

/** The megabytes held for `megabytes` of earlier requests. */
function occupied(megabytes: number): number {
  const limits = new PendingLimits({ writeElementLimit: 10, writeByteLimit: 64 * MB });
  if (megabytes > 0) limits.acquire(megabytes * MB);
  return limits.megabytes;
}

test('refuses by elements, and frees by release', () => {
  const limits = new PendingLimits({ writeElementLimit: 2, writeByteLimit: 64 * MB });
  assert.equal(limits.acquire(10), undefined);
  assert.equal(limits.acquire(10), undefined);
  assert.equal(limits.acquire(10), 'elements');
  limits.release(10);
  assert.equal(limits.acquire(10), undefined);
  assert.equal(limits.elementRefusals, 1);
});

test('refuses by bytes, all or nothing, with the limit rounded down', () => {
  const limits = new PendingLimits({ writeElementLimit: 100, writeByteLimit: 2.9 * MB });
  assert.equal(limits.acquire(1.5 * MB), undefined);
  assert.equal(limits.acquire(1.5 * MB), 'bytes');
  assert.equal(limits.byteRefusals, 1);
  limits.release(1.5 * MB);
  assert.equal(limits.megabytes, 0);
  assert.equal(limits.bytes, 0);
});

test('a request above the limit is admitted when it is alone, and others wait for it', () => {
  const limits = new PendingLimits({ writeElementLimit: 100, writeByteLimit: MB });
  assert.equal(limits.acquire(1), undefined);
  assert.equal(limits.acquire(3 * MB), 'bytes');
  limits.release(1);
  assert.equal(limits.acquire(3 * MB), undefined);
  assert.equal(limits.acquire(1), 'bytes');
  limits.release(3 * MB);
  assert.equal(limits.megabytes, 0);
  assert.equal(limits.acquire(1), undefined);
});

test('a closed limit refuses everything', () => {
  const limits = new PendingLimits({ writeElementLimit: 100, writeByteLimit: 64 * MB });
  limits.close();
  assert.equal(limits.acquire(1), 'closed');
});
