import assert from 'node:assert/strict';
import { readdir } from 'node:fs/promises';
import { test } from 'node:test';
import { temporaryFolder } from '../../runtime/vfs/temporary-folder.test-support.js';
import { Disk } from '../../testing/faults/index.js';
import { entryOf, TestLog } from '../log.test-support.js';
import { parseSegmentName } from './segment-format.js';

/** Where the files of the log start, in order. */
async function startsIn(folder: string): Promise<number[]> {
  const names = (await readdir(folder)).map(parseSegmentName);
  return names.map((name) => name?.startIndex ?? -1).sort((a, b) => a - b);
}

test('the next purge removes the segments that a failed one left, without a gap', async (t) => {
  const folder = await temporaryFolder(t);
  const disk = new Disk();
  const config = { segmentSizeMaxBytes: 150, purgeGap: 1 };
  const opened = await TestLog.open(folder, { fs: disk.mount(), config });
  const { log } = opened;
  log.append(
    Array.from({ length: 20 }, (_, i) => entryOf(1, i)),
    0,
  );
  await log.settled();
  const all = await startsIn(folder);
  assert.ok(all.length >= 8);
  for (const operation of ['unlink', 'syncDirectory'] as const) {
    const outage = disk.fail({ operation });
    const start = log.startIndex;
    assert.ok(log.purge(start + 4) > start);
    await log.settled();
    outage.end();
    const left = await startsIn(folder);
    assert.deepEqual(left, all.slice(all.length - left.length), 'the lowest go first');
    assert.ok((left[0] ?? 0) < log.startIndex);
  }
  assert.deepEqual(opened.failures, []);
  log.purge(log.startIndex + 4);
  await log.settled();
  assert.equal((await startsIn(folder))[0], log.startIndex);
  await log.close();
});
