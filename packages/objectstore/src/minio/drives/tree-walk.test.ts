import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { type Listing, PARALLEL_VISITS, walkTree } from './tree-walk.js';

/** Three levels of ten folders each. */
function tree(failing?: string) {
  const counts = { visits: 0, mostVisits: 0, open: 0, mostOpen: 0 };
  async function* list(path: string): Listing<string> {
    counts.mostOpen = Math.max(counts.mostOpen, ++counts.open);
    try {
      for (const digit of path.length < 3 ? '0123456789' : '') {
        yield async () => {
          counts.mostVisits = Math.max(counts.mostVisits, ++counts.visits);
          await setImmediate();
          counts.visits--;
          const item = path + digit;
          if (item === failing) throw new Error('unlistable');
          const visited = { item, children: list(item) };
          return digit === '7' ? async () => visited : visited;
        };
      }
    } finally {
      counts.open--;
    }
  }
  return { counts, walk: walkTree(list('')) };
}

test('a walk visits each folder once, many at a time, with few listings open', async () => {
  const { counts, walk } = tree();
  const items = [];
  for await (const item of walk) items.push(item);
  assert.deepEqual([items.length, new Set(items).size], [1110, 1110]);
  assert.equal(counts.mostVisits, PARALLEL_VISITS);
  assert.ok(counts.mostOpen <= 3 * PARALLEL_VISITS, `${counts.mostOpen}`);
});

test('a walk that fails leaves no visit running and no listing open', async () => {
  const { counts, walk } = tree('123');
  await assert.rejects(async () => {
    for await (const _ of walk);
  }, /unlistable/);
  assert.deepEqual([counts.visits, counts.open], [0, 0]);
});
