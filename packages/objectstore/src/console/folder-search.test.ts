import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ListQuery } from 'kontiki-console';
import { searchFolder } from './folder-search.js';

const OBJECT = { versionId: 'null', isLatest: true, isDeleteMarker: false };

async function search(count: number, query: Partial<ListQuery>) {
  const all = Array.from({ length: count }, (_, n) => {
    const key = `f/Day-${`${n}`.padStart(5, '0')}`;
    return { ...OBJECT, key, size: n % 7, modifiedMs: n };
  });
  const whole = { bucket: 'b', prefix: 'f/', limit: 2, versions: false, ...query };
  const { items, ...rest } = await searchFolder(whole, async (prefix, cursor, limit) => {
    const left = all.filter(({ key }) => key.startsWith(prefix) && key > (cursor ?? ''));
    const folders = cursor === undefined && prefix === 'f/' ? ['f/a/'] : [];
    return {
      folders,
      items: left.slice(0, limit),
      next: (left[limit] && left[limit - 1]?.key) ?? null,
    };
  });
  return { days: items.map(({ modifiedMs }) => modifiedMs), ...rest };
}

test('an order and a search cover the whole folder, page by page', async () => {
  assert.deepEqual(await search(2500, { order: 'newest' }), {
    days: [2499, 2498],
    folders: [],
    next: '2',
  });
  assert.deepEqual(await search(3, { order: 'largest', cursor: '2' }), {
    days: [0],
    folders: ['f/a/'],
    next: null,
  });
  assert.deepEqual((await search(2500, { search: 'Y-0240' })).days, [2400, 2401]);
  assert.deepEqual((await search(3, { search: 'f' })).days, []);
});

test('a larger folder states the limit, and a search still finds how a name begins', async () => {
  const found = await search(12_000, { search: 'Day-1199' });
  assert.deepEqual([found.days, found.limitedTo], [[11_990, 11_991], 10_000]);
  assert.deepEqual((await search(12_000, { search: 'Day-00007' })).days, [7]);
});
