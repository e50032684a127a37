import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createStateMachineEntry } from '../../proto/wire/index.js';
import { ClientId, RaftGroupId } from '../../protocol/ids.js';
import { RaftPeerRole } from '../../protocol/peer.js';
import type { RaftClientRequest } from '../../protocol/requests.js';
import { Transaction } from '../apply/transaction-context.js';
import { PendingWrite, PendingWrites } from './pending-write.js';
import { Transactions } from './transactions.js';

const CLIENT = ClientId.of(new Uint8Array(16).fill(1));

function entryAt(index: number, term = 1) {
  return createStateMachineEntry({
    term,
    index,
    logData: new Uint8Array(1),
    data: new Uint8Array(2),
    type: 0,
    clientId: CLIENT.bytes,
    callId: index,
  });
}

function pendingAt(index: number): PendingWrite {
  const request = {
    clientId: CLIENT,
    groupId: RaftGroupId.parse('transactionsTests'.slice(0, 16)),
    callId: index,
    message: new Uint8Array(1),
  } as RaftClientRequest;
  const transaction = Transaction.ofRequest(RaftPeerRole.LEADER, request);
  const sink = { onReply: () => undefined, onFailure: () => undefined };
  const write = new PendingWrite(request, request, transaction, sink);
  write.term = 1;
  write.index = index;
  return write;
}

test('the context of an entry with data is the same for its data and its apply', () => {
  const transactions = new Transactions(new PendingWrites());
  const made = transactions.forWrite(entryAt(5));
  assert.equal(transactions.forWrite(entryAt(5)), made);
  assert.equal(transactions.forApply(entryAt(5)), made);
  assert.notEqual(transactions.forApply(entryAt(5)), made);
});

test('a context is not handed to an entry of another term at its index (RATIS-2001)', () => {
  const transactions = new Transactions(new PendingWrites());
  const made = transactions.forWrite(entryAt(5, 1));
  assert.notEqual(transactions.forApply(entryAt(5, 2)), made);
});

test('H-26: contexts of entries that a snapshot covers are released, later ones are kept', () => {
  const pending = new PendingWrites();
  const transactions = new Transactions(pending);
  const made = [3, 4, 5].map((index) => transactions.forWrite(entryAt(index)));
  const writes = [6, 7].map(pendingAt);
  for (const write of writes) pending.add(write);
  transactions.skip(4);
  for (const [i, index] of [3, 4, 5].entries()) {
    assert.equal(transactions.forApply(entryAt(index)) === made[i], index > 4, String(index));
  }
  assert.deepEqual(pending.skip(6), writes.slice(0, 1));
  assert.equal(pending.size, 1);
});

test('no context is kept for data reads of entries that were already applied', () => {
  const transactions = new Transactions(new PendingWrites());
  assert.equal(transactions.forRead(entryAt(5)).logEntry?.index, 5);
  assert.equal(transactions.size, 0);
  const made = transactions.forWrite(entryAt(6));
  assert.equal(transactions.forRead(entryAt(6)), made);
});

test('data that a state machine retains does not pin the message that carried it', () => {
  const { stored } = entryAt(5);
  const message = new Uint8Array(100_000);
  message.set(stored, 500);
  const entry = { ...entryAt(5), stored: message.subarray(500, 500 + stored.length) };
  const { logData } = Transaction.ofEntry(RaftPeerRole.FOLLOWER, entry);
  assert.deepEqual(logData, new Uint8Array(1));
  assert.ok(logData.buffer.byteLength < 10_000);
});
