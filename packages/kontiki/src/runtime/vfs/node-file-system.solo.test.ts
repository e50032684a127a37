import assert from 'node:assert/strict';
import { randomBytes, randomFillSync } from 'node:crypto';
import { constants } from 'node:fs';
import {
  mkdtemp,
  open,
  readdir,
  readFile,
  readlink,
  realpath,
  rm,
  symlink,
  writeFile,
} from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { allocatePageAligned } from '../page-aligned.js';
import { Descriptor } from './descriptor.js';
import { systemCodeOf } from './errors.js';
import { nodeFileSystem } from './node-file-system.js';

const fs = nodeFileSystem();

async function folderOf(t: TestContext): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), 'kontiki-fs-'));
  t.after(() => rm(folder, { recursive: true, force: true }));
  return folder;
}

const bytes = (text: string) => new TextEncoder().encode(text);

test('buffers are written in order at a position, however many they are', async (t) => {
  const path = join(await folderOf(t), 'file');
  const file = await fs.open(path, 'wx+');
  await file.writev([bytes('ab')], 0);
  const many = Array.from({ length: 3000 }, (_, i) => bytes(String(i % 10)));
  await file.writev(many, 2);
  await file.writev([], 7);
  await file.datasync();
  await file.sync();
  assert.equal(await file.size(), 3002);
  const buffer = new Uint8Array(8);
  assert.equal(await file.read(buffer, 0), 8);
  assert.deepEqual(buffer, bytes('ab012345'));
  assert.equal(await file.read(buffer, 3000), 2);
  assert.equal(await file.read(buffer, 5000), 0);
  await file.close();
  await assert.rejects(fs.open(path, 'wx+'), (error) => systemCodeOf(error) === 'EEXIST');
});

/** Flags of this process' descriptors of a file (Linux). */
async function openFlags(path: string): Promise<number[]> {
  const found: number[] = [];
  for (const fd of await readdir('/proc/self/fd')) {
    const target = await readlink(`/proc/self/fd/${fd}`).catch(() => '');
    if (target !== path) continue;
    const [, octal] =
      /^flags:\s*(\d+)/m.exec(await readFile(`/proc/self/fdinfo/${fd}`, 'utf8')) ?? [];
    found.push(Number.parseInt(octal ?? '', 8));
  }
  return found;
}

test('writeThrough writes durably, even after a rename', async (t) => {
  const folder = await realpath(await folderOf(t));
  const file = await fs.open(join(folder, 'before'), 'wx+');
  await file.writev([bytes('abcdef')], 0);
  const path = join(folder, 'after');
  await fs.rename(join(folder, 'before'), path);
  await file.writeThrough?.([bytes('x'), bytes('yz')], 1);
  assert.equal(await readFile(path, 'utf8'), 'axyzef');
  if (process.platform === 'linux') {
    const flags = await openFlags(path);
    assert.equal(flags.filter((flag) => (flag & constants.O_DSYNC) !== 0).length, 1);
  }
  await file.close();
  if (process.platform === 'linux') assert.deepEqual(await openFlags(path), []);
});

const PAGE = 4096;
const pages = (count: number, isShared = false) =>
  randomFillSync(allocatePageAligned(count * PAGE, isShared));

test('writeUncached writes aligned and other buffers in any order', async (t) => {
  const path = join(await folderOf(t), 'file');
  const file = await fs.open(path, 'wx');
  const batches = [
    [pages(2), pages(1, true), randomBytes(PAGE), pages(1)],
    [pages(1), pages(2).subarray(0, PAGE + 1)],
    [pages(1)],
    [pages(1).subarray(1), pages(1)],
    [pages(3).subarray(PAGE)],
  ];
  let position = 0;
  for (const batch of batches) {
    await file.writeUncached?.(batch, position);
    position += Buffer.concat(batch).length;
  }
  await file.close();
  assert.ok((await readFile(path)).equals(Buffer.concat(batches.flat())));
});

test('writeUncached writes many large unaligned buffers at a time', async (t) => {
  const path = join(await folderOf(t), 'file');
  const file = await fs.open(path, 'wx');
  const size = 257 * PAGE;
  const content = randomBytes(20 * size + 1).subarray(1);
  const write = (n: number) =>
    file.writeUncached?.([content.subarray(n * size, (n + 1) * size)], n * size);
  await write(0);
  await Promise.all(Array.from({ length: 19 }, (_, n) => write(n + 1)));
  await file.close();
  assert.ok((await readFile(path)).equals(content));
});

