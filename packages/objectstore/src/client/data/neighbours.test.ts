import assert from 'node:assert/strict';
import { test } from 'node:test';
import { StoreError } from '../../model/errors.js';
import { runsOf } from './neighbours.js';

const { signal } = new AbortController();
/** A block's container is its file, and its id is its position there. */
const block = (containerId: number, localId: number, length = 4096) => ({
  containerId,
  localId,
  length,
  commitSequenceId: 0,
});
const local = {
  async place({ block: { containerId, localId, length } }) {
    if (containerId === 9) throw new StoreError('Unavailable', 'the disk hangs');
    return { path: `${containerId}`, offset: localId, slices: [[0, length, 'CRC32C', length, '']] };
  },
};
const shapes = async (blocks) =>
  (await runsOf(local, blocks, signal)).map(({ place, start, end, members }) => [
    `${place.path}: ${start}-${end}`,
    members.map(({ at }) => at),
  ]);

test('small blocks that are close together in one file share a read', async () => {
  const others = [undefined, block(1, 9000, 100_000), block(1, 500_000), block(2, 8192)];
  assert.deepEqual(await shapes([block(1, 5000), block(1, 0), ...others]), [
    ['1: 0-9096', [1, 0]],
    ['1: 500000-504096', [4]],
    ['2: 8192-12288', [5]],
  ]);
});

test('a read has at most 1 MiB, and a failure leaves the later blocks to the caller', async () => {
  const blocks = Array.from({ length: 320 }, (_, n) => block(1, 4096 * n));
  const runs = await shapes([...blocks, block(9, 0), block(2, 0)]);
  assert.deepEqual(
    runs.map(([range]) => range),
    ['1: 0-1048576', '1: 1048576-1310720'],
  );
});
