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
async function opened(rows: MemoryRows, ...localIds: number[]) {
  const openId = createOpenKey(rows, 100, 0, {});
  const blocks = localIds.map((localId) => blockOf(localId));
  await extendOpenKey(rows, openId, blocks, 0);
  return { openId, size: 10 * blocks.length, blocks };
}

/** A lease of the local ids from 10 on, which expires at the time 100. */
const leased = (rows: MemoryRows, count: number): number =>
  createLease(rows, { containerId: 1, firstLocalId: 10, count }, 100);

test('a renewal moves the one deadline of an open key, and never to an earlier time', async () => {
  const rows = new MemoryRows();
  const { openId } = await opened(rows);
  await extendOpenKey(rows, openId, [], 50);
  await extendOpenKey(rows, openId, [], 20);
  assert.deepEqual([rows.tables(), countersOf(rows).deadlines], [['due', 'open'], 1]);
  assert.equal(await expireOverdue(rows, 150, 10), 0);
  assert.equal(await expireOverdue(rows, 151, 10), 1);
  assert.deepEqual([rows.tables(), countersOf(rows).deadlines], [[], 0]);
  await assert.rejects(() => requireOpenKey(rows, openId), { reason: 'UploadExpired' });
});

test('an open key takes blocks up to its limit, and none that has a holder (O-15)', async () => {
  const rows = new MemoryRows();
  const { openId } = await opened(rows, 1);
  await assert.rejects(() => extendOpenKey(rows, openId, [blockOf(1)], 0), /a second holder/);
  const blocks = MAX_BLOCKS_PER_OPEN_KEY - 1;
  rows.put(OPEN_KEYS, numberKey(openId), { ...(await requireOpenKey(rows, openId)), blocks });
  await extendOpenKey(rows, openId, [blockOf(2)], 0);
  await assert.rejects(() => extendOpenKey(rows, openId, [blockOf(3)], 0), {
    reason: 'LimitExceeded',
  });
});

test('open keys and leases count towards their limits until they end', async () => {
  for (const [name, create] of [
    ['openKeys', opened],
    ['leases', (rows: MemoryRows) => leased(rows, 1)],
  ] as const) {
    const rows = new MemoryRows();
    addCount(rows, name, MAX_COUNTS[name] - 1);
    await create(rows);
    await expireOverdue(rows, 101, 10);
    await create(rows);
    await assert.rejects(async () => create(rows), /its limit of 100000 (open keys|leases)/);
  }
});

test('a commit claims only the blocks of its own open key, once, and frees the rest', async () => {
  const rows = new MemoryRows();
  const data = await opened(rows, 1, 2, 3);
  await opened(rows, 4);
  const claim = (localId: number, length = 10, level = 2) =>
    claimBlocks(rows, { ...data, blocks: [{ ...blockOf(localId, length), digest: 5 }] }, level);
  assert.deepEqual(await claim(1), [[1, 1, 10, 7, 5]]);
  assert.deepEqual(await claim(2, 10, 1), [[1, 2, 10, 7]]);
  assert.deepEqual(await claim(3, 0), []);
  for (const localId of [1, 4, 5]) {
    await assert.rejects(() => claim(localId), { reason: 'InvalidArgument' });
  }
  assert.deepEqual([await closeOpenKey(rows, data.openId), rows.freed()], [1, [3]]);
  await assert.rejects(() => claim(3), { reason: 'UploadExpired' });
});

test('a repeated commit to the same target gets its first result for an hour', async () => {
  const rows = new MemoryRows();
  const data = await opened(rows, 1);
  const commit = (key: string) =>
    commitData(rows, { data, target: [key], timeMs: 5, level: 2 }, (claim) => claim());
  assert.deepEqual(await commit('a'), [1, 1, 10, 7]);
  await expireOverdue(rows, 5 + RECEIPT_MS, 10);
  assert.deepEqual(await commit('a'), [1, 1, 10, 7]);
  await assert.rejects(() => commit('b'), { reason: 'UploadExpired' });
  await expireOverdue(rows, 6 + RECEIPT_MS, 10);
  assert.deepEqual(rows.tables(), ['b']);
});

test('a lease gives only its own ids, each once, and frees the rest at its end', async () => {
  const rows = new MemoryRows();
  const leaseId = leased(rows, 34);
  const use = (localId: number) => useLeased(rows, leaseId, blockOf(localId));
  assert.equal(await useLeased(rows, leaseId, { containerId: 2, localId: 10 }), false);
  const used: number[] = [];
  for (const id of [9, 10, 10, 41, 43, 43, 44]) if (await use(id)) used.push(id);
  assert.deepEqual(used, [10, 41, 43]);
  const claim = () => claimBlocks(rows, { leaseId, size: 10, blocks: [blockOf(10)] }, 2);
  await assert.rejects(claim, { reason: 'InvalidArgument' });
  await expireOverdue(rows, 101, 10);
  assert.deepEqual(rows.freed(), [...numbers(30, 11), 42]);
  await assert.rejects(claim, { reason: 'UploadExpired' });
});

test('a refused commit frees what its open key or its lease holds, and nothing else', async () => {
  const rows = new MemoryRows();
  await discardData(rows, await opened(rows, 1));
  await discardData(rows, {
    leaseId: leased(rows, 2),
    size: 20,
    blocks: [blockOf(11), blockOf(12)],
  });
  assert.deepEqual(rows.freed(), [1, 11]);
});

test('an expiry stops at its budget, in which deadlines and freed blocks count', async () => {
  const leftAfter = async (budget: number) => {
    const rows = new MemoryRows();
    await opened(rows, 1, 2);
    leased(rows, 3);
    await opened(rows, 3);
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
  assert.equal((await requireOpenKey(rows, present!)).expiresMs, 1050);
});