test('writeUncached gathers the buffers of a large write into whole pages', async (t) => {
  const path = join(await folderOf(t), 'file');
  const file = await fs.open(path, 'wx');
  const parts = [12, 200 * PAGE, 0, 100 * PAGE - 28, 16].map((size) => randomBytes(size));
  const write = t.mock.method(Descriptor.prototype, 'write');
  await file.writeUncached?.(parts, 0);
  await file.close();
  assert.ok((await readFile(path)).equals(Buffer.concat(parts)));
  const direct = await open(path, constants.O_WRONLY | constants.O_DIRECT).catch(() => undefined);
  await direct?.close();
  if (process.platform !== 'linux' || direct === undefined) return t.skip('no direct I/O here');
  const lengths = write.mock.calls[0]?.arguments[0].map(({ length }) => length);
  assert.deepEqual(lengths, [256 * PAGE, 44 * PAGE]);
});

test('writeUncached uses direct I/O, and the cache if that is refused', async (t) => {
  const path = join(await realpath(await folderOf(t)), 'file');
  const file = await fs.open(path, 'wx');
  t.after(() => file.close());
  const direct = await open(path, constants.O_WRONLY | constants.O_DIRECT).catch(() => undefined);
  t.after(() => direct?.close());
  if (process.platform !== 'linux' || direct === undefined) return t.skip('no direct I/O here');
  // These fail with EINVAL unless the memory is aligned.
  for (const isShared of [false, true]) await direct.write(pages(128, isShared), 0, 128 * PAGE, 0);
  await direct.close();
  await file.truncate(0);
  const [first, second] = [pages(1), pages(1)];
  await file.writeUncached?.([first], 0);
  const flags = await openFlags(path);
  assert.equal(flags.filter((flag) => (flag & constants.O_DIRECT) !== 0).length, 1);
  const refusal = Object.assign(new Error('refused'), { code: 'EINVAL' });
  t.mock.method(Descriptor.prototype, 'write', () => Promise.reject(refusal), { times: 1 });
  await file.writeUncached?.([second], PAGE);
  await file.close();
  assert.ok((await readFile(path)).equals(Buffer.concat([first, second])));
  assert.deepEqual(await openFlags(path), []);
});

test('allocate extends a file with zeros, and truncate shortens it', async (t) => {
  const path = join(await folderOf(t), 'file');
  const file = await fs.open(path, 'wx+');
  await file.writev([bytes('abc')], 0);
  await file.allocate((1 << 20) + 5000);
  assert.equal(await file.size(), (1 << 20) + 5000);
  await file.allocate(10);
  assert.equal(await file.size(), (1 << 20) + 5000);
  await file.truncate(5);
  await file.close();
  assert.deepEqual(new Uint8Array(await readFile(path)), Uint8Array.of(97, 98, 99, 0, 0));
});

test('a link to a directory counts as a directory, and a dangling link does not', async (t) => {
  const folder = await folderOf(t);
  await fs.mkdir(join(folder, 'a'), { recursive: true });
  await symlink(join(folder, 'a'), join(folder, 'b'));
  await symlink(join(folder, 'missing'), join(folder, 'c'));
  const found = await fs.list(folder);
  const directories = found.filter(({ isDirectory }) => isDirectory).map(({ name }) => name);
  assert.deepEqual(directories.sort(), ['a', 'b']);
});

test('directories are made, listed, measured and removed', async (t) => {
  const folder = await folderOf(t);
  await fs.mkdir(join(folder, 'a', 'b'), { recursive: true });
  await writeFile(join(folder, 'a', 'f'), 'xyz');
  const found = await fs.list(join(folder, 'a'));
  assert.deepEqual(
    found.sort((x, y) => x.name.localeCompare(y.name)),
    [
      { name: 'b', isDirectory: true },
      { name: 'f', isDirectory: false },
    ],
  );
  assert.deepEqual(await fs.stat(join(folder, 'a', 'f')), { sizeBytes: 3, isDirectory: false });
  await fs.rename(join(folder, 'a', 'f'), join(folder, 'g'));
  await fs.syncDirectory(folder);
  assert.equal(await fs.exists(join(folder, 'a', 'f')), false);
  assert.equal(await fs.exists(join(folder, 'g', 'below')), false);
  assert.ok((await fs.freeBytes(folder)) > 0);
  assert.equal(await fs.isWritable(folder), true);
  assert.equal(await fs.isWritable(join(folder, 'missing')), false);
  await fs.removeTree(join(folder, 'a'));
  assert.equal(await fs.exists(join(folder, 'a')), false);
});

test('a file is closed after its pending operations have finished', async (t) => {
  const path = join(await folderOf(t), 'file');
  const file = await fs.open(path, 'wx+');
  const content = new Uint8Array(1 << 20).fill(7);
  const done: string[] = [];
  const writes = [0, 1, 2, 3].map(async (i) => {
    await file.writev([content], i << 20);
    await file.datasync();
    done.push('written');
  });
  const syncs = file.datasync().then(() => done.push('synced'));
  const closed = file.close().then(() => done.push('closed'));
  await Promise.allSettled([...writes, syncs, closed]);
  assert.equal((await readFile(path)).length, 4 << 20);
  assert.ok(done.indexOf('synced') < done.indexOf('closed'), done.join());
});
