import assert from 'node:assert/strict';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryFolder } from '../../runtime/vfs/temporary-folder.test-support.js';
import { Disk } from '../../testing/faults/index.js';
import { RaftLogIOException, StorageCorruptedError } from '../errors.js';
import { entryOf, TestLog } from '../log.test-support.js';
import { MemoryFileSystem } from '../memory-file-system.test-support.js';
import { SYNC_FAILURE_MARKER } from './sync-failure-marker.js';

const EIO = Object.assign(new Error('EIO'), { code: 'EIO' });

const later = () => new Promise<void>((resolve) => setTimeout(resolve, 50));

/** A promise and its resolve function. */
function gate() {
  let open = (): void => undefined;
  const opened = new Promise<void>((resolve) => {
    open = resolve;
  });
  return { open: () => open(), opened };
}

test('a write concurrent with a failed fsync leaves no gap for the next start', async (t) => {
  const folder = await temporaryFolder(t);
  const disk = new Disk();
  const config = { asyncFlushEnabled: true };
  const log = await TestLog.open(folder, { fs: disk.mount(), config });
  log.log.append([entryOf(1, 0)], 0);
  await log.flushed();
  const [sync, write, writing, cut] = [gate(), gate(), gate(), gate()];
  let syncs = 0;
  disk.intercept({ operation: 'sync' }, async () => {
    if (++syncs > 1) return later();
    await sync.opened;
    throw EIO;
  });
  disk.intercept({ operation: 'truncate' }, () => cut.open());
  let writes = 0;
  disk.intercept({ operation: 'write' }, async () => {
    if (++writes !== 2) return;
    writing.open();
    await write.opened;
  });
  // Two generations make two writes; the second begins during the first one's fsync.
  log.log.append([entryOf(1, 1, 2_000)], 0);
  log.log.append([entryOf(1, 2)], 1);
  await writing.opened;
  sync.open();
  await log.failed();
  // A truncation at this point would happen before the write completes.
  await Promise.race([cut.opened, later()]);
  write.open();
  await log.log.close();
  const again = await TestLog.open(folder);
  assert.ok(again.log.lastIndex >= 0);
  await again.log.close();
});

test('bytes lost by a failed fsync are truncated or marked once the disk recovers', async (t) => {
  const folder = await temporaryFolder(t);
  const disk = new Disk();
  const log = await TestLog.open(folder, { fs: disk.mount() });
  log.log.append([entryOf(1, 0)], 0);
  await log.flushed();
  // Both the truncation and the marker fail a few times.
  let failures = 9;
  disk.intercept({ operation: ['sync', 'truncate', 'open'] }, () => {
    if (failures-- > 0) throw EIO;
  });
  log.log.append([entryOf(1, 1)], 0);
  await log.failed();
  await log.log.close();
  assert.ok(failures < 0);
  const again = await TestLog.open(folder);
  assert.equal(again.log.lastIndex, 0);
  await again.log.close();
});

test('a partial write that could not be truncated is not corruption', async (t) => {
  const folder = await temporaryFolder(t);
  const disk = new Disk();
  const log = await TestLog.open(folder, { fs: disk.mount() });
  log.log.append([entryOf(1, 0)], 0);
  await log.flushed();
  const path = join(folder, 'log_inprogress_0');
  const begun = Buffer.concat([await readFile(path), Buffer.from([40, 8, 1]), Buffer.alloc(60)]);
  disk.intercept({ operation: 'write' }, async ({ path: written }) => {
    if (!written.endsWith('log_inprogress_0')) return;
    await writeFile(path, begun);
    throw EIO;
  });
  const outage = disk.intercept({ operation: 'truncate' }, () => {
    throw EIO;
  });
  log.log.append([entryOf(1, 1)], 0);
  await log.failed();
  await log.log.close();
  outage.end();
  const mark = join(folder, SYNC_FAILURE_MARKER);
  const [fileName, durableBytes] = (await readFile(mark, 'utf8')).trim().split(' ');
  // With the marker one byte later, the entry would count as acknowledged.
  await writeFile(mark, `${fileName} ${Number(durableBytes) + 1}\n`);
  await assert.rejects(TestLog.open(folder), StorageCorruptedError);
  await writeFile(mark, `${fileName} ${durableBytes}\n`);
  const again = await TestLog.open(folder);
  assert.equal(again.log.lastIndex, 0);
  await again.log.close();
  await assert.rejects(readFile(mark), { code: 'ENOENT' });
});

test('a disk error at startup is reported, and the next start finds all entries', async (t) => {
  const folder = await temporaryFolder(t);
  const log = await TestLog.open(folder);
  log.log.append([entryOf(1, 0)], 0);
  await log.flushed();
  await log.log.close();
  const disk = new Disk();
  for (const operation of ['list', 'stat', 'open', 'read', 'sync'] as const) {
    let isFirst = true;
    const outage = disk.intercept({ operation }, () => {
      if (isFirst) {
        isFirst = false;
        throw EIO;
      }
    });
    await assert.rejects(TestLog.open(folder, { fs: disk.mount() }), RaftLogIOException);
    outage.end();
  }
  const again = await TestLog.open(folder, { fs: disk.mount() });
  assert.equal(again.log.lastIndex, 0);
  await again.log.close();
});

test('a truncation whose fsync has failed is made durable before the file is renamed', async () => {
  const fs = new MemoryFileSystem();
  const log = await TestLog.open('/s', { fs });
  log.log.append([entryOf(1, 0), entryOf(1, 1), entryOf(2, 2)], 0);
  await log.flushed();
  const calls: string[] = [];
  fs.fault = (operation, path) => {
    if (!path.endsWith('log_0-1')) return undefined;
    calls.push(operation);
    return operation === 'sync' && calls.indexOf('sync') === calls.length - 1 ? EIO : undefined;
  };
  log.log.truncate(1, 1);
  await log.failed();
  await log.log.close();
  const beforeRestart = calls.length;

  const again = await TestLog.open('/s', { fs });
  assert.equal(again.log.lastIndex, 0);
  const changes = calls.slice(beforeRestart).filter((call) => /truncate|sync|rename/.test(call));
  assert.deepEqual(changes, ['truncate', 'sync', 'rename']);
  await again.log.close();
});
