import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { ClassicLevel } from 'classic-level';
import { eventually } from 'kontiki/testing';
import { machineFileSystem } from '../../../rpc/file-system.js';
import { allRows, setUp, sorted, writeRounds } from '../conformance.test-support.js';
import { flipped } from '../files.test-support.js';
import { levelEngine } from './level-engine.js';

async function verified(rows) {
  const files = await rows.checkpoint();
  while (await rows.verifyCheckpoint());
  return files;
}

async function rowsIn({ folder, directory, open }, files) {
  const copy = mkdtempSync(`${folder}/copy-`);
  mkdirSync(`${copy}/witness`);
  for (const { name, sizeBytes } of files) {
    const bytes = readFileSync(`${directory}/checkpoint/${name}`);
    writeFileSync(`${copy}/${name}`, bytes.subarray(0, sizeBytes));
  }
  return await allRows(await open(copy));
}

async function compact(directory: string): Promise<void> {
  const level = new ClassicLevel(directory);
  await level.compactRange('', '\xff');
  await level.close();
}

test('a checkpoint keeps its state through later writes and compactions (O-136)', async (t) => {
  const database = await setUp(t, levelEngine, machineFileSystem());
  const { rows, model } = await writeRounds(database.rows, database.open);
  const files = await verified(rows);
  await rows.write(new Map([['t/later', '1']]));
  await rows.close();
  await compact(database.directory);
  assert.deepEqual(await rowsIn(database, files), sorted(model));
  const next = await verified(await database.open());
  assert.deepEqual(await rowsIn(database, next), sorted(model.set('t/later', '1')));
  const kept = readdirSync(`${database.directory}/checkpoint`, { recursive: true });
  assert.equal(kept.length, next.length + 1);
});

test('a checkpoint begins again if a compaction removes one of its files', async (t) => {
  const fs = machineFileSystem();
  const database = await setUp(t, levelEngine, fs);
  const { rows, directory } = database;
  const model = new Map([['t/a', randomBytes(3_000_000).toString('hex')]]);
  await rows.write(model);
  const [log, manifest] = [/\.log$/, /^MANIFEST/].map(
    (pattern) => `${directory}/${readdirSync(directory).find((name) => pattern.test(name))}`,
  );
  const outdated = [readFileSync(manifest)];
  await rows.write(new Map([['t/b', '1']]));
  await eventually('the compaction', async () => !(await fs.exists(log)), 60_000);
  t.mock.method(
    fs,
    'readFile',
    async (path) => (path === manifest && outdated.pop()) || readFileSync(path),
  );
  assert.deepEqual(await rowsIn(database, await verified(rows)), sorted(model.set('t/b', '1')));
  assert.equal(outdated.length, 0);
});

test('no checkpoint passes on what a compaction has made of a corrupt table', async (t) => {
  const { rows: first, directory, open } = await setUp(t, levelEngine, machineFileSystem());
  await first.write(new Map([['t/b', randomBytes(3000).toString('base64')]]));
  const rows = await first.close().then(() => open());
  const path = `${directory}/${(await verified(rows))[0].name}`;
  await rows.close();
  writeFileSync(path, flipped(readFileSync(path), 2000), { flag: 'r+' });
  await compact(directory);
  const unaware = await open();
  for (const _ of [1, 2]) await assert.rejects(verified(unaware), { reason: 'Corrupt' });
  await unaware.close();
  await assert.rejects(open(), /a row and its witness differ/);
});

test('without hard links there is no checkpoint', async (t) => {
  const link = () => Promise.reject(Object.assign(new Error('no links'), { code: 'EPERM' }));
  const { rows } = await setUp(t, levelEngine, Object.assign(machineFileSystem(), { link }));
  assert.deepEqual(await rows.checkpoint(), []);
});
