import assert from 'node:assert/strict';
import { test } from 'node:test';
import { InvalidArgumentError } from '../../common/errors.js';
import type { LogEntry } from '../../proto/wire/types.js';
import { RaftLogIOException } from '../errors.js';
import { entryOf, TestLog, type TestLogOptions } from '../log.test-support.js';
import { MemoryFileSystem } from '../memory-file-system.test-support.js';
import { HEADER_BYTES, recordSize } from './segment-format.js';

/** A new segment begins with each term: four closed ones and an open one. */
const PER_TERM = 200;
const TOTAL = 5 * PER_TERM;

function termOf(index: number): number {
  return 1 + Math.floor(index / PER_TERM);
}

function entries(from: number, to: number): LogEntry[] {
  return Array.from({ length: to - from }, (_, i) => entryOf(termOf(from + i), from + i));
}

async function segmentsIn(fs: MemoryFileSystem): Promise<string[]> {
  const names = (await fs.list('/s')).map(({ name }) => name);
  return names.filter((name) => name.startsWith('log_')).sort();
}

interface Filled {
  readonly fs: MemoryFileSystem;
  readonly log: TestLog;
  readonly all: readonly LogEntry[];
}

async function filled(config: TestLogOptions['config'] = {}): Promise<Filled> {
  const fs = new MemoryFileSystem();
  const log = await TestLog.open('/s', { fs, config });
  const all = entries(0, TOTAL);
  log.log.append(all, 0);
  await log.flushed();
  return { fs, log, all };
}

async function reopened({ fs, log }: Filled, options: TestLogOptions = {}): Promise<TestLog> {
  await log.log.close();
  return TestLog.open('/s', { fs, ...options });
}

test('a thousand entries of five terms survive a restart; invalid ones are rejected', async () => {
  const state = await filled();
  const { log } = await reopened(state);
  assert.equal(log.startIndex, 0);
  assert.equal(log.lastIndex, TOTAL - 1);
  const limits = { maxBytes: 1 << 24, maxCount: TOTAL, withData: false };
  assert.deepEqual(await log.read(0, TOTAL - 1, limits), state.all);
  assert.throws(() => log.append([entryOf(4, TOTAL)], 0), InvalidArgumentError);
  assert.throws(() => log.append([entryOf(5, TOTAL + 1)], 0), InvalidArgumentError);
  await log.close();
});

test('a log after a snapshot begins with the next entry', async () => {
  const fs = new MemoryFileSystem();
  const log = await TestLog.open('/s', { fs, snapshotIndex: TOTAL - 1 });
  assert.equal(log.log.lastIndex, TOTAL - 1);
  assert.throws(() => log.log.append([entryOf(5, TOTAL + 1)], 0), InvalidArgumentError);
  assert.throws(() => log.log.append([entryOf(5, 0)], 0), InvalidArgumentError);
  log.log.append([entryOf(5, TOTAL)], 0);
  await log.flushed();
  await log.log.close();
});

test('entries after a snapshot that is not installed yet are a gap', async () => {
  const state = await filled();
  const { log } = state.log;
  const behind = TOTAL + 100;
  assert.throws(() => log.append([entryOf(5, behind)], 0), InvalidArgumentError);
  const again = await reopened(state);
  assert.equal(again.log.lastIndex, TOTAL - 1);
  again.log.installSnapshot(behind - 1);
  again.log.append([entryOf(5, behind)], 1);
  await again.log.settled();
  assert.equal(again.log.lastIndex, behind);
  await again.log.close();
});

test('the next entry is accepted when a snapshot covers the whole log', async () => {
  const fs = new MemoryFileSystem();
  const log = await TestLog.open('/s', { fs });
  log.log.append(entries(0, TOTAL - 1), 0);
  log.log.installSnapshot(TOTAL - 2);
  log.log.append(entries(TOTAL - 1, TOTAL), 0);
  await log.flushed();
  assert.equal(log.log.lastIndex, TOTAL - 1);
  await log.log.close();
});

