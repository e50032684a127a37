import assert from 'node:assert/strict';
import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import * as fc from 'fast-check';
import { nodeFileSystem } from 'kontiki';
import { encodeRecord } from '../records.js';
import { filesOf, restore, variantsOf } from './files.test-support.js';
import { pagerOf, withSnapshot } from './pages.js';
import type { DatabaseEngine, StoredRow, StoredRows, StoredSnapshot } from './types.js';

export const EVERYTHING = { from: '', end: '\u0100' };

export async function drain(snapshot: StoredSnapshot, range = EVERYTHING, count = 1000) {
  const next = pagerOf(snapshot, range);
  const rows: StoredRow[] = [];
  for (let page = await next(count); page.length > 0; page = await next(count)) {
    assert.ok(page.length <= count);
    rows.push(...page);
  }
  return rows;
}

export const allRows = (rows: StoredRows) => withSnapshot(rows, drain);

export const rowOf = async (rows: StoredRows, key: string) =>
  (await withSnapshot(rows, (snapshot) => snapshot.getMany([key])))[0];

export const sorted = (model: ReadonlyMap<string, string>): StoredRow[] =>
  [...model].sort(([a], [b]) => (a < b ? -1 : 1));

/** A new database in a temporary folder. */
export async function setUp(t: TestContext, engine: DatabaseEngine, fs = nodeFileSystem()) {
  const folder = await mkdtemp(join(tmpdir(), 'kontiki-engine-'));
  const directory = join(folder, 'db');
  await mkdir(directory);
  const opened = [await engine.create(directory, fs)];
  t.after(async () => {
    for (const rows of opened) await rows.close();
    await rm(folder, { recursive: true });
  });
  const open = async (path = directory): Promise<StoredRows> => {
    opened.push(await engine.open(path, fs));
    return opened.at(-1)!;
  };
  return { folder, directory, rows: opened[0]!, open };
}

/** What every engine must do. */
export function testEngine(name: string, engine: DatabaseEngine): void {
  testReads(name, engine);
  testSnapshots(name, engine);
  testCorruption(name, engine);
}

export function testReads(name: string, engine: DatabaseEngine): void {
  test(`${name}: reads and scans agree with a map, also after a restart`, async (t) => {
    const { rows: first, open } = await setUp(t, engine);
    let rows = first;
    const unit = fc.constantFrom('a', 'b', '\0', '\n', '\x80', '\xfe');
    const key = fc.string({ unit, maxLength: 3 }).map((text) => `t/${text}`);
    const record = fc.option(fc.string({ unit: 'grapheme', minLength: 1 }), { nil: undefined });
    const changes = fc.array(fc.tuple(key, record), { minLength: 1 });
    const model = new Map<string, string>();
    let runs = 0;
    const property = fc.property(changes, key, key, key, async (batch, ...keys) => {
      const [from, , end] = keys.sort();
      await rows.write(new Map(batch));
      for (const [key, record] of batch) {
        if (record === undefined) model.delete(key);
        else model.set(key, record);
      }
      if (++runs % 10 === 0) rows = await rows.close().then(() => open());
      for (const key of [...keys, ...new Map(batch).keys()]) {
        assert.equal(await rowOf(rows, key), model.get(key));
      }
      const snapshot = rows.snapshot();
      const expected = sorted(model).filter(([key]) => key >= from && key < end);
      assert.deepEqual(await drain(snapshot, { from, end }, 3), expected);
      await snapshot.close();
    });
    await fc.assert(property, { numRuns: 60 });
    assert.deepEqual(await allRows(rows), sorted(model));
  });

  test(`${name}: a page of large rows has about 1 MiB at most`, async (t) => {
    const { rows } = await setUp(t, engine);
    const record = 'x'.repeat(100_000);
    await rows.write(new Map(Array.from({ length: 30 }, (_, index) => [`t/${index}`, record])));
    const { length } = (await rows.snapshot().scan(EVERYTHING, 1000)).rows;
    assert.ok(length >= 1 && length <= 11, `${length} rows`);
    assert.equal((await allRows(rows)).length, 30);
  });

  test(`${name}: a key of any length is found, also if it is not ASCII`, async (t) => {
    const { rows } = await setUp(t, engine);
    const keys = Array.from({ length: 600 }, (_, n) => `t/${n % 2 ? '' : 'a'}${'\xe9'.repeat(n)}`);
    await rows.write(new Map(keys.map((key) => [key, `${key.length}`])));
    assert.equal(await rowOf(rows, 't/'), undefined);
    for (const key of keys) assert.equal(await rowOf(rows, key), `${key.length}`);
  });

  test(`${name}: a write that has resolved is in the files`, async (t) => {
    const { rows, folder, directory, open } = await setUp(t, engine);
    await rows.write(new Map([['t/a', '1']]));
    restore(join(folder, 'copy'), filesOf(directory));
    assert.deepEqual(await allRows(await open(join(folder, 'copy'))), [['t/a', '1']]);
  });
}

