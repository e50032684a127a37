import assert from 'node:assert/strict';
import { test } from 'node:test';
import { numberKey } from '../../db/keys.js';
import {
  claimBlocks,
  closeOpenKey,
  commitData,
  createLease,
  createOpenKey,
  discardData,
  expireOverdue,
  extendOpenKey,
  RECEIPT_MS,
  requireOpenKey,
  useLeased,
} from './allocations.js';
import { addCount, countersOf } from './counters.js';
import { MAX_BLOCKS_PER_OPEN_KEY, MAX_COUNTS } from './limits.js';
import { MemoryRows, numbers } from './memory-rows.test-support.js';
import { DEADLINES, OPEN_KEYS } from './tables.js';

const blockOf = (localId: number, length = 10) => ({
  containerId: 1,
  localId,
  length,
  commitSequenceId: 7,
});

/** An open key with these blocks, which expires at the time 100. */
function opened(rows: MemoryRows, ...localIds: number[]) {
  const openId = createOpenKey(rows, 100, 0, {});
  const blocks = localIds.map((localId) => blockOf(localId));
  extendOpenKey(rows, openId, blocks, 0);
  return { openId, size: 10 * blocks.length, blocks };
}

/** A lease of the local ids from 10 on, which expires at the time 100. */
const leased = (rows: MemoryRows, count: number): number =>
  createLease(rows, { containerId: 1, firstLocalId: 10, count }, 100);

test('a renewal moves the one deadline of an open key, and never to an earlier time', async () => {
  const rows = new MemoryRows();
  const { openId } = opened(rows);
  extendOpenKey(rows, openId, [], 50);
  extendOpenKey(rows, openId, [], 20);
  assert.deepEqual([rows.tables(), countersOf(rows).deadlines], [['due', 'open'], 1]);
  assert.equal(await expireOverdue(rows, 150, 10), 0);
  assert.equal(await expireOverdue(rows, 151, 10), 1);
  assert.deepEqual([rows.tables(), countersOf(rows).deadlines], [[], 0]);
  assert.throws(() => requireOpenKey(rows, openId), { reason: 'UploadExpired' });
});

test('an open key takes blocks up to its limit, and none that has a holder (O-15)', () => {
  const rows = new MemoryRows();
  const { openId } = opened(rows, 1);
  assert.throws(() => extendOpenKey(rows, openId, [blockOf(1)], 0), /a second holder/);
  const blocks = MAX_BLOCKS_PER_OPEN_KEY - 1;
  rows.put(OPEN_KEYS, numberKey(openId), { ...requireOpenKey(rows, openId), blocks });
  extendOpenKey(rows, openId, [blockOf(2)], 0);
  assert.throws(() => extendOpenKey(rows, openId, [blockOf(3)], 0), { reason: 'LimitExceeded' });
});

test('open keys and leases count towards their limits until they end', async () => {
  for (const [name, create] of [
    ['openKeys', opened],
    ['leases', (rows: MemoryRows) => leased(rows, 1)],
  ] as const) {
    const rows = new MemoryRows();
    addCount(rows, name, MAX_COUNTS[name] - 1);
    create(rows);
    await expireOverdue(rows, 101, 10);
    create(rows);
    assert.throws(() => create(rows), /its limit of 100000 (open keys|leases)/);
  }
});

test('a commit claims only the blocks of its own open key, once, and frees the others', () => {
  const rows = new MemoryRows();
  const data = opened(rows, 1, 2, 3);
  opened(rows, 4);
  const claim = (localId: number, length = 10, level = 2) =>
    claimBlocks(rows, { ...data, blocks: [{ ...blockOf(localId, length), digest: 5 }] }, level);
  assert.deepEqual(claim(1), [[1, 1, 10, 7, 5]]);
  assert.deepEqual(claim(2, 10, 1), [[1, 2, 10, 7]]);
  assert.deepEqual(claim(3, 0), []);
  for (const localId of [1, 4, 5]) {
    assert.throws(() => claim(localId), { reason: 'InvalidArgument' });
  }
  assert.deepEqual([closeOpenKey(rows, data.openId), rows.freed()], [1, [3]]);
  assert.throws(() => claim(3), { reason: 'UploadExpired' });
});

test('a repeated commit to the same target gets its first result for an hour', async () => {
  const rows = new MemoryRows();
  const data = opened(rows, 1);
  const commit = (key: string) =>
    commitData(rows, { data, target: [key], timeMs: 5, level: 2 }, (claim) => claim());
  assert.deepEqual(commit('a'), [1, 1, 10, 7]);
  await expireOverdue(rows, 5 + RECEIPT_MS, 10);
  assert.deepEqual(commit('a'), [1, 1, 10, 7]);
  assert.throws(() => commit('b'), { reason: 'UploadExpired' });
  await expireOverdue(rows, 6 + RECEIPT_MS, 10);
  assert.deepEqual(rows.tables(), ['b']);
});

test('a lease gives only its own ids, each once, and frees the rest at its end', async () => {
  const rows = new MemoryRows();
  const leaseId = leased(rows, 34);
  const use = (localId: number) => useLeased(rows, leaseId, blockOf(localId));
  assert.equal(useLeased(rows, leaseId, { containerId: 2, localId: 10 }), false);
  assert.deepEqual([9, 10, 10, 41, 43, 43, 44].filter(use), [10, 41, 43]);
  const claim = () => claimBlocks(rows, { leaseId, size: 10, blocks: [blockOf(10)] }, 2);
  assert.throws(claim, { reason: 'InvalidArgument' });
  await expireOverdue(rows, 101, 10);
  assert.deepEqual(rows.freed(), [...numbers(30, 11), 42]);
  assert.throws(claim, { reason: 'UploadExpired' });
});

test('a refused commit frees what its open key or its lease holds, and nothing else', () => {
  const rows = new MemoryRows();
  discardData(rows, opened(rows, 1));
  discardData(rows, { leaseId: leased(rows, 2), size: 20, blocks: [blockOf(11), blockOf(12)] });
  assert.deepEqual(rows.freed(), [1, 11]);
});

test('an expiry stops at its budget, in which deadlines and freed blocks count', async () => {
  const leftAfter = async (budget: number) => {
    const rows = new MemoryRows();
    opened(rows, 1, 2);
    leased(rows, 3);
    opened(rows, 3);
    await expireOverdue(rows, 101, budget);
    return rows.all(DEADLINES).length;
  };
  assert.deepEqual(await Promise.all([3, 4, 7, 8].map(leftAfter)), [2, 1, 1, 0]);
});

test('a deadline far ahead ends only an open key that was renewed at a future time', async () => {
  const rows = new MemoryRows();
  const [present] = [50, 51].map((timeMs) => createOpenKey(rows, 1000, timeMs, {}));
  leased(rows, 1);
  assert.equal(await expireOverdue(rows, 50, 10, 500), 1);
  assert.deepEqual(rows.all(DEADLINES), ['lease', 'openKey']);
  assert.equal(requireOpenKey(rows, present!).expiresMs, 1050);
});
