import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Row } from './contents.js';
import { memoryCopy, writePoint } from './memory-copy.test-support.js';
import { PointRows } from './point-rows.js';

test('a chain with more changes than a pass keeps gives the last state of each row', async () => {
  const { copy } = memoryCopy();
  const keyOf = (n: number) => `k/${String(n).padStart(6, '0')}`;
  const model = new Map<string, number>();
  const points = [];
  for (const [number, stride] of [5, 2, 3].entries()) {
    const rows: Row[] = [];
    for (let n = 0; n < 160_000; n += stride) {
      const isDeleted = number > 0 && n % 7 === number;
      rows.push(isDeleted ? [keyOf(n)] : [keyOf(n), number]);
      if (isDeleted) model.delete(keyOf(n));
      else model.set(keyOf(n), number);
    }
    points.push(await writePoint(copy, number + 1, rows));
  }
  const rows = await PointRows.open(copy, points);
  const scan = async (prefixes?: string[]) => {
    const found = [];
    for await (const row of rows.scan(prefixes)) found.push(row.join());
    return found.join();
  };
  const all = [...model].map((row) => row.join()).sort();
  assert.ok((await scan()) === all.join());
  assert.equal(
    await scan(['k/15999', 'k/00001']),
    all.filter((one) => /^k.(00001|15999)/.test(one)).join(),
  );
});