export function testSnapshots(name: string, engine: DatabaseEngine): void {
  test(`${name}: a snapshot keeps its state`, async (t) => {
    const { rows } = await setUp(t, engine);
    await rows.write(new Map(Object.entries({ 't/a': '1', 't/b': '1' })));
    const snapshot = rows.snapshot();
    await rows.write(new Map(Object.entries({ 't/a': '2', 't/b': undefined, 't/c': '2' })));
    const keys = ['t/a', 't/b', 't/c'];
    assert.deepEqual(await snapshot.getMany(keys), ['1', '1', undefined]);
    assert.deepEqual(await rows.snapshot().getMany(keys), ['2', undefined, '2']);
    const found = await drain(snapshot);
    assert.deepEqual(Object.fromEntries(found), { 't/a': '1', 't/b': '1' });
  });

  test(`${name}: a snapshot that is read during a write has nothing of the batch`, async (t) => {
    const { rows } = await setUp(t, engine);
    const batchOf = (record: string) => new Map(['t/a', 't/b', 't/c'].map((key) => [key, record]));
    await rows.write(batchOf('0'));
    for (let round = 1; round <= 20; round++) {
      const snapshot = rows.snapshot();
      let isWritten = false;
      const written = rows.write(batchOf(`${round}`)).finally(() => {
        isWritten = true;
      });
      while (!isWritten) {
        assert.deepEqual(await snapshot.getMany(['t/b']), [`${round - 1}`]);
        assert.deepEqual(await drain(snapshot), [...batchOf(`${round - 1}`)]);
        await new Promise(setImmediate);
      }
      await written;
      assert.deepEqual(await allRows(rows), [...batchOf(`${round}`)]);
    }
  });
}

export const ROUND_KEYS = Array.from({ length: 90 }, (_, index) => `t/photo-${index}`);

/** Three rounds of rows, each of which overwrites and deletes some of those before it. */
export async function writeRounds(first: StoredRows, reopen: () => Promise<StoredRows>) {
  const model = new Map<string, string>();
  let rows = first;
  for (const round of [1, 2, 3]) {
    if (round > 1) rows = await rows.close().then(reopen);
    for (const half of [ROUND_KEYS.slice(0, 45), ROUND_KEYS.slice(45)]) {
      const batch = new Map<string, string | undefined>();
      for (const [index, key] of half.entries()) {
        if (index % round !== 0) continue;
        const record = encodeRecord(key, `${round}`.repeat(60));
        batch.set(key, round > 1 && index % 5 === 0 ? undefined : record);
        if (batch.get(key) === undefined) model.delete(key);
        else model.set(key, record);
      }
      await rows.write(batch);
    }
  }
  return { rows, model };
}

function testCorruption(name: string, engine: DatabaseEngine): void {
  test(`${name}: a corrupt or missing file is refused untouched, or harmless`, async (t) => {
    const { rows: first, directory, open } = await setUp(t, engine);
    const { rows, model } = await writeRounds(first, open);
    await rows.close();
    const good = filesOf(directory);
    const refused = new Set<string>();
    for (const { what, name, files } of variantsOf(good)) {
      restore(directory, files);
      const opened = await engine.open(directory, nodeFileSystem()).catch((error) => {
        assert.equal(error.reason, 'Corrupt', `${what}: ${error.stack}`);
        assert.deepEqual(filesOf(directory), files, what);
        refused.add(name);
      });
      if (opened === undefined) continue;
      try {
        for (const key of ROUND_KEYS) assert.equal(await rowOf(opened, key), model.get(key), what);
        assert.deepEqual(await allRows(opened), sorted(model), what);
      } finally {
        await opened.close();
      }
    }
    const needed = [...good.keys()].filter((path) => !/LOCK$|LOG(\.old)?$/.test(path));
    assert.deepEqual([...refused], needed);
  });
}
