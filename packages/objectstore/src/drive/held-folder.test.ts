import { deepEqual, equal, rejects } from 'node:assert/strict';
import { existsSync, rmSync } from 'node:fs';
import { test } from 'node:test';
import { nodeRuntime } from 'kontiki';
import { replaceFile } from '../common/files.js';
import { machineFileSystem } from '../rpc/file-system.js';
import { Drive } from './drive.js';
import { FolderPath } from './held-folder.js';
import { filesIn, fill, mountOver, ON_LINUX, temporaryFolder } from './late-mount.test-support.js';

const FILES = { mark: 'old', '1.pack': 'pack', 'tree/1.block': 'block' };

async function held() {
  const root = temporaryFolder();
  const path = `${root.path}/disk`;
  fill(path, FILES);
  const drive = new Drive({
    path,
    runtime: nodeRuntime(),
    timeoutMs: 600_000,
    maxRunning: () => 1,
  });
  const folder = await new FolderPath(path, drive, machineFileSystem()).hold();
  const dispose = () => folder.release().then(root[Symbol.dispose]);
  return { path, folder, fs: folder.fs, [Symbol.asyncDispose]: dispose };
}

test('no change reaches a drive that is mounted over a held folder (O-80d)', ON_LINUX, async () => {
  await using bed = await held();
  const { path, folder, fs } = bed;
  equal(await folder.isAtPath(), true);
  const foreign = mountOver(path, FILES);
  await replaceFile(fs, `${path}/mark`, Buffer.from('new'));
  await fs.unlink(`${path}/1.pack`);
  await fs.removeTree(`${path}/tree`);
  await fs.mkdir(`${path}/a/b`, { recursive: true });
  await (await fs.tryLock(`${path}/lock`, '7'))?.release();
  deepEqual(filesIn(path), foreign);
  deepEqual(filesIn(`${path}.hidden`), {
    mark: 'new',
    a: 'a folder',
    'a/b': 'a folder',
    lock: '7',
  });
  equal(await folder.isAtPath(), false);
});

test('a folder that was given up refuses queued changes, and open files too (O-80e)', async () => {
  await using bed = await held();
  const { path, folder, fs } = bed;
  const before = filesIn(path);
  const file = await fs.open(`${path}/1.pack`, 'r+');
  const running = fs.exists(path);
  const queued = [
    fs.unlink(`${path}/1.pack`),
    fs.removeTree(`${path}/tree`),
    fs.rename(`${path}/mark`, `${path}/other`),
    fs.mkdir(`${path}/new`, { recursive: false }),
    fs.open(`${path}/mark`, 'w'),
    fs.tryLock(`${path}/lock`, ''),
    file.writev([Buffer.from('x')], 0),
    file.writeThrough!([Buffer.from('x')], 0),
    file.writeUncached!([Buffer.from('x')], 0),
    file.truncate(0),
    file.allocate(100),
  ];
  folder.giveUp();
  await Promise.all([running, ...queued.map((one) => rejects(one, { code: 'EROFS' }))]);
  await file.close();
  deepEqual(filesIn(path), before);
});

test('a held folder that was removed stays away, and errors name its path', ON_LINUX, async () => {
  await using bed = await held();
  rmSync(bed.path, { recursive: true });
  const message = `ENOENT: no such file or directory, mkdir '${bed.path}/a'`;
  await rejects(bed.fs.mkdir(`${bed.path}/a/b`, { recursive: true }), { message });
});

test('a pin outlasts its running operations, and takes no further one', ON_LINUX, async () => {
  using root = temporaryFolder();
  const pin = await machineFileSystem().pin(root.path);
  await Promise.all([pin.fs.mkdir(`${root.path}/a/b/c`, { recursive: true }), pin.release()]);
  equal(existsSync(`${root.path}/a/b/c`), true);
  await rejects(pin.fs.removeTree(`${root.path}/a`), /was released/);
});
