import assert from 'node:assert/strict';
import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { nodeFileSystem } from '../../runtime/index.js';
import { Disk } from '../../testing/faults/index.js';
import { RetryCache } from './retry-cache.js';
import { RetryCacheStore } from './retry-cache-store.js';

const CLIENT = Uint8Array.from({ length: 16 }, (_, i) => i);

async function folderOf(t: TestContext): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), 'kontiki-retries-'));
  t.after(() => rm(folder, { recursive: true }));
  return folder;
}

/** A server's cache and store, over the files in the folder. */
function open(folder: string, fs = nodeFileSystem()) {
  const warnings: string[] = [];
  const cache = new RetryCache<object>(60_000);
  const options = {
    storage: { currentDirectory: folder },
    fs,
    logger: {
      isEnabled: () => true,
      log: (level: string, message: string) => {
        if (level === 'warn') warnings.push(message);
      },
    },
  };
  return { cache, store: new RetryCacheStore(options, cache, () => 0), warnings };
}

function fill(cache: RetryCache<object>, from: number, to: number, size = 1): void {
  for (let i = from; i <= to; i++) {
    const message = new Uint8Array(size).fill(i);
    cache.complete(CLIENT, i, { logIndex: i, message, failure: undefined }, 0);
  }
}

/** The log indices up to `last` whose results are known. */
function known(cache: RetryCache<object>, last: number): number[] {
  const found: number[] = [];
  for (let i = 1; i <= last; i++) if (cache.query(CLIENT, i).kind === 'done') found.push(i);
  return found;
}

test('results of any size are restored up to the snapshot, and no later ones', async (t) => {
  const folder = await folderOf(t);
  const before = open(folder);
  fill(before.cache, 1, 5);
  fill(before.cache, 6, 7, 300_000);
  fill(before.cache, 8, 12, 100_000);
  await before.store.save({ term: 1, index: 12 });
  const after = open(folder);
  assert.equal(await after.store.load(10), true);
  assert.deepEqual(known(after.cache, 12), [1, 2, 3, 4, 5, 6, 7, 8, 9, 10]);
  assert.deepEqual(after.warnings, []);
  const found = after.cache.query(CLIENT, 7);
  const message = found.kind === 'done' ? found.outcome.message : undefined;
  assert.deepEqual(message, new Uint8Array(300_000).fill(7));
});

test('a failed snapshot keeps the file that an older snapshot needs', async (t) => {
  const folder = await folderOf(t);
  const before = open(folder);
  for (let index = 10; index <= 40; index += 10) {
    fill(before.cache, index - 9, index);
    await before.store.save({ term: 1, index });
    await before.store.saved();
  }
  // The state machine could write the first snapshot only.
  const after = open(folder);
  assert.equal(await after.store.load(10), true);
  assert.equal(known(after.cache, 40).length, 10);
});

test('other files substitute for a corrupt one, with a warning if they cover less', async (t) => {
  const folder = await folderOf(t);
  const before = open(folder);
  fill(before.cache, 1, 10);
  await before.store.save({ term: 1, index: 10 });
  fill(before.cache, 11, 20);
  await before.store.save({ term: 1, index: 20 });
  const newest = join(folder, 'retry-cache.1_20');
  const whole = await readFile(newest);
  await writeFile(newest, whole.subarray(0, whole.length - 30));
  const atTen = open(folder);
  assert.equal(await atTen.store.load(10), true);
  const atTwenty = open(folder);
  assert.equal(await atTwenty.store.load(20), false);
  assert.equal(known(atTwenty.cache, 20).length, 10);
  assert.equal(atTwenty.warnings.length, 1);
  assert.match(atTwenty.warnings[0] ?? '', /up to the snapshot at 20 .*retry-cache\.1_20/);
});

test('a snapshot sender waits for a retry cache file that is still being written', async (t) => {
  const { cache, store } = open(await folderOf(t));
  fill(cache, 1, 20);
  await store.save({ term: 1, index: 10 });
  // An older snapshot needs only the first file written.
  assert.match((await store.fileFor(7)) ?? '', /retry-cache\.1_10$/);
  const asked = store.fileFor(20);
  await store.save({ term: 1, index: 20 });
  await store.saved();
  assert.match((await asked) ?? '', /retry-cache\.1_20$/);
  assert.equal(await store.fileFor(21), undefined);
});

