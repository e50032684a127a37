import assert from 'node:assert/strict';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { StoreError } from '../model/errors.js';
import type { Database } from './database.js';
import { simulatedEngine } from './engine/simulated-engine.test-support.js';
import { roleFolder } from './folder.test-support.js';
import { FORMAT, isReadable, markCoded } from './format.js';
import { numberKey } from './keys.js';
import { corruption, isCorrupt, unavailable } from './records.js';
import { storageOf } from './storage.js';
import { table } from './types.js';

const ROWS = table<number>('r');

function put(database: Database, first: number, count: number): void {
  database.write((tx) => {
    for (let key = first; key < first + count; key++) tx.put(ROWS, numberKey(key), key);
  });
}

test('a flush begins a second after the first change, or with 4,096 changes', async (t) => {
  const { runtime, open } = roleFolder(t);
  let flushes = 0;
  const database = await open({ beforeFlush: async () => void flushes++ });
  const after = (ms: number) => runtime.advance(ms).then(() => flushes);
  put(database, 0, 0);
  assert.equal(await after(500), 0);
  put(database, 0, 1);
  assert.deepEqual([await after(999), [...runtime.scheduled][0]?.isBackground], [0, true]);
  put(database, 1, 1);
  assert.equal(await after(1), 1);
  await database.flush();
  // The other timer ages the cache.
  put(database, 0, 4095);
  assert.deepEqual([await after(0), runtime.scheduled.size], [1, 2]);
  put(database, 4095, 1);
  assert.deepEqual([await after(0), runtime.scheduled.size], [2, 1]);
  await database.close();
});

test('repeatable changes wait for a checkpoint, and only others hold up `secure`', async (t) => {
  const { runtime, open } = roleFolder(t);
  let [flushes, checkpointMs] = [0, 60_000 as number | undefined];
  const databaseEngine = { ...simulatedEngine(), checkpointMs: () => checkpointMs };
  const storage = storageOf({ databaseEngine });
  const database = await open({ storage, beforeFlush: async () => void flushes++ });
  const after = (ms: number) => runtime.advance(ms).then(() => flushes);
  const repeatable = () => database.write((tx) => tx.put(ROWS, 'a', 1), { isRepeatable: true });
  repeatable();
  await database.secure();
  assert.deepEqual([await after(59_999), await after(1)], [0, 1]);
  await database.flush();
  // Another change takes the repeatable ones along, whether it comes before or after them.
  repeatable();
  put(database, 0, 1);
  repeatable();
  assert.deepEqual([await after(999), await after(1)], [1, 2]);
  put(database, 0, 1);
  repeatable();
  await database.secure();
  assert.equal(flushes, 3);
  // The metadata is down to one copy.
  repeatable();
  assert.equal(await after(5000), 3);
  checkpointMs = undefined;
  assert.equal(await after(1000), 4);
  await database.close();
});

test("a writer waits only above the engine's limit of pending changes", async (t) => {
  const databaseEngine = { ...simulatedEngine(), maxPendingChanges: 2 };
  const database = await roleFolder(t).open({ storage: storageOf({ databaseEngine }) });
  put(database, 0, 2);
  assert.equal(database.capacity(), undefined);
  put(database, 2, 1);
  assert.notEqual(await database.capacity()?.then(() => 'waited'), undefined);
  assert.equal(database.capacity(), undefined);
});

test('a failed database reports that once, refuses all use, and stores nothing more', async (t) => {
  const { runtime, failures, open } = roleFolder(t);
  const database = await open();
  const refusal = { reason: 'Corrupt', message: /the first cause/ };
  put(database, 0, 1);
  const records = database.records();
  const writing = database.write(async (tx) => tx.put(ROWS, 'late', 1));
  database.condemn('the first cause');
  database.condemn('the second cause');
  await assert.rejects(writing, refusal);
  await assert.rejects(records.next(1), refusal);
  assert.throws(() => database.records(), refusal);
  await assert.rejects(() => database.load(ROWS, 'a'), refusal);
  await assert.rejects(database.flush(), refusal);
  await database.close();
  assert.deepEqual([failures.length, runtime.scheduled.size], [1, 0]);
  assert.equal(await (await open()).load(ROWS, numberKey(0)), undefined);
});

test('a closed database refuses all use, which is no failure', async (t) => {
  const { failures, open } = roleFolder(t);
  const database = await open();
  await database.close();
  await assert.rejects(() => database.load(ROWS, 'a'), { reason: 'Closed' });
  assert.deepEqual(failures, []);
});

test('a database is created in an empty folder, and over a half-made one', async (t) => {
  const { directory, names, open } = roleFolder(t);
  for (const folder of [directory, `${directory}.new`]) {
    mkdirSync(folder);
    if (folder !== directory) writeFileSync(`${folder}/rows-0`, 'half');
    await (await open()).close();
    assert.deepEqual(names(), ['db']);
    rmSync(directory, { recursive: true });
  }
});

test("a transaction's scan has its own changes from the first key up to the end", async (t) => {
  const database = await roleFolder(t).open();
  const rows = await database.write((tx) => {
    for (const key of 'abcd') tx.put(ROWS, key, 1);
    return tx.scan(ROWS, { from: 'b', to: 'd' }).take(9);
  });
  assert.equal(rows.map(([key]) => key).join(''), 'bc');
});

test('only the SCM and the block index are read at the version of erasure coding', async (t) => {
  const reads = (name: string, version: number, wanted = name) =>
    isReadable({ name, version }, { name: wanted, version: 1 });
  assert.deepEqual([reads('om', 1), reads('scm', 2), reads('datanode', 2)], [true, true, true]);
  assert.deepEqual(
    [reads('om', 2), reads('scm', 99), reads('scm', 1, 'om')],
    [false, false, false],
  );
  const database = await roleFolder(t).open();
  database.write((tx) => markCoded(tx, 'scm'));
  assert.deepEqual(database.get(FORMAT, ''), { name: 'scm', version: 2 });
});

test('only the corruption of a database counts as that, and keeps its reason', () => {
  const errors = [corruption('db', 'x'), new StoreError('Corrupt', 'a block'), new Error('EIO')];
  assert.deepEqual(errors.map(isCorrupt), [true, false, false]);
  assert.deepEqual(
    errors.map((error) => isCorrupt(unavailable('db', error))),
    [true, false, false],
  );
});
