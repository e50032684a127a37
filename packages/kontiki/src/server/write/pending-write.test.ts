import assert from 'node:assert/strict';
import { test } from 'node:test';
import { getHeapStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import type { RaftClientReply, RaftClientRequest } from '../../protocol/requests.js';
import type { Transaction } from '../apply/transaction-context.js';
import { PendingWrite, PendingWrites } from './pending-write.js';

/** A waiter on its own stream. */
class Waiter {
  isOver = false;
  readonly heard: string[] = [];

  onReply(): void {
    this.heard.push('reply');
  }

  onFailure(): void {
    this.heard.push('failure');
  }
}

test('retries on ended streams are dropped, and the others get the result', () => {
  const request = {} as RaftClientRequest;
  const first = new Waiter();
  const write = new PendingWrite(request, request, {} as Transaction, first);
  const lasting = new Waiter();
  write.addWaiter(lasting);
  const gone: Waiter[] = [];
  for (let i = 0; i < 1_000; i++) {
    const waiter = new Waiter();
    write.addWaiter(waiter);
    waiter.isOver = true;
    gone.push(waiter);
  }
  const kept = gone.filter(({ heard }) => heard.length === 0);
  assert.ok(kept.length < 10, `${kept.length} are kept`);
  write.reply({} as RaftClientReply);
  assert.deepEqual([first.heard, lasting.heard], [['reply'], ['reply']]);
  assert.ok(gone.every(({ heard }) => heard.length === 1));
});

function writeAt(index: number, stateMachineContext?: unknown): PendingWrite {
  const request = {} as RaftClientRequest;
  const transaction = { stateMachineContext } as Transaction;
  const write = new PendingWrite(request, request, transaction, new Waiter());
  write.term = 1;
  write.index = index;
  return write;
}

test('writes are found by term and index until they are applied, truncated or skipped', () => {
  const pending = new PendingWrites();
  const indicesOf = (writes: readonly PendingWrite[]) => writes.map(({ index }) => index);
  const write = writeAt(4);
  for (const one of [writeAt(1), writeAt(2), write, writeAt(5), writeAt(6)]) pending.add(one);
  pending.remove(writeAt(4));
  assert.equal(pending.get(1, 4), write);
  assert.equal(pending.get(2, 4), undefined);
  pending.remove(write);
  assert.deepEqual(indicesOf(pending.truncate(6)), [6]);
  assert.deepEqual(indicesOf(pending.skip(2)), [1, 2]);
  assert.deepEqual(indicesOf(pending.all()), [5]);
});

test('applied writes are freed by the next young collection, even when their table is old', () => {
  setFlagsFromString('--expose-gc');
  const collect: (options?: { type: 'minor' }) => void = runInNewContext('gc');
  const pending = new PendingWrites();
  collect();
  collect();
  const beforeBytes = getHeapStatistics().used_heap_size;
  let grownBytes = 0;
  // 8 KB a write, 8 MB in all.
  for (let round = 0; round < 32; round++) {
    for (let i = 0; i < 32; i++) pending.add(writeAt(round * 32 + i, new Array(1_000).fill(0.5)));
    for (const write of pending.all()) pending.remove(write);
    collect({ type: 'minor' });
    grownBytes = Math.max(grownBytes, getHeapStatistics().used_heap_size - beforeBytes);
  }
  assert.ok(grownBytes < 2_500_000, `${grownBytes} bytes stay`);
});
