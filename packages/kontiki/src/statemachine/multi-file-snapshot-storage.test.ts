import assert from 'node:assert/strict';
import { mkdir, readdir, readFile, unlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { InvalidArgumentError } from '../common/errors.js';
import { temporaryFolder } from '../runtime/vfs/temporary-folder.test-support.js';
import { isCorruption, isDamage } from '../storage/errors.js';
import { CrashPoint, Disk } from '../testing/faults/index.js';
import { bytes, text } from '../testing/recording-state-machine.js';
import { MultiFileSnapshotStorage } from './multi-file-snapshot-storage.js';

const at = (index: number) => ({ term: 1, index });
const filesOf = (value: string, names = ['a', 'sub/b']) =>
  names.map((name) => ({ name, content: bytes(value) }));

/** What a restarted server would load, as `name=content`. */
async function load(folder: string): Promise<string> {
  const storage = new MultiFileSnapshotStorage(folder);
  const files = (await storage.loadLatest())?.files ?? [];
  const read = files.map(async (file) => `${file.name}=${text(await storage.read(file))}`);
  return (await Promise.all(read)).join(' ');
}

test('saves files with their MD5 files, and loads the newest snapshot', async (t) => {
  const folder = join(await temporaryFolder(t), 'sm');
  const storage = new MultiFileSnapshotStorage(folder);
  assert.equal(await storage.loadLatest(), undefined);
  const saved = await storage.save(at(10), [
    { name: 'sub/empty', content: [] },
    { name: 'chunks', content: [bytes('a'), bytes('bc')] },
  ]);
  await storage.save(at(9), filesOf('old'));
  assert.equal(storage.latest, saved);
  assert.equal(await load(folder), 'chunks=abc sub/empty=');
  const line = await readFile(join(folder, 'snapshot.1_10.d', 'chunks.md5'), 'utf8');
  assert.equal(line, '900150983cd24fb0d6963f7d28e17f72 *chunks\n');
});

test('rejects invalid names, positions and empty snapshots, and leaves nothing', async (t) => {
  const folder = await temporaryFolder(t);
  const storage = new MultiFileSnapshotStorage(folder);
  const invalid = ['', '../x', '/x', 'a\\b', 'a\n', 'a.md5', 'a.md5.tmp/b', 'x'.repeat(201)];
  const clashing = [
    ['a', 'a'],
    ['a', 'a/b'],
    ['a/b', 'a'],
  ];
  for (const names of [[], ...clashing, ...invalid.map((name) => [name])]) {
    await assert.rejects(storage.save(at(1), filesOf('x', names)), InvalidArgumentError);
  }
  await assert.rejects(storage.save(at(-1), filesOf('x')), InvalidArgumentError);
  assert.deepEqual(await readdir(folder), []);
});

test('reports a changed or missing file instead of using an older snapshot', async (t) => {
  const folder = await temporaryFolder(t);
  const storage = new MultiFileSnapshotStorage(folder);
  await storage.save(at(1), filesOf('old'));
  const saved = await storage.save(at(2), filesOf('new'));
  await writeFile(join(saved.directory, 'sub/b'), 'bad');
  await assert.rejects(storage.verify(saved), isCorruption);
  await unlink(join(saved.directory, 'a'));
  await assert.rejects(load(folder), isDamage);
  await storage.save(at(2), filesOf('new'));
  assert.equal(await load(folder), 'a=new sub/b=new');
});

test('uses a file whose MD5 file is corrupt, with a warning', async (t) => {
  const folder = await temporaryFolder(t);
  const { directory } = await new MultiFileSnapshotStorage(folder).save(at(1), filesOf('x'));
  await writeFile(join(directory, 'a.md5'), 'garbage');
  const logged: string[] = [];
  const logger = { isEnabled: () => true, log: (_: string, line: string) => logged.push(line) };
  const latest = await new MultiFileSnapshotStorage(folder, { logger }).loadLatest();
  assert.equal(latest?.files.length, 2);
  assert.match(logged.join(), /a is not verified/);
});

test('cleanup keeps the newest snapshots and deletes older incomplete ones', async (t) => {
  const folder = await temporaryFolder(t);
  const storage = new MultiFileSnapshotStorage(folder);
  for (const index of [1, 2, 10]) await storage.save(at(index), filesOf('x', ['a']));
  for (const name of ['snapshot.1_3.d.tmp', 'snapshot.1_11.d.tmp']) await mkdir(join(folder, name));
  await storage.cleanup(-1);
  assert.equal((await readdir(folder)).length, 4);
  await storage.cleanup(2);
  const kept = ['snapshot.1_10.d', 'snapshot.1_11.d.tmp', 'snapshot.1_2.d'];
  assert.deepEqual((await readdir(folder)).sort(), kept);
});

for (const [what, index] of [
  ['a save', 2],
  ['a replacement', 1],
] as const) {
  test(`a crash at any step of ${what} leaves the old or the new snapshot`, async (t) => {
    const seen = new Set<string>();
    for (let step = 1, hasCrashed = true; hasCrashed; step++) {
      const folder = await temporaryFolder(t);
      const disk = new Disk(undefined, undefined, false);
      const storage = new MultiFileSnapshotStorage(folder, { fs: disk.mount() });
      await storage.save(at(1), filesOf('old'));
      const crash = new CrashPoint(disk, { at: step });
      try {
        await storage.save(at(index), filesOf('new'));
        await storage.cleanup(1);
      } catch (error) {
        if (!crash.hasCrashed) throw error;
      }
      hasCrashed = crash.hasCrashed;
      seen.add(await load(folder));
    }
    assert.deepEqual([...seen], ['a=old sub/b=old', 'a=new sub/b=new']);
  });
}