test('full segments are closed and counted, and their content survives a restart', async () => {
  const fs = new MemoryFileSystem();
  const config = { segmentSizeMaxBytes: 128 << 10, preallocatedSizeBytes: 16 << 10 };
  const log = await TestLog.open('/s', { fs, config });
  const all = Array.from({ length: 1024 }, (_, index) => entryOf(1, index, 1024));
  for (const entry of all) {
    log.log.append([entry], 0);
    if (entry.index % 16 === 0) await log.flushed();
  }
  await log.flushed();
  await log.log.close();
  const names = await segmentsIn(fs);
  assert.equal(names.length, 9);
  const bytes = names.reduce((sum, name) => sum + (fs.contentOf(`/s/${name}`)?.length ?? 0), 0);
  const records = all.reduce((sum, entry) => sum + recordSize(entry.stored.length), 0);
  assert.equal(bytes, 9 * HEADER_BYTES + records, 'files hold their header and records only');
  for (const name of names) {
    assert.ok((fs.contentOf(`/s/${name}`)?.length ?? 0) <= config.segmentSizeMaxBytes);
  }
  const again = await TestLog.open('/s', { fs, config });
  assert.deepEqual(await again.entries(), all);
  await again.log.close();
});

test('truncations leave exactly the entries before them, also after restarts', async () => {
  let state = await filled();
  for (let index = 900; index >= 0; index -= 150) {
    state.log.log.truncate(index, 1);
    await state.log.log.settled();
    state = { ...state, log: await reopened(state) };
    assert.equal(state.log.log.lastIndex, index - 1);
    assert.deepEqual(await state.log.entries(), state.all.slice(0, index));
  }
  assert.equal(state.log.log.lastTermIndex, undefined);
  assert.deepEqual(await segmentsIn(state.fs), []);
  await state.log.log.close();
});

for (const [index, where] of [
  [800, 'inside of the open segment'],
  [799, 'at the end of the last closed segment'],
] as const) {
  test(`a purge ${where} leaves the open segment`, async () => {
    const state = await filled({ purgeGap: 1 });
    assert.equal(state.log.log.purge(index), 800);
    await state.log.log.settled();
    assert.deepEqual(await segmentsIn(state.fs), ['log_inprogress_800']);
    const again = await reopened(state, { snapshotIndex: index });
    assert.equal(again.log.startIndex, 800);
    assert.deepEqual(await again.entries(), state.all.slice(800));
    await again.log.close();
  });
}

test('a purge below the gap, or of entries that are to be kept, removes nothing', async () => {
  const state = await filled({ purgeGap: 1000 });
  assert.equal(state.log.log.purge(800), 0);
  await state.log.log.close();
  const config = { purgeGap: 1, purgePreservationLogNum: TOTAL - 200 + 100 };
  const fs = new MemoryFileSystem();
  const kept = await TestLog.open('/s', { fs, config, snapshotIndex: 199 });
  kept.log.append(entries(200, TOTAL), 0);
  assert.equal(kept.log.purge(TOTAL - 1), 200);
  await kept.flushed();
  assert.equal((await segmentsIn(fs)).length, 4);
  await kept.log.close();
});

test('alternating appends and purges do not wait for one another', async () => {
  const fs = new MemoryFileSystem();
  const log = await TestLog.open('/s', { fs, config: { purgeGap: 1 } });
  for (let term = 1; term <= 5; term++) {
    const from = (term - 1) * PER_TERM;
    log.log.append(entries(from, from + PER_TERM), 0);
    log.log.purge(from - 1);
  }
  await log.flushed();
  await log.log.settled();
  assert.equal(log.log.startIndex, 800);
  assert.deepEqual(await segmentsIn(fs), ['log_inprogress_800']);
  await log.log.close();
});

