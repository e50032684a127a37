import assert from 'node:assert/strict';
import { cp, readdir, readFile, unlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import type { Logger } from '../common/logger.js';
import { nodeFileSystem } from '../runtime/index.js';
import { temporaryFolder } from '../runtime/vfs/temporary-folder.test-support.js';
import { StorageCorruptedError } from '../storage/errors.js';
import { Disk } from '../testing/faults/index.js';
import { parseSnapshotFileName, SimpleSnapshotStorage } from './simple-snapshot-storage.js';

const VECTORS = fileURLToPath(new URL('../../test-data/md5/', import.meta.url));
const DIGEST = '060a6a595ffc9b911ef4c7718919ea8d';
const CONTENT = 'snapshot content 0123456789\n';

function bytes(text: string): Uint8Array {
  return new TextEncoder().encode(text);
}

async function storageWith(t: TestContext, vector: string) {
  const folder = await temporaryFolder(t);
  await cp(join(VECTORS, vector), folder, { recursive: true });
  return { folder, storage: new SimpleSnapshotStorage(folder) };
}

for (const vector of ['good', 'text-mode-path-no-newline']) {
  test(`reads the digest of the vector ${vector}, as Ratis does`, async (t) => {
    const { storage } = await storageWith(t, vector);
    const latest = await storage.loadLatest();
    assert.deepEqual(latest?.termIndex, { term: 1, index: 2 });
    const [file] = latest.files;
    assert.equal(Buffer.from(file?.digest ?? []).toString('hex'), DIGEST);
    assert.ok(file !== undefined);
    assert.equal(new TextDecoder().decode(await storage.read(file)), CONTENT);
    await storage.verify(file);
  });
}

test('reads a snapshot that is too large to be read at once', async (t) => {
  const folder = await temporaryFolder(t);
  const fs = nodeFileSystem();
  fs.readFile = (path) =>
    path.endsWith('.md5') ? readFile(path) : Promise.reject(new RangeError('File is too large'));
  const storage = new SimpleSnapshotStorage(folder, { fs });
  const content = Uint8Array.from({ length: 2_500_000 }, (_, i) => i % 251);
  await storage.save({ term: 1, index: 2 }, [content]);
  const [file] = (await storage.loadLatest())?.files ?? [];
  assert.ok(file !== undefined);
  assert.ok(Buffer.compare(await storage.read(file), content) === 0);
});

test('many small chunks take few writes', async (t) => {
  const fs = nodeFileSystem();
  const open = fs.open.bind(fs);
  let writes = 0;
  fs.open = async (path, flags) => {
    const file = await open(path, flags);
    const writev = file.writev.bind(file);
    file.writev = (buffers, position) => {
      writes++;
      return writev(buffers, position);
    };
    return file;
  };
  const storage = new SimpleSnapshotStorage(await temporaryFolder(t), { fs });
  const saved = await storage.save({ term: 1, index: 2 }, Array(5000).fill(bytes(CONTENT)));
  assert.equal(saved.files[0]?.sizeBytes, 5000 * CONTENT.length);
  assert.equal(writes, 2, 'one for the state, one for its MD5');
});

test('treats a snapshot without an MD5 file as having an unknown digest', async (t) => {
  const { storage } = await storageWith(t, 'missing');
  const latest = await storage.loadLatest();
  assert.equal(latest?.files[0]?.digest, undefined);
  assert.equal(latest?.termIndex.index, 2);
});

for (const vector of ['malformed', 'wrong-name']) {
  test(`uses the snapshot of the vector ${vector} unverified, with a warning`, async (t) => {
    const folder = await temporaryFolder(t);
    await cp(join(VECTORS, vector), folder, { recursive: true });
    const warnings: string[] = [];
    const logger: Logger = {
      isEnabled: () => true,
      log: (level, message) => warnings.push(`${level} ${message}`),
    };
    const storage = new SimpleSnapshotStorage(folder, { logger });
    await storage.save({ term: 1, index: 1 }, [bytes('older')]);
    warnings.length = 0;
    const latest = await storage.loadLatest();
    assert.deepEqual(latest?.termIndex, { term: 1, index: 2 });
    assert.equal(latest.files[0]?.digest, undefined);
    assert.deepEqual(warnings, [
      'warn the MD5 file of snapshot.1_2 is corrupt: the snapshot is not verified',
    ]);
  });
}

test('refuses the content of the vector wrong-digest', async (t) => {
  const { storage } = await storageWith(t, 'wrong-digest');
  const [file] = (await storage.loadLatest())?.files ?? [];
  assert.ok(file !== undefined);
  await assert.rejects(storage.read(file), StorageCorruptedError);
  await assert.rejects(storage.verify(file), /is corrupt: its MD5 does not match its MD5 file/);
});

test('writes a snapshot and its MD5 file byte for byte as Ratis does', async (t) => {
  const folder = await temporaryFolder(t);
  const storage = new SimpleSnapshotStorage(folder);
  const saved = await storage.save({ term: 1, index: 2 }, [
    bytes(CONTENT.slice(0, 5)),
    bytes(CONTENT.slice(5)),
  ]);
  assert.deepEqual((await readdir(folder)).sort(), ['snapshot.1_2', 'snapshot.1_2.md5']);
  const good = join(VECTORS, 'good');
  for (const name of ['snapshot.1_2', 'snapshot.1_2.md5']) {
    assert.deepEqual(await readFile(join(folder, name)), await readFile(join(good, name)));
  }
  assert.equal(storage.latest, saved);
});

test('keeps the newest snapshot as the latest when an older one is saved', async (t) => {
  const storage = new SimpleSnapshotStorage(await temporaryFolder(t));
  await storage.save({ term: 2, index: 9 }, [bytes('new')]);
  await storage.save({ term: 1, index: 5 }, [bytes('old')]);
  assert.equal(storage.latest?.termIndex.index, 9);
});

test('prefers the highest index that has an MD5 file to a higher one without', async (t) => {
  const folder = await temporaryFolder(t);
  const storage = new SimpleSnapshotStorage(folder);
  await storage.save({ term: 1, index: 5 }, [bytes('whole')]);
  await writeFile(join(folder, 'snapshot.1_8'), 'perhaps cut short by a crash');
  await writeFile(join(folder, 'snapshot.1_9.tmp'), 'not finished');
  assert.equal((await storage.loadLatest())?.termIndex.index, 5);
});

test('finds nothing in a folder that does not exist', async (t) => {
  const folder = join(await temporaryFolder(t), 'missing');
  assert.equal(await new SimpleSnapshotStorage(folder).loadLatest(), undefined);
});

test('deletes snapshots older than the newest ones with an MD5 file', async (t) => {
  const folder = await temporaryFolder(t);
  const storage = new SimpleSnapshotStorage(folder);
  for (const index of [1, 2, 3, 4]) await storage.save({ term: 1, index }, [bytes('x')]);
  await unlink(join(folder, 'snapshot.1_4.md5'));
  await unlink(join(folder, 'snapshot.1_1'));
  await storage.cleanup(2);
  assert.deepEqual((await readdir(folder)).sort(), [
    'snapshot.1_2',
    'snapshot.1_2.md5',
    'snapshot.1_3',
    'snapshot.1_3.md5',
    'snapshot.1_4',
  ]);
});

test('keeps everything when too few have an MD5 file, and for -1', async (t) => {
  const folder = await temporaryFolder(t);
  const storage = new SimpleSnapshotStorage(folder);
  for (const index of [1, 2]) await storage.save({ term: 1, index }, [bytes('x')]);
  await storage.cleanup(3);
  await storage.cleanup(-1);
  assert.equal((await readdir(folder)).length, 4);
});

/**
 * What is in the folder: `w` has an MD5 file, `n` none, `b` a bad one, `s` is an MD5 file alone.
 */
async function folderWith(t: TestContext, content: string): Promise<string> {
  const folder = await temporaryFolder(t);
  const storage = new SimpleSnapshotStorage(folder);
  for (const one of content.split(' ')) {
    const index = Number(one.slice(1));
    const path = join(folder, `snapshot.1_${index}`);
    if (one.startsWith('w')) await storage.save({ term: 1, index }, [bytes('x')]);
    if (one.startsWith('n') || one.startsWith('b')) await writeFile(path, 'x');
    if (one.startsWith('b')) await writeFile(`${path}.md5`, 'null');
    if (one.startsWith('s')) await writeFile(`${path}.md5`, `${DIGEST} *snapshot.1_${index}\n`);
  }
  return folder;
}

/** The other way round. */
async function contentOf(folder: string): Promise<string> {
  const names = await readdir(folder);
  const content = names.map((name) => {
    const index = Number(/_(\d+)/.exec(name)?.[1]);
    if (name.endsWith('.md5')) return names.includes(name.slice(0, -4)) ? '' : `s${index}`;
    return `${names.includes(`${name}.md5`) ? 'w' : 'n'}${index}`;
  });
  const indexOf = (one: string) => Number(one.slice(1));
  return content
    .filter((one) => one !== '')
    .sort((a, b) => indexOf(a) - indexOf(b))
    .join(' ');
}

for (const [before, after, why] of [
  ['w1 w2 w3 n4 n5 s6 s7', 'w2 w3 n4 n5', 'two with an MD5 file, and what is newer'],
  ['n1 w2 w3 w4 w5', 'w4 w5', 'nothing older without an MD5 file'],
  ['w1 w2 w3 w4 n5', 'w3 w4 n5', 'a newest one without an MD5 file besides'],
  ['w100 w200 w300 w400', 'w300 w400', 'the newest two'],
  ['n100 n200 n300', 'n100 n200 n300', 'all when none has an MD5 file'],
  ['w1 w2 w3 b4', 'w2 w3 w4', 'a bad MD5 file with its snapshot: it says that it is complete'],
  ['b1 w2 w3', 'w2 w3', 'no old snapshot because its MD5 file is bad'],
] as const) {
  test(`of ${before} the cleanup keeps ${after}: ${why}`, async (t) => {
    const folder = await folderWith(t, before);
    const storage = new SimpleSnapshotStorage(folder);
    for (let time = 0; time < 2; time++) {
      await storage.cleanup(2);
      assert.equal(await contentOf(folder), after);
    }
  });
}

test('cleanup does not turn a corrupt MD5 file into a missing one', async (t) => {
  const folder = await folderWith(t, 'b200 n300');
  const storage = new SimpleSnapshotStorage(folder);
  await storage.cleanup(1);
  assert.equal((await storage.loadLatest())?.termIndex.index, 200);
});

test('the latest snapshot is the newest one, even if its MD5 file is corrupt', async (t) => {
  const folder = await temporaryFolder(t);
  const storage = new SimpleSnapshotStorage(folder);
  assert.equal(await storage.loadLatest(), undefined);
  for (const index of [100, 200]) {
    await storage.save({ term: 1, index }, [bytes('x')]);
    const latest = await storage.loadLatest();
    assert.equal(latest?.termIndex.index, index);
    assert.equal(latest.files[0]?.digest?.length, 16);
  }
  await writeFile(join(folder, 'snapshot.1_200.md5'), 'null');
  assert.equal((await storage.loadLatest())?.termIndex.index, 200);
});

test('a snapshot that is saved again stays readable at every moment', async (t) => {
  const folder = await temporaryFolder(t);
  const disk = new Disk();
  const storage = new SimpleSnapshotStorage(folder, { fs: disk.mount() });
  const place = { term: 1, index: 5 };
  const first = await storage.save(place, [bytes('state, written once')]);
  const outage = disk.fail({ operation: 'write' }, 'ENOSPC');
  let isClosed = false;
  const second = (async function* () {
    try {
      yield bytes('state, written twice');
    } finally {
      isClosed = true;
    }
  })();
  assert.deepEqual(await storage.save(place, second), first);
  assert.ok(isClosed);
  outage.end();
  const [file] = (await new SimpleSnapshotStorage(folder).loadLatest())?.files ?? [];
  assert.ok(file !== undefined);
  assert.deepEqual(await storage.read(file), bytes('state, written once'));
});

test('a corrupt snapshot is replaced when it is saved again', async (t) => {
  const folder = await temporaryFolder(t);
  const storage = new SimpleSnapshotStorage(folder);
  const place = { term: 1, index: 5 };
  for (const corrupt of ['snapshot.1_5', 'snapshot.1_5.md5']) {
    await storage.save(place, [bytes('state')]);
    await writeFile(join(folder, corrupt), 'stale');
    const saved = await storage.save(place, [bytes('state')]);
    assert.deepEqual(await storage.loadLatest(), saved);
    for (const file of saved.files) assert.deepEqual(await storage.read(file), bytes('state'));
  }
});

test('recognizes snapshot file names and no others', () => {
  assert.deepEqual(parseSnapshotFileName('snapshot.12_345'), { term: 12, index: 345 });
  for (const name of ['snapshot.1_2.md5', 'snapshot.1_2.tmp', 'snapshot.1', 'xsnapshot.1_2']) {
    assert.equal(parseSnapshotFileName(name), undefined);
  }
  assert.equal(parseSnapshotFileName('snapshot.1_99999999999999999999'), undefined);
});

test('a snapshot is not skipped because of a transient read error', async (t) => {
  const folder = await temporaryFolder(t);
  const disk = new Disk();
  const storage = new SimpleSnapshotStorage(folder, { fs: disk.mount() });
  for (const index of [1, 2]) await storage.save({ term: 1, index }, [bytes('x')]);
  for (const operation of ['list', 'stat', 'read'] as const) {
    const outage = disk.fail({ operation });
    await assert.rejects(storage.loadLatest(), { code: 'EIO' });
    outage.end();
    assert.equal((await storage.loadLatest())?.termIndex.index, 2);
  }
});

test('a failed snapshot write leaves no file behind', async (t) => {
  const folder = await temporaryFolder(t);
  const disk = new Disk();
  const storage = new SimpleSnapshotStorage(folder, { fs: disk.mount() });
  for (const operation of ['write', 'sync', 'rename'] as const) {
    const outage = disk.fail({ operation }, 'ENOSPC');
    await assert.rejects(storage.save({ term: 1, index: 3 }, [bytes('x')]), { code: 'ENOSPC' });
    outage.end();
    assert.deepEqual(await readdir(folder), []);
  }
});

test('the cleanup removes what a crash left of an older snapshot, and no other', async (t) => {
  const folder = await temporaryFolder(t);
  const storage = new SimpleSnapshotStorage(folder);
  const left = ['snapshot.1_2.tmp', 'snapshot.1_3.md5.tmp', 'snapshot.1_5.tmp', 'mine.tmp'];
  for (const name of left) await writeFile(join(folder, name), 'x');
  await storage.save({ term: 1, index: 4 }, [bytes('x')]);
  await storage.cleanup(1);
  const names = (await readdir(folder)).filter((name) => name.endsWith('.tmp'));
  assert.deepEqual(names.sort(), ['mine.tmp', 'snapshot.1_5.tmp']);
});
