import assert from 'node:assert/strict';
import { test } from 'node:test';
import { lastingBytes, loanOf } from '../common/loans.js';
import { ManualRuntime } from '../common/manual-runtime.test-support.js';
import { isPageAligned } from '../runtime/page-aligned.js';
import { MessagePool } from './message-pool.js';

const MEBIBYTE = 1 << 20;

function makePool(isShared = false) {
  const manual = new ManualRuntime();
  return { manual, pool: new MessagePool(manual.runtime.timers, isShared) };
}

test('a buffer is reused only after its last reference is released', () => {
  const { pool } = makePool();
  const first = pool.lend(1_000_000);
  const loan = loanOf(first?.subarray(10, 20))?.retain();
  loan?.release();
  assert.notEqual(pool.lend(1_000_000)?.buffer, first?.buffer);
  loan?.release();
  const second = pool.lend(1_000_100);
  assert.equal(second?.buffer, first?.buffer);
  assert.equal(second?.length, 1_000_100);
  loan?.retain().release();
  assert.equal(pool.idleBytes, 0, 'an old loan cannot return the buffer again');
});

test('only the buffers of a burst have mappings of their own', () => {
  const pool = MessagePool.forBursts(new ManualRuntime().runtime.timers);
  const isMapped = Array.from({ length: 10 }, () =>
    isPageAligned(pool.lend(MEBIBYTE) as Uint8Array, 0),
  );
  assert.deepEqual(isMapped, [...Array(8).fill(false), true, true]);
});

test('a larger buffer serves if the message fills half of it', () => {
  const { pool } = makePool();
  loanOf(pool.lend(4 * MEBIBYTE))?.release();
  const sizes = [1, 5, 2].map((size) => pool.lend(size * MEBIBYTE)?.buffer.byteLength);
  assert.deepEqual(sizes, [MEBIBYTE, 5 * MEBIBYTE, 4 * MEBIBYTE]);
});

test('only lent bytes are copied to make them last', () => {
  const lent = makePool().pool.lend(100_000);
  const own = new Uint8Array(1);
  assert.notEqual(lastingBytes(lent)?.buffer, lent?.buffer);
  assert.equal(lastingBytes(own), own);
});

test('idle buffers are bounded, and dropped when they stay unused', () => {
  const { pool, manual } = makePool();
  const all = Array.from({ length: 18 }, () => pool.lend(16 * MEBIBYTE));
  for (const bytes of all) loanOf(bytes)?.release();
  assert.equal(pool.idleBytes, 256 * MEBIBYTE);
  manual.turn();
  loanOf(pool.lend(16 * MEBIBYTE))?.release();
  manual.turn();
  assert.equal(pool.idleBytes, 16 * MEBIBYTE);
  manual.turn();
  assert.deepEqual([pool.idleBytes, manual.timers.length], [0, 0]);
});

test('shared memory that does not come back is bounded', () => {
  const { pool } = makePool(true);
  const lent = Array.from({ length: 5 }, () => pool.lend(64 * MEBIBYTE) !== undefined);
  assert.deepEqual(lent, [true, true, true, true, false]);
  pool.writeOff(64 * MEBIBYTE);
  assert.ok(pool.lend(64 * MEBIBYTE)?.buffer instanceof SharedArrayBuffer);
});
