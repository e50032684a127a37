import assert from 'node:assert/strict';
import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { ClassicLevel } from 'classic-level';
import * as fc from 'fast-check';
import { nodeRuntime } from 'kontiki';
import { Database, type DatabaseOptions } from './database.js';
import { filesOf, restore } from './engine/files.test-support.js';
import { numberKey, textKey, textOfKey } from './keys.js';
import { loadMany } from './load-many.js';
import { storageOf } from './storage.js';
import { residentTable, table } from './types.js';

const ROWS = table<unknown>('r');
const OTHER = table<unknown>('s');
const RESIDENT = residentTable<unknown>('c');

async function setUp(t: TestContext) {
  const folder = await mkdtemp(join(tmpdir(), 'kontiki-db-'));
  const opened: Database[] = [];
  const failures: Error[] = [];
  t.after(async () => {
    for (const database of opened) await database.close();
    await rm(folder, { recursive: true });
  });
  const open = async (name = 'db', more: Partial<DatabaseOptions> = {}) => {
    const database = await Database.open({
      directory: join(folder, name),
      format: { name: 'test', version: 1 },
      resident: [RESIDENT],
      storage: storageOf(),
      runtime: nodeRuntime(),
      onFailure: (error) => failures.push(error),
      ...more,
    });
    opened.push(database);
    return database;
  };
  return { folder, open, failures };
}

const all = (database: Database) => database.read((reader) => reader.scan(ROWS).take(10_000));

test('a cached row or miss never hides a later write', async (t) => {
  const database = await (await setUp(t)).open();
  for (const rows of [ROWS, RESIDENT]) {
    assert.equal(await database.load(rows, 'k'), undefined);
    for (const row of [1, 2, undefined, 3]) {
      database.write((tx) => (row === undefined ? tx.delete(rows, 'k') : tx.put(rows, 'k', row)));
      assert.equal(await database.load(rows, 'k'), row);
      await database.flush();
      assert.equal(await database.load(rows, 'k'), row);
    }
  }
});

test('scans and seeks agree with a sorted map, whatever is flushed', async (t) => {
  const database = await (await setUp(t)).open();
  const name = fc.string({ unit: fc.constantFrom('a', 'b', '\0', '～', '😀'), maxLength: 3 });
  const step = fc.tuple(fc.constantFrom('put', 'put', 'put', 'delete', 'flush'), name, fc.nat());
  const model = new Map<string, number>();
  const compare = (a: string, b: string) => Buffer.compare(Buffer.from(a), Buffer.from(b));
  database.write((tx) => tx.put(OTHER, '', 0));
  const property = fc.property(fc.array(step), name, name, async (steps, prefix, to) => {
    for (const [kind, key, value] of steps) {
      if (kind === 'flush') await database.flush();
      else if (kind === 'put') database.write((tx) => tx.put(ROWS, textKey(key), value));
      else database.write((tx) => tx.delete(ROWS, textKey(key)));
      if (kind === 'put') model.set(key, value);
      else if (kind === 'delete') model.delete(key);
    }
    const start = [...prefix].slice(0, 1).join('');
    const sorted = [...model]
      .filter(([key]) => key.startsWith(start))
      .sort(([a], [b]) => compare(a, b));
    const expected = sorted.filter(([key], index) => index < 2 || compare(key, to) >= 0);
    const found = await database.read(async (reader) => {
      const cursor = reader.scan(ROWS, { prefix: textKey(start) });
      const first = await cursor.take(2);
      cursor.seek(textKey(to));
      return [...first, ...(await cursor.take(1000))];
    });
    assert.deepEqual(
      found.map(([key, value]) => [textOfKey(key), value]),
      expected,
    );
  });
  await fc.assert(property, { numRuns: 60 });
});

test('a reader keeps its state while others write and flush', async (t) => {
  const database = await (await setUp(t)).open();
  database.write((tx) => tx.put(ROWS, 'flushed', 1));
  await database.flush();
  database.write((tx) => tx.put(ROWS, 'pending', 1));
  await database.read(async (reader) => {
    const cursor = reader.scan(ROWS);
    database.write((tx) => {
      for (const key of ['flushed', 'pending', 'new']) tx.put(ROWS, key, 2);
    });
    await database.flush();
    assert.deepEqual(await cursor.take(9), [
      ['flushed', 1],
      ['pending', 1],
    ]);
    assert.deepEqual(await loadMany(reader, ROWS, ['flushed', 'pending', 'new']), [
      1,
      1,
      undefined,
    ]);
  });
});

test('a transaction sees its own writes, and leaves nothing if it throws', async (t) => {
  const database = await (await setUp(t)).open();
  const failing = database.write(async (tx) => {
    tx.put(ROWS, 'a', 1);
    assert.deepEqual(await tx.scan(ROWS).next(), ['a', 1]);
    assert.equal(await database.load(ROWS, 'a'), undefined);
    throw new RangeError('refused');
  });
  await assert.rejects(failing, RangeError);
  assert.deepEqual(await all(database), []);
});

