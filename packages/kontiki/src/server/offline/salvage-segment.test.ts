import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryFolder } from '../../runtime/vfs/temporary-folder.test-support.js';
import { entryOf, TestLog } from '../../storage/log.test-support.js';
import { salvageSegment } from './salvage-segment.js';

test('a damaged byte of a segment costs only the entry that has it', async (t) => {
  const folder = await temporaryFolder(t);
  const written = await TestLog.open(folder);
  const all = [0, 1, 2, 3];
  written.log.append(
    all.map((index) => entryOf(1, index)),
    0,
  );
  await written.flushed();
  await written.log.close();
  const name = 'log_inprogress_0';
  const file = await readFile(join(folder, name));
  const intact = file.subarray(0, file.findLastIndex((byte) => byte !== 0) + 1);
  const indexesIn = (bytes: Uint8Array, as = name) =>
    salvageSegment(as, Buffer.concat([bytes, Buffer.alloc(8)])).map(({ index }) => index);
  assert.deepEqual(indexesIn(intact), all);
  assert.deepEqual(indexesIn(intact, 'log_1-2'), [1, 2]);
  assert.deepEqual(indexesIn(intact, 'raft-meta'), []);
  const lost = new Set<string>();
  for (let at = 0; at < intact.length; at++) {
    const damaged = Buffer.from(intact);
    damaged[at] ^= 0xff;
    const found = indexesIn(damaged);
    lost.add(`${all.filter((index) => !found.includes(index))}`);
  }
  assert.deepEqual([...lost], ['', '0', '1', '2', '3']);
});
