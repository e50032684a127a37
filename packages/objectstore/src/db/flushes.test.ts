/** Each flush by itself. `test/mutants/exceptions.ts` relies on some of these. */
import assert from 'node:assert/strict';
import { mkdir, mkdtemp, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { nodeRuntime } from 'kontiki';
import { installCopy } from 'kontiki/internal';
import { eventually } from 'kontiki/testing';
import { CopySource } from './copy.js';
import { Database } from './database.js';
import { noteLogAwaited } from './lost-log.js';
import { storageOf } from './storage.js';
import { table } from './types.js';

const ROWS = table<number>('r');

async function setUp(t: TestContext) {
  const folder = await mkdtemp(join(tmpdir(), 'kontiki-flushes-'));
  const [directory, storage, runtime] = [join(folder, 'db'), storageOf(), nodeRuntime()];
  const opened: Database[] = [];
  t.after(async () => {
    for (const database of opened) await database.close();
    await rm(folder, { recursive: true });
  });
  const open = async (): Promise<Database> => {
    const format = { name: 'test', version: 1 };
    opened.push(
      await Database.open({ directory, format, storage, runtime, onFailure: assert.fail }),
    );
    return opened.at(-1)!;
  };
  return { folder, directory, storage, runtime, open };
}

function put(database: Database, ...keys: string[]): void {
  database.write((tx) => {
    for (const key of keys) tx.put(ROWS, key, 1);
  });
}

const keysOf = (page: readonly (readonly [string, string])[], prefix = ROWS.prefix): string[] =>
  page.filter(([key]) => key.startsWith(prefix)).map(([key]) => key.slice(prefix.length));

/** The keys of a table that the engine has, and so are durable. */
async function storedKeys(database: Database, prefix?: string): Promise<string[]> {
  const records = database.records();
  return keysOf(await records.next(100).finally(() => records.close()), prefix);
}

test('a writer that is too far ahead waits until its changes are stored', async (t) => {
  const database = await (await setUp(t)).open();
  put(database, ...Array.from({ length: 65_537 }, (_, n) => `${n}`));
  const waiting = database.capacity();
  assert.ok(waiting);
  await waiting;
  assert.equal(database.capacity(), undefined);
});

test('discarded rows are gone from the disk when the call resolves', async (t) => {
  const database = await (await setUp(t)).open();
  put(database, 'a', 'b');
  await database.flush();
  await database.discardBelow(ROWS, 'b');
  assert.deepEqual(await storedKeys(database), ['b']);
});

test('a close stores the last changes', async (t) => {
  const { open } = await setUp(t);
  const database = await open();
  put(database, 'a');
  await database.close();
  assert.deepEqual(await storedKeys(await open()), ['a']);
});

test('a database stores its changes without being asked', async (t) => {
  const database = await (await setUp(t)).open();
  put(database, 'a');
  await eventually('a flush', async () => (await storedKeys(database)).length === 1, 10_000);
});

test('a database without rows has its format stored when it is open', async (t) => {
  const { directory, storage, open } = await setUp(t);
  await mkdir(directory);
  await (await storage.engine.create(directory, storage.fileSystem)).close();
  assert.deepEqual(await storedKeys(await open(), table('_format').prefix), ['']);
});

test('a copy has the changes from before its start', async (t) => {
  const { runtime, open } = await setUp(t);
  const [database, source] = [await open(), new CopySource(runtime)];
  put(database, 'a');
  await source.start('copy', database);
  const page = await source.next('copy').finally(() => source.close());
  assert.deepEqual(keysOf(page), ['a']);
});

test('an installed copy has a durable name, also if the old database is kept', async (t) => {
  const { folder, directory, storage } = await setUp(t);
  const { fileSystem } = storage;
  await Promise.all([mkdir(directory), mkdir(`${directory}.incoming`)]);
  const rename = t.mock.method(fileSystem, 'rename');
  const synced: [string, number][] = [];
  t.mock.method(fileSystem, 'syncDirectory', async (path: string) => {
    synced.push([path, rename.mock.callCount()]);
  });
  await installCopy(fileSystem, directory, `${directory}.kept`);
  assert.deepEqual(synced, [[folder, 2]]);
});

test('the note that a log is awaited is durable before a database is made', async (t) => {
  const { directory, storage } = await setUp(t);
  const { fileSystem } = storage;
  await mkdir(directory);
  const synced: [string, string[]][] = [];
  t.mock.method(fileSystem, 'syncDirectory', async (path: string) => {
    synced.push([path, await readdir(path)]);
  });
  await noteLogAwaited(fileSystem, directory);
  assert.deepEqual(synced, [[directory, ['awaits-log']]]);
});
