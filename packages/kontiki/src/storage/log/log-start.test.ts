import assert from 'node:assert/strict';
import { test } from 'node:test';
import { StorageCorruptedError } from '../errors.js';
import { entryOf, TestLog } from '../log.test-support.js';
import { MemoryFileSystem } from '../memory-file-system.test-support.js';

test('a log with a gap after its snapshot is rejected, since entries are missing', async () => {
  const fs = new MemoryFileSystem();
  const config = { segmentSizeMaxBytes: 200, purgeGap: 1 };
  const log = await TestLog.open('/s', { fs, config });
  log.log.append(
    Array.from({ length: 10 }, (_, index) => entryOf(1, index)),
    0,
  );
  await log.flushed();
  const start = log.log.purge(6);
  assert.ok(start > 0);
  await log.log.close();
  await assert.rejects(TestLog.open('/s', { fs, config }), (error) => {
    assert.ok(error instanceof StorageCorruptedError);
    assert.match(error.message, /it is the first segment, and there is no snapshot$/);
    return true;
  });
  const options = { fs, config, snapshotIndex: start - 1 };
  assert.equal((await TestLog.open('/s', options)).log.startIndex, start);
});

test('a log that cannot make its last entries durable is refused, and keeps no file', async () => {
  const fs = new MemoryFileSystem();
  const log = await TestLog.open('/s', { fs });
  log.log.append([entryOf(1, 0)], 0);
  await log.flushed();
  await log.log.close();
  fs.fault = (operation) => (operation === 'datasync' ? 'EIO' : undefined);
  await assert.rejects(TestLog.open('/s', { fs }), /EIO/);
  assert.equal(fs.openFiles, 0);
});

test('unrecoverable corruption is not truncated under any policy', async () => {
  const fs = new MemoryFileSystem();
  const log = await TestLog.open('/s', { fs, config: { segmentSizeMaxBytes: 400 } });
  for (let index = 0; index < 30; index++) {
    log.log.append([entryOf(1, index)], 0);
    await log.flushed();
  }
  await log.log.close();
  const names = (await fs.list('/s')).map(({ name }) => name).filter((name) => /-/.test(name));
  const [first, second] = names.sort();
  assert.ok(second !== undefined, 'there are several closed segments');
  const path = `/s/${first}`;
  const corrupt = fs.contentOf(path)?.slice() ?? new Uint8Array(0);
  corrupt[150] = (corrupt[150] ?? 0) ^ 1;
  fs.setFile(path, corrupt);
  for (const corruptionPolicy of ['WARN_AND_RETURN', 'EXCEPTION'] as const) {
    await assert.rejects(TestLog.open('/s', { fs, config: { corruptionPolicy } }), (error) => {
      assert.ok(error instanceof StorageCorruptedError);
      assert.equal(error.file, path);
      return true;
    });
    assert.deepEqual(fs.contentOf(path), corrupt);
  }
});

test('truncated entries left in a file do not come back: the file name gives its end', async () => {
  const fs = new MemoryFileSystem();
  const log = await TestLog.open('/s', { fs });
  const entries = Array.from({ length: 6 }, (_, index) => entryOf(1, index));
  log.log.append(entries, 0);
  await log.flushed();
  const before = fs.contentOf('/s/log_inprogress_0')?.slice();
  log.log.truncate(3, 1);
  await log.log.settled();
  await log.log.close();
  const path = '/s/log_0-2';
  assert.ok(before !== undefined && before.length > (fs.contentOf(path)?.length ?? Infinity));
  fs.setFile(path, before);
  const found = await (await TestLog.open('/s', { fs })).entries();
  assert.deepEqual(
    found.map(({ index }) => index),
    [0, 1, 2],
  );
});

test('a short log tail after the snapshot is cached at startup', async () => {
  for (const [logBytes, isKept] of [
    [20, true],
    [10_000, false],
  ] as const) {
    const fs = new MemoryFileSystem();
    const log = await TestLog.open('/s', { fs });
    // Each term has a segment of its own.
    log.log.append([entryOf(1, 0), entryOf(1, 1), entryOf(2, 2, logBytes), entryOf(2, 3)], 0);
    log.log.append([entryOf(2, 4, logBytes)], 0);
    await log.flushed();
    await log.log.close();
    const { log: again } = await TestLog.open('/s', { fs, snapshotIndex: 0 });
    const cached = [0, 1, 2, 3, 4].map((index) => again.getCached(index));
    const kept = isKept ? [undefined, 1, 2, 3, 4] : Array(5).fill(undefined);
    assert.deepEqual(
      cached.map((entry) => entry?.index),
      kept,
    );
    if (isKept) assert.deepEqual(cached[4], entryOf(2, 4, logBytes));
    await again.close();
  }
});

test('a power failure between two segments loses no entry, whichever name it leaves', async () => {
  const fs = new MemoryFileSystem();
  const log = await TestLog.open('/s', { fs });
  log.log.append([entryOf(1, 0)], 0);
  await log.flushed();
  await log.log.close();
  // The first one was to be `log_0-0`.
  fs.setFile('/s/log_inprogress_1', new Uint8Array(0));
  const again = await TestLog.open('/s', { fs });
  assert.equal(again.log.lastIndex, 0);
  again.log.append([entryOf(2, 1)], 0);
  await again.flushed();
  assert.equal(again.flushes.at(-1)?.flushed.index, 1);
  await again.log.close();
});
