import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { Shards } from './shards.js';

test('the shards of a set get different drives, however much space one has', (t) => {
  const disks = [1e12, 1e9, 1e6].map((freeBytes, n) => {
    const [id, drive] = [`${n}`, `sd${n}`];
    return { id, freeBytes, isPrompt: true, device: { drive } };
  });
  const [shards, placed] = [new Shards(), []];
  t.mock.method(shards, 'allOf', () => placed);
  const shard = { ownerId: 1, firstId: 2, k: 2, m: 1 };
  for (const _ of disks) placed.push({ row: { shard }, disk: shards.chooseDisk(shard, disks) });
  deepEqual(
    placed.map(({ disk }) => disk),
    disks,
  );
});