test('a write during a flush is kept for the next one, after `beforeFlush` ran', async (t) => {
  const { folder, open } = await setUp(t);
  let during = (): void => undefined;
  const database = await open('db', { beforeFlush: async () => void during() });
  database.write((tx) => tx.put(ROWS, 'a', 1));
  during = () => database.write((tx) => tx.put(ROWS, 'a', 2));
  await database.flush();
  during = () => undefined;
  assert.equal(await database.load(ROWS, 'a'), 2);
  await database.flush();
  restore(join(folder, 'copy'), filesOf(join(folder, 'db')));
  assert.deepEqual(await all(await open('copy')), [['a', 2]]);
});

test('what `beforeFlush` records about a failure is in the same batch', async (t) => {
  const { folder, open } = await setUp(t);
  const writes = ['b', 'c'];
  const beforeFlush = async () => {
    const key = writes.shift();
    if (key !== undefined) database.write((tx) => tx.put(ROWS, key, 2));
    return key === 'b' ? ('again' as const) : undefined;
  };
  const database = await open('db', { beforeFlush });
  database.write((tx) => tx.put(ROWS, 'a', 1));
  await database.flush();
  restore(join(folder, 'copy'), filesOf(join(folder, 'db')));
  assert.deepEqual(await all(await open('copy')), [
    ['a', 1],
    ['b', 2],
  ]);
});

test('another format version is refused by name', async (t) => {
  const { open } = await setUp(t);
  await (await open('db', { format: { name: 'test', version: 2 } })).close();
  await assert.rejects(open(), { reason: 'UnsupportedFormat', message: /version 2.*version 1/ });
});

test('a record with wrong bytes stops the database', async (t) => {
  const { folder, open, failures } = await setUp(t);
  const first = await open();
  first.write((tx) => tx.put(ROWS, 'a', 100));
  await first.close();
  const level = new ClassicLevel(join(folder, 'db'));
  await level.put('r/a', (await level.get('r/a'))!.replace(/100$/, '101'));
  await level.close();
  const database = await open();
  await assert.rejects(() => database.load(ROWS, 'a'), { reason: 'Corrupt' });
  await assert.rejects(() => database.load(ROWS, 'b'), { reason: 'Corrupt' });
  assert.equal(failures.length, 1);
});

test('a batch that LevelDB would drop from the middle of its log is noticed', async (t) => {
  const { folder, open } = await setUp(t);
  const database = await open();
  for (let index = 0; index < 4; index++) {
    database.write((tx) => tx.put(ROWS, numberKey(index), 'x'.repeat(40_000)));
    await database.flush();
  }
  await database.close();
  const log = (await readdir(join(folder, 'db'))).find((name) => name.endsWith('.log'))!;
  const bytes = await readFile(join(folder, 'db', log));
  bytes[60_000]! ^= 1;
  await writeFile(join(folder, 'db', log), bytes);
  await assert.rejects(open(), { reason: 'Corrupt', message: /\.log fails the checksum at byte/ });
});

test('a missing or empty directory is an error where a database must exist', async (t) => {
  const { folder, open } = await setUp(t);
  const expected = { reason: 'Corrupt', message: /is missing, and it was used/ };
  await assert.rejects(open('db', { mustExist: 'it was used' }), expected);
  assert.deepEqual(await readdir(folder), []);
  await mkdir(join(folder, 'db'));
  await assert.rejects(open('db', { mustExist: 'it was used' }), expected);
  await (await open()).close();
  assert.deepEqual(await all(await open('db', { mustExist: 'it was used' })), []);
});

test('`discardBelow` deletes more rows than a batch holds, and no others', async (t) => {
  const database = await (await setUp(t)).open();
  database.write((tx) => {
    for (let index = 0; index < 5002; index++) tx.put(ROWS, numberKey(index), index);
  });
  await database.discardBelow(ROWS, numberKey(5000));
  assert.deepEqual(
    (await all(database)).map(([, row]) => row),
    [5000, 5001],
  );
  await database.discardBelow(ROWS, numberKey(5001));
  assert.deepEqual(
    (await all(database)).map(([, row]) => row),
    [5001],
  );
});

test('a resident row follows its writes, and not those that are refused', async (t) => {
  const database = await (await setUp(t)).open();
  for (const row of [1, 2, undefined, 3]) {
    database.write((tx) =>
      row === undefined ? tx.delete(RESIDENT, '') : tx.put(RESIDENT, '', row),
    );
    await database.flush();
    assert.equal(database.get(RESIDENT, ''), row);
    assert.throws(() =>
      database.write((tx) => {
        tx.put(RESIDENT, '', 9);
        throw new Error('refused');
      }),
    );
    assert.equal(database.get(RESIDENT, ''), row);
  }
});
