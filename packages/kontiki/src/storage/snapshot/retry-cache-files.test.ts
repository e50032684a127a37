import assert from 'node:assert/strict';
import { readdir, readFile, writeFile } from 'node:fs/promises';
import { type TestContext, test } from 'node:test';
import { NULL_LOGGER } from '../../common/logger.js';
import { nodeFileSystem } from '../../runtime/index.js';
import { temporaryFolder } from '../../runtime/vfs/temporary-folder.test-support.js';
import { RetryCacheFiles } from './retry-cache-files.js';

const CORRUPTED = { code: 'KONTIKI_STORAGE_CORRUPTED' };
const BLOCKS = [Uint8Array.of(1, 2, 3), new Uint8Array(70_000).fill(7), Uint8Array.of(9)];

async function filesIn(t: TestContext): Promise<{ files: RetryCacheFiles; folder: string }> {
  const folder = await temporaryFolder(t);
  const storage = { currentDirectory: folder };
  return {
    files: new RetryCacheFiles({ storage, fs: nodeFileSystem(), logger: NULL_LOGGER }),
    folder,
  };
}

async function readAll(files: RetryCacheFiles, path: string): Promise<Uint8Array[]> {
  const blocks: Uint8Array[] = [];
  for await (const block of files.read(path)) blocks.push(block);
  return blocks;
}

test('blocks come back as they were written', async (t) => {
  const { files, folder } = await filesIn(t);
  await files.write({ term: 2, index: 30 }, BLOCKS);
  assert.deepEqual(await readdir(folder), ['retry-cache.2_30']);
  const path = files.pathOf({ term: 2, index: 30 });
  assert.deepEqual(await readAll(files, path), BLOCKS);
});

test('a changed byte or a missing end is corruption, but another version is not', async (t) => {
  const { files } = await filesIn(t);
  await files.write({ term: 1, index: 1 }, [Uint8Array.of(1, 2, 3), Uint8Array.of(4)]);
  const path = files.pathOf({ term: 1, index: 1 });
  const whole = await readFile(path);
  for (let at = 0; at < whole.length; at++) {
    const changed = Uint8Array.from(whole);
    changed[at] = (changed[at] ?? 0) ^ 0x10;
    await writeFile(path, changed);
    const isVersion = at === 'kontiki retries'.length;
    const expected = isVersion ? { code: 'KONTIKI_UNSUPPORTED_FORMAT', version: 17 } : CORRUPTED;
    await assert.rejects(readAll(files, path), expected, `byte ${at} changed`);
    await writeFile(path, whole.subarray(0, at));
    await assert.rejects(readAll(files, path), CORRUPTED, `cut at byte ${at}`);
  }
});

test('the file for a snapshot is its own, or else the next later one', async (t) => {
  const { files } = await filesIn(t);
  for (const index of [10, 20, 30]) await files.write({ term: 1, index }, BLOCKS);
  assert.equal((await files.find(20))?.termIndex.index, 20);
  assert.equal((await files.find(21))?.termIndex.index, 30);
  assert.equal(await files.find(31), undefined);
});

test('the newest two files are kept, and unfinished ones are removed', async (t) => {
  const { files, folder } = await filesIn(t);
  for (const index of [100, 20, 30]) await files.write({ term: 1, index }, BLOCKS);
  await writeFile(`${files.pathOf({ term: 1, index: 7 })}.tmp`, 'half');
  await writeFile(`${folder}/raft-meta.tmp`, 'not of here');
  await files.cleanup();
  const expected = ['raft-meta.tmp', 'retry-cache.1_100', 'retry-cache.1_30'];
  assert.deepEqual((await readdir(folder)).sort(), expected);
});

test('a file that cannot be written leaves nothing', async (t) => {
  const { files, folder } = await filesIn(t);
  function* broken(): Generator<Uint8Array> {
    yield Uint8Array.of(1);
    throw new Error('no more');
  }
  await assert.rejects(files.write({ term: 1, index: 5 }, broken()), { message: 'no more' });
  assert.deepEqual(await readdir(folder), []);
});
