import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { markAsUntransferable } from 'node:worker_threads';
import { Loan, loanOf } from '../../common/loans.js';
import { forbidTransfer } from '../../runtime/forbid-transfer.js';
import { SlabPool } from './slab-pool.js';

const PAYLOAD_BYTES = 100_000;

describe('slabs for payloads on their way to threads', () => {
  it('are shared by concurrent readers of the same bytes, and reused after the last', () => {
    const pool = new SlabPool();
    const payload = new Uint8Array(PAYLOAD_BYTES).fill(1);
    const first = pool.lease(payload);
    const second = pool.lease(payload.subarray(0));
    assert.equal(second.id, first.id);
    assert.deepEqual(new Uint8Array(first.memory, 0, PAYLOAD_BYTES), payload);
    pool.release(first.id);
    const other = pool.lease(new Uint8Array(PAYLOAD_BYTES).fill(2));
    assert.notEqual(other.id, first.id, 'the first still has a reader');
    assert.equal(new Uint8Array(first.memory)[0], 1);
    pool.release(first.id);
    const next = pool.lease(new Uint8Array(PAYLOAD_BYTES).fill(3));
    assert.equal(next.memory, first.memory);
    assert.equal(pool.inUse, 2);
  });

  it('are not mistaken for their previous content after reuse', () => {
    const pool = new SlabPool();
    const old = new Uint8Array(PAYLOAD_BYTES).fill(1);
    const first = pool.lease(old);
    pool.release(first.id);
    const second = pool.lease(new Uint8Array(PAYLOAD_BYTES).fill(2));
    assert.equal(second.memory, first.memory);
    assert.equal(new Uint8Array(pool.lease(old).memory)[0], 1);
  });

  it('distinguish different parts of one buffer', () => {
    const pool = new SlabPool();
    const buffer = new Uint8Array(2 * PAYLOAD_BYTES).fill(7, PAYLOAD_BYTES);
    const front = pool.lease(buffer.subarray(0, PAYLOAD_BYTES));
    const back = pool.lease(buffer.subarray(PAYLOAD_BYTES));
    assert.notEqual(front.id, back.id);
    assert.equal(new Uint8Array(front.memory)[0], 0);
    assert.equal(new Uint8Array(back.memory)[0], 7);
  });
});

it('lent shared memory is not copied, and stays lent until its slab is released', () => {
  const memory = new SharedArrayBuffer(PAYLOAD_BYTES);
  let returns = 0;
  Loan.start(memory, () => returns++);
  const bytes = new Uint8Array(memory, 5);
  const pool = new SlabPool();
  const slab = pool.lease(bytes);
  loanOf(bytes)?.release();
  assert.deepEqual([slab.memory === memory, slab.offset, returns], [true, 5, 0]);
  pool.release(slab.id);
  assert.equal(returns, 1);
  assert.notEqual(pool.lease(new Uint8Array(PAYLOAD_BYTES)).memory, memory);
});

it('a buffer that can still be transferred, resized or freed by its owner is copied', () => {
  const ofApplication = new Uint8Array(PAYLOAD_BYTES);
  const ofAddon = new Uint8Array(PAYLOAD_BYTES);
  markAsUntransferable(ofAddon.buffer);
  forbidTransfer(ofAddon);
  const memory = new ArrayBuffer(PAYLOAD_BYTES, { maxByteLength: PAYLOAD_BYTES });
  const resizable = new Uint8Array(memory);
  forbidTransfer(resizable);
  const pool = new SlabPool();
  for (const bytes of [ofApplication, ofAddon, resizable]) {
    assert.ok(pool.lease(bytes).memory instanceof SharedArrayBuffer);
  }
});
