import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checksumOf, MalformedFile } from './bytes.js';
import { verifyTable } from './table-file.js';

const MAGIC = [...Buffer.from('57fb808b247547db', 'hex')];
/** The end of a block with one restart point. */
const RESTARTS = [0, 0, 0, 0, 1, 0, 0, 0];

function blockOf(content: number[], isCompressed = false): number[] {
  const typed = Buffer.from([...content, Number(isCompressed)]);
  const checksum = Buffer.alloc(4);
  checksum.writeUInt32LE(checksumOf(typed));
  return [...typed, ...checksum];
}

/** A table with one data block of three bytes at its start, no filter, and this index. */
function tableOf(index: number[], isCompressed = false): Buffer {
  const blocks = [...blockOf([7, 8, 9]), ...blockOf(RESTARTS), ...blockOf(index, isCompressed)];
  const handles = [8, RESTARTS.length, 21, index.length];
  return Buffer.from([...blocks, ...handles, ...Array(36).fill(0), ...MAGIC]);
}

/** An entry of the index with the key `k`. */
const entryOf = (offset: number, size: number): number[] => [0, 1, 2, 107, offset, size];

/** The complaint about a table. */
async function faultOf(table: Buffer): Promise<string> {
  try {
    await verifyTable({ read: async (bytes, at) => table.copy(bytes, 0, at) }, table.length);
    return 'none';
  } catch (error) {
    if (error instanceof MalformedFile) return error.message;
    throw error;
  }
}

test('a table needs its footer, and each block that it names within the file', async () => {
  const table = tableOf([...entryOf(0, 3), ...RESTARTS]);
  assert.equal(await faultOf(table), 'none');
  assert.equal(await faultOf(table.subarray(0, -1)), 'has no footer');
  assert.equal(await faultOf(table.subarray(-47)), 'has no footer');
  assert.equal(await faultOf(table.subarray(-48)), 'fails the checksum of the block at byte 8');
  const beyond = tableOf([...entryOf(1, table.length - 5), ...RESTARTS]);
  assert.equal(await faultOf(beyond), 'fails the checksum of the block at byte 1');
  assert.equal(await faultOf(table.fill(0, 0, 1)), 'fails the checksum of the block at byte 0');
});

test('an index is read through each kind of literal and copy of its compression', async () => {
  // The index has 12 good entries, and then one whose offset shows that it was reached intact.
  const entry = entryOf(0, 3);
  const last = [...entryOf(5, 3), ...RESTARTS];
  const compressed = [
    [13 * entry.length + RESTARTS.length],
    [(6 - 1) << 2, ...entry],
    [((6 - 4) << 2) | 1, 6],
    [((54 - 1) << 2) | 2, 12, 0],
    [((6 - 1) << 2) | 3, 6, 0, 0, 0],
    [60 << 2, last.length - 1, ...last],
  ];
  const fault = await faultOf(tableOf(compressed.flat(), true));
  assert.equal(fault, 'fails the checksum of the block at byte 5');
});
