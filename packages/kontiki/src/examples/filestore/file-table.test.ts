import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FileTable } from './file-table.js';
import type { FileVersion } from './file-version.js';

/** A version as found at start-up, which reports each read of its id. */
function found(path: string, id: number, onRead = () => {}): FileVersion {
  return {
    path,
    isCertain: false,
    isApplied: false,
    get id() {
      onRead();
      return id;
    },
  } as FileVersion;
}

test('versions that the log did not confirm are stale once it has passed them', () => {
  const table = new FileTable();
  const versions = [found('a', 7), found('b', 3), found('a', 2), found('c', 3), found('a', 5)];
  for (const version of versions) table.add(version);
  const names = (some: readonly FileVersion[]) => some.map(({ path, id }) => `${path}${id}`);
  assert.deepEqual(names(table.versionsOf('a')), ['a2', 'a5', 'a7']);
  assert.equal(table.find('a', 4), undefined);
  table.confirm(table.find('b', 3) ?? assert.fail());
  table.remove(table.find('a', 5) ?? assert.fail());
  assert.deepEqual(names(table.takeStale(7)), ['a2', 'c3']);
  assert.deepEqual(names([...table.all()]), ['a7', 'b3']);
  assert.deepEqual(names(table.takeStale(8)), ['a7']);
});

for (const [what, pathOf] of [
  ['many files', (id: number) => `f${id}`],
  ['many versions of one file', () => 'f'],
] as const) {
  test(`the work of replaying ${what} is not quadratic`, () => {
    const readsFor = (count: number): number => {
      const table = new FileTable();
      let reads = 0;
      for (let i = 0; i < count; i++) {
        const id = (i * 7919) % count;
        table.add(found(pathOf(id), id, () => reads++));
      }
      for (let id = 0; id < count; id++) {
        table.confirm(table.find(pathOf(id), id) ?? assert.fail());
        assert.deepEqual(table.takeStale(id), []);
      }
      return reads;
    };
    assert.ok(readsFor(2_000) < 20 * readsFor(200));
  });
}
