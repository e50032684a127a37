import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NULL_LOGGER } from '#src/common/logger.js';
import { nodeFileSystem, nodeRuntime } from '#src/runtime/index.js';
import { systemCodeOf } from '#src/runtime/vfs/errors.js';
import { NoSpaceError, RaftLogIOException } from '#src/storage/errors.js';
import { entryOf, TestLog } from '#src/storage/log.test-support.js';
import { openStorage } from '#src/storage/meta/storage-directory.js';
import { DriveBed, whyNoDrives } from '../drives/bed.js';

const GROUP = '02511d47-d67c-49a3-9011-abb3109a44c1';
const skip = whyNoDrives();

function folderWith(bed: DriveBed, freeBytes: number): string {
  const drive = bed.add({ sizeBytes: 2 ** 24 });
  drive.fill(freeBytes);
  return drive.folder;
}

test('a full drive is reported as ENOSPC', { skip }, async () => {
  using bed = new DriveBed();
  const file = await nodeFileSystem().open(`${folderWith(bed, 65_536)}/file`, 'w');
  const writing = file.writev([new Uint8Array(40_000), new Uint8Array(40_000)], 0);
  await assert.rejects(writing, (error) => systemCodeOf(error) === 'ENOSPC');
  await file.close();
});

test('a full drive fails the log with a typed error and loses no entry', { skip }, async () => {
  using bed = new DriveBed();
  const volume = folderWith(bed, 2 ** 20);
  const open = () =>
    openStorage({
      volumes: [volume],
      groupUuid: GROUP,
      startupOption: 'RECOVER',
      freeSpaceMinBytes: 0,
      fs: nodeFileSystem(),
      runtime: nodeRuntime(),
      logger: NULL_LOGGER,
    });
  const storage = await open();
  const log = await TestLog.open(storage.currentDirectory);
  let index = 0;
  while (log.failures.length === 0) {
    log.log.append([entryOf(1, index++, 10_000)], 0);
    await log.until(() => log.log.flushIndex === index - 1 || log.failures.length > 0);
  }
  assert.ok(log.failures[0]?.error instanceof NoSpaceError);
  assert.throws(() => log.log.append([entryOf(1, index)], 0), RaftLogIOException);
  const acknowledged = log.log.flushIndex;
  assert.ok(acknowledged > 20);
  await log.log.close();
  // Writing the term and vote needs space too; the old value stays intact.
  await assert.rejects(
    storage.persistMetadata({ term: 5, votedFor: 'x'.repeat(2_000_000) }),
    (error) => error instanceof Error,
  );
  await storage.close();

  const again = await open();
  assert.deepEqual(again.metadata, { term: 0, votedFor: undefined });
  const reopened = await TestLog.open(again.currentDirectory);
  assert.ok(reopened.log.lastIndex >= acknowledged);
  const entries = await reopened.entries();
  assert.deepEqual(
    entries.slice(0, acknowledged + 1),
    Array.from({ length: acknowledged + 1 }, (_, i) => entryOf(1, i, 10_000)),
  );
  await reopened.log.close();
  await again.close();
});
