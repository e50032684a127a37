import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ContainerTable, newContainer } from './container-table.js';
import type { ContainerRow } from './rows.js';

const rowOf = (id: number, more: Partial<ContainerRow> = {}): ContainerRow => ({
  ...{ id, state: 'closed', pipelineId: `pipeline ${id % 3}`, memberCount: 3 },
  ...{ droppedDeletion: id % 7, lastDeletion: id % 7, pendingBlocks: 0, ...more },
});

function offered(rows: readonly ContainerRow[], sinceMs = 0) {
  const table = new ContainerTable();
  const containers = rows.map((row) => newContainer(row, sinceMs, 1));
  for (const container of containers) {
    table.add(container);
    table.offer(container);
  }
  const isPacked = () => containers.map((one) => table.get(one.row.id) !== one);
  return { table, containers, isPacked };
}

test('a packed container comes back with its row and its zone', () => {
  const rows = [rowOf(255, { keptAfter: 0 }), rowOf(256, { memberCount: 1 }), rowOf(2 ** 40 + 5)];
  const { table, containers, isPacked } = offered(rows);
  containers[1]!.soleZone = 'north';
  table.pack(0, () => false);
  assert.deepEqual([table.originOf(256), table.isClosed(256), table.size], ['pipeline 1', true, 3]);
  assert.deepEqual(isPacked(), [true, true, true]);
  assert.equal(table.get(255), table.get(255));
  table.pack(0, () => false);
  assert.deepEqual(
    [...table.values()].map(({ row, soleZone }) => [row, soleZone]),
    rows.map((row, n) => [row, n === 1 ? 'north' : undefined]),
  );
});

test('a container with more to remember stays an object', () => {
  const { table, containers, isPacked } = offered([
    rowOf(1, { state: 'closing' }),
    rowOf(2, { lastDeletion: 9, pendingBlocks: 1 }),
    rowOf(3, { needsAudit: true }),
    rowOf(4, { forced: { commitSequenceIds: [1] } }),
    rowOf(5, { lastDeletion: 2 ** 32, droppedDeletion: 2 ** 32 }),
    ...[6, 7, 8].map((id) => rowOf(id)),
  ]);
  containers[5]!.health = 'underReplicated';
  containers[6]!.survivors = { holders: [], sinceMs: 0 };
  table.pack(0, (id) => id === 8);
  assert.ok(!isPacked().includes(true));
});

test('one that was closed lately is packed later, and a deleted one never', () => {
  const { table, containers, isPacked } = offered([rowOf(1), rowOf(2)], 500);
  table.pack(499, () => false);
  assert.deepEqual(isPacked(), [false, false]);
  table.delete(containers[1]!);
  table.pack(500, () => false);
  assert.deepEqual([isPacked()[0], [...table.ids()]], [true, [1]]);
});