test('entries of another leader replace the end of a log, in a segment of their own', async () => {
  const state = await filled();
  const { log } = state;
  log.log.truncate(650, 1);
  const replaced = Array.from({ length: 100 }, (_, i) => entryOf(10, 650 + i));
  log.log.append(replaced, 1);
  await log.flushed();
  assert.equal(log.log.flushIndex, 749);
  const again = await reopened(state);
  assert.deepEqual(await again.entries(), [...state.all.slice(0, 650), ...replaced]);
  assert.equal((await segmentsIn(state.fs)).length, 5);
  await again.log.close();
});

test('a read from any index continues to the end of the log, and no further', async () => {
  const state = await filled();
  const limits = { maxBytes: 1 << 24, maxCount: TOTAL, withData: false };
  const log = await reopened(state);
  for (let from = 0; from < TOTAL; from += 50) {
    assert.deepEqual(await log.log.read(from, TOTAL - 1, limits), state.all.slice(from));
  }
  await assert.rejects(async () => log.log.read(TOTAL, TOTAL, limits), RaftLogIOException);
  await log.log.close();
});

test('an entry is not visible while it is being appended', async () => {
  const fs = new MemoryFileSystem();
  const seen: unknown[] = [];
  const store = {
    write: async (entry: LogEntry) => {
      seen.push(log.log.getCached(entry.index), log.log.termAt(entry.index), log.log.lastIndex);
    },
    read: async () => new Uint8Array(0),
    link: async () => undefined,
    flush: async () => undefined,
    truncate: async () => undefined,
  };
  const log = await TestLog.open('/s', { fs, dataStore: store });
  const entry = entryOf(1, 0, 20, new Uint8Array(10));
  log.log.append([entry], 0);
  assert.deepEqual(seen, [undefined, undefined, -1]);
  assert.equal(log.log.getCached(0), entry);
  await log.flushed();
  await log.log.close();
});

test('padding after the records of an open file is ignored, and truncated on close', async () => {
  const fs = new MemoryFileSystem();
  const config = { segmentSizeMaxBytes: 1 << 20, preallocatedSizeBytes: 16 << 10 };
  const log = await TestLog.open('/s', { fs, config });
  const all = Array.from({ length: 100 }, (_, index) => entryOf(1, index, 1000));
  const exact = HEADER_BYTES + all.reduce((sum, one) => sum + recordSize(one.stored.length), 0);
  const sizes = new Set<number>();
  for (const entry of all) {
    log.log.append([entry], 0);
    await log.flushed();
    sizes.add(fs.contentOf('/s/log_inprogress_0')?.length ?? 0);
  }
  const open = fs.contentOf('/s/log_inprogress_0') ?? new Uint8Array(0);
  assert.ok(open.length > exact, 'the file is preallocated');
  assert.ok(open.length <= exact + config.preallocatedSizeBytes);
  assert.ok(sizes.size < 30, `the file grew ${sizes.size} times for ${all.length} entries`);
  const copy = new MemoryFileSystem();
  copy.setFile('/s/log_inprogress_0', open);
  const reader = await TestLog.open('/s', { fs: copy, config });
  assert.deepEqual(await reader.entries(), all);
  await reader.log.close();
  await log.log.close();
  assert.equal(fs.contentOf('/s/log_inprogress_0')?.length, exact);
});

test('preallocation ends at the size of a segment; a larger entry fits alone', async () => {
  for (const preallocatedSizeBytes of [512, 4096, 1 << 20]) {
    const fs = new MemoryFileSystem();
    const config = { segmentSizeMaxBytes: 8192, preallocatedSizeBytes };
    const log = await TestLog.open('/s', { fs, config });
    for (let index = 0; index < 40; index++) {
      log.log.append([entryOf(1, index, 100)], 0);
      await log.flushed();
      assert.ok((fs.contentOf('/s/log_inprogress_0')?.length ?? 0) <= 8192);
    }
    log.log.append([entryOf(1, 40, 20_000), entryOf(1, 41)], 0);
    await log.flushed();
    const names = await segmentsIn(fs);
    assert.deepEqual(names.at(-1), 'log_inprogress_41');
    await log.log.close();
    const again = await TestLog.open('/s', { fs, config });
    assert.equal((await again.entries()).length, 42);
    await again.log.close();
  }
});
