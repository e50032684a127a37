import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { nodeFileSystem } from 'kontiki';
import { eventually } from 'kontiki/testing';
import { allRows, setUp } from '../conformance.test-support.js';
import { flipped } from '../files.test-support.js';
import { withSnapshot } from '../pages.js';
import { levelEngine } from './level-engine.js';

const KEYS = Array.from({ length: 20_000 }, (_, n) => `t/queue/${n}`);
const CORRUPT = { reason: 'Corrupt', message: /\.ldb (fails the checksum|is missing)/ };

/** Its rows are in a table of 2.5 MB. */
async function largeDatabase(t) {
  const database = await setUp(t, levelEngine);
  await database.rows.write(new Map(KEYS.map((key) => [key, randomBytes(90).toString('base64')])));
  await database.rows.close();
  const rows = await database.open();
  const [table] = await rows.tables();
  return { ...database, rows, table, path: `${database.directory}/${table.name}` };
}

test('a start reads no large table, unless it is thorough or has a reason (O-134)', async (t) => {
  const { rows, table, path, directory, open } = await largeDatabase(t);
  await rows.verify(table.name);
  await rows.close();
  const good = readFileSync(path);
  for (const at of [0, 2 ** 20, good.length - 100]) {
    writeFileSync(path, flipped(good, at));
    await assert.rejects(levelEngine.open(directory, nodeFileSystem(), true), CORRUPT);
    const unaware = await open();
    await assert.rejects(unaware.verify(table.name), CORRUPT);
    await unaware.close();
    await assert.rejects(open(), CORRUPT);
    writeFileSync(path, good);
    await (await open()).close();
  }
  writeFileSync(path, flipped(good, 0));
  rmSync(`${directory}/witness`, { recursive: true });
  await assert.rejects(open(), CORRUPT);
});

test('a table that is gone is corruption, unless a compaction has removed it', async (t) => {
  const { rows, table, path } = await largeDatabase(t);
  await rows.verify('000001.ldb');
  rmSync(path);
  await assert.rejects(rows.verify(table.name), CORRUPT);
});

test('scans that end before deleted rows get those compacted (O-135)', async (t) => {
  const { rows, open } = await largeDatabase(t);
  await rows.write(new Map([...KEYS.map((key) => [key, undefined]), ['t/z', 'kept']]));
  await eventually(
    'the compaction',
    async () => {
      await withSnapshot(rows, (snapshot) => snapshot.scan({ from: 't/a', end: 't/b' }, 10));
      return (await rows.tables()).every(({ sizeBytes }) => sizeBytes < 1000);
    },
    60_000,
  );
  await rows.close();
  assert.deepEqual(await allRows(await open()), [['t/z', 'kept']]);
});

test('a folder is synced after the first batch in each log, and after no other', async (t) => {
  const fs = nodeFileSystem();
  const { rows, directory } = await setUp(t, levelEngine, fs);
  const { mock } = t.mock.method(fs, 'syncDirectory');
  const counts: number[] = [];
  for (const size of [1, 1, 5_000_000, 1, 1]) {
    await rows.write(new Map([['t/a', 'x'.repeat(size)]]));
    counts.push(mock.calls.filter((call) => call.arguments[0] === directory).length);
  }
  assert.deepEqual(counts, [1, 1, 1, 2, 2]);
});
