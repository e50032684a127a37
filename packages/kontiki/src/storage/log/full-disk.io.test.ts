import assert from 'node:assert/strict';
import { test } from 'node:test';
import { temporaryFolder } from '../../runtime/vfs/temporary-folder.test-support.js';
import { Disk } from '../../testing/faults/index.js';
import { entryOf, TestLog } from '../log.test-support.js';

test('a disk too full for preallocation still accepts entries', async (t) => {
  const folder = await temporaryFolder(t);
  const disk = new Disk();
  const log = await TestLog.open(folder, { fs: disk.mount() });
  let index = 0;
  const append = async (logBytes: number) => {
    log.log.append([entryOf(1, index++, logBytes)], 0);
    await log.until(() => log.log.flushIndex === index - 1 || log.failures.length > 0);
  };
  for (let i = 0; i < 5; i++) await append(50_000);
  // The next preallocation step equals the current size.
  disk.fill(100_000);
  for (let i = 0; i < 30; i++) await append(100);
  assert.deepEqual(log.failures, []);
  await log.log.close();
  const again = await TestLog.open(folder);
  assert.equal(again.log.lastIndex, index - 1);
  await again.log.close();
});
