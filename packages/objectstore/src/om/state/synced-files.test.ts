import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createOpenKey, extendOpenKey } from './allocations.js';
import { usageOf } from './buckets.js';
import { blocksOf } from './content.js';
import { findSlot } from './entries.js';
import { MemoryRows } from './memory-rows.test-support.js';
import { growFile, setBlocks, syncBlocks, writableFile } from './synced-files.js';
import type { NewVersion } from './versions.js';

const blockOf = (localId: number, length: number) => ({
  containerId: 2,
  localId,
  length,
  commitSequenceId: 0,
});

/** An empty file, whose open key has the blocks 1 to 3. */
async function openFile(version: Partial<NewVersion> = {}) {
  const rows = new MemoryRows();
  const bucket = rows.newBucket({ objectLock: {} });
  const openId = createOpenKey(rows, 100, 0, {});
  await extendOpenKey(rows, openId, [blockOf(1, 0), blockOf(2, 0), blockOf(3, 0)], 0);
  await rows.write(bucket, 'k', { openId, size: 0, data: undefined, ...version });
  const file = () => writableFile(rows, bucket, { key: 'k', openId, timeMs: 5 });
  return {
    rows,
    bucket,
    file,
    /** Takes the length of each block, and returns those that the file has then. */
    async sync(...lengths: number[]): Promise<number[]> {
      const blocks = lengths.map((length, at) => blockOf(at + 1, length));
      await syncBlocks(rows, await file(), { size: 0, blocks }, 5);
      return (await blocksOf(rows, (await findSlot(rows, bucket, 'k'))?.row?.data)).map(
        ([, , length]) => length,
      );
    },
  };
}

test('a sync adds blocks or lengthens the last, and a late one changes nothing', async () => {
  const { rows, bucket, sync } = await openFile();
  assert.deepEqual(
    [await sync(0), await sync(4), await sync(6, 0), await sync(5)],
    [[], [4], [6], [6]],
  );
  assert.deepEqual([await sync(8, 0, 2), await sync(9)], Array(2).fill([8, 2]));
  assert.deepEqual([await usageOf(rows, bucket.id), rows.freed()], [{ bytes: 10, keys: 1 }, []]);
});

test('only more bytes in its last block make a file grow', async () => {
  const { rows, file, sync } = await openFile();
  const changes = async (localId: number, length: number) => {
    const before = await file();
    return (await growFile(rows, before, blockOf(localId, length), 5)) !== before.row;
  };
  assert.equal(await changes(1, 9), false);
  await sync(4, 4);
  assert.deepEqual(
    [await changes(1, 9), await changes(2, 4), await changes(2, 5)],
    [false, false, true],
  );
});

test('a block that a file gives up is freed, and those that it keeps are not (O-62)', async () => {
  const { rows, file, sync } = await openFile();
  await sync(4, 4, 4);
  assert.equal((await setBlocks(rows, await file(), [blockOf(1, 4), blockOf(2, 3)], 5)).size, 7);
  assert.deepEqual(rows.freed(), [3]);
});

test('a writer cannot change a file that was overwritten or is locked', async () => {
  await assert.rejects((await openFile({ openId: undefined })).file, { reason: 'NoSuchKey' });
  await assert.rejects((await openFile({ lock: { hasLegalHold: true } })).file, {
    details: { isLocked: true },
  });
});
