import assert from 'node:assert/strict';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { type TestContext, test } from 'node:test';
import { LossyFileSystem } from '../lossy-file-system.test-support.js';
import { readNotes, writeNotes } from './uncompared-backups.js';

async function folderWith(t: TestContext, notes: Record<string, number>) {
  const root = mkdtempSync(`${tmpdir()}/kontiki-notes-`);
  t.after(() => rmSync(root, { recursive: true }));
  const [lossy, folder] = [new LossyFileSystem(), `${root}/notes`];
  const write = (given: typeof notes) =>
    writeNotes(lossy.fs, folder, new Map(Object.entries(given)));
  await write(notes);
  /** The names in the folder at each of its later fsyncs. */
  const synced: string[][] = [];
  lossy.intercept = (_operation, path) => {
    if (path === folder) synced.push(readdirSync(folder).sort());
  };
  return { write, synced, read: () => readNotes(lossy.fs, folder) };
}

test('a new note is durable before the one that it replaces is removed (O-30e)', async (t) => {
  const { write, synced, read } = await folderWith(t, { disk: 7 });
  await write({ disk_3: 7 });
  assert.deepEqual(synced, [['disk@7', 'disk_3@7'], ['disk_3@7']]);
  assert.deepEqual([...(await read())], [['disk_3', 7]]);
});

test('notes that have not changed cost no fsync', async (t) => {
  const { write, synced } = await folderWith(t, { disk: 7 });
  await write({ disk: 7 });
  assert.deepEqual(synced, []);
});