test('an install without a retry cache file persists the known results', async (t) => {
  const folder = await folderOf(t);
  const before = open(folder);
  fill(before.cache, 1, 10);
  await before.store.installed({ term: 3, index: 50 });
  assert.match(before.warnings.join(), /there is no file of them/);
  assert.deepEqual(await readdir(folder), ['retry-cache.3_50']);
  const after = open(folder);
  assert.equal(await after.store.load(50), true);
  assert.equal(known(after.cache, 50).length, 10);
});

test('a disk error while loading is not treated as missing results', async (t) => {
  const folder = await folderOf(t);
  const before = open(folder);
  fill(before.cache, 1, 10);
  await before.store.save({ term: 1, index: 10 });
  for (const operation of ['list', 'open', 'read'] as const) {
    const disk = new Disk();
    const outage = disk.fail({ operation });
    const { store, cache } = open(folder, disk.mount());
    await assert.rejects(store.load(10), { code: 'EIO' });
    await assert.rejects(store.installed({ term: 1, index: 10 }), { code: 'EIO' });
    outage.end();
    assert.equal(await store.load(10), true, 'what came with a snapshot is still there');
    assert.equal(known(cache, 10).length, 10);
  }
});

test('a failure to delete old files is logged and is not fatal', async (t) => {
  const folder = await folderOf(t);
  const { store, warnings } = open(join(folder, 'gone'));
  await store.saved();
  assert.equal(warnings.length, 1);
  await assert.rejects(store.save({ term: 1, index: 5 }), { code: 'ENOENT' });
});

/** The results known after a start from the snapshot at `index`, which must log no warning. */
async function knownAfterStart(folder: string, index: number): Promise<number> {
  const { store, cache, warnings } = open(folder);
  assert.equal(await store.load(index), true);
  assert.deepEqual(warnings, []);
  return known(cache, index).length;
}

test('after a prewrite only later results are written, and all are restored', async (t) => {
  const folder = await folderOf(t);
  const disk = new Disk();
  const { store, cache } = open(folder, disk.mount());
  fill(cache, 1, 70_000);
  await store.prewrite(69_990);
  fill(cache, 70_001, 70_010);
  let writtenBytes = 0;
  disk.intercept({ operation: 'write' }, ({ sizeBytes }) => {
    writtenBytes += sizeBytes;
  });
  await store.save({ term: 1, index: 70_005 });
  assert.ok(writtenBytes < 1_000, `${writtenBytes} bytes`);
  assert.deepEqual(await readdir(folder), ['retry-cache.1_70005']);
  assert.equal(await knownAfterStart(folder, 70_005), 70_005);
});

test('a failed prewrite is logged, and the file still has all results', async (t) => {
  const folder = await folderOf(t);
  const disk = new Disk();
  const { store, cache, warnings } = open(folder, disk.mount());
  fill(cache, 1, 10);
  disk.fail({ operation: 'sync', path: 'draft' });
  await store.prewrite(8);
  assert.equal(warnings.length, 1);
  await store.save({ term: 1, index: 10 });
  assert.deepEqual(await readdir(folder), ['retry-cache.1_10']);
  assert.equal(await knownAfterStart(folder, 10), 10);
});

test('a file prewritten before an install is not used: it lacks those results', async (t) => {
  const folder = await folderOf(t);
  const leader = open(folder);
  fill(leader.cache, 1, 20);
  await leader.store.save({ term: 1, index: 20 });
  const { store, cache } = open(folder);
  fill(cache, 5, 10);
  await store.prewrite(10);
  await store.installed({ term: 1, index: 20 });
  assert.deepEqual(await readdir(folder), ['retry-cache.1_20']);
  fill(cache, 21, 22);
  await store.save({ term: 1, index: 22 });
  assert.equal(await knownAfterStart(folder, 22), 22);
});

test('a file of an unknown version is refused by name and left untouched', async (t) => {
  const folder = await folderOf(t);
  const before = open(folder);
  fill(before.cache, 1, 5);
  await before.store.save({ term: 1, index: 5 });
  const path = join(folder, 'retry-cache.1_5');
  const newer = (await readFile(path)).with('kontiki retries'.length, 2);
  await writeFile(path, newer);
  const { store, warnings } = open(folder);
  await assert.rejects(store.load(5), {
    code: 'KONTIKI_UNSUPPORTED_FORMAT',
    message: /retry-cache\.1_5 has format version 2, .* reads version 1/,
  });
  assert.deepEqual(warnings, []);
  assert.deepEqual(new Uint8Array(await readFile(path)), new Uint8Array(newer));
});
