import assert from 'node:assert/strict';
import { mkdir, rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryFolder } from '../../runtime/vfs/temporary-folder.test-support.js';
import { entryOf, TestLog } from '../../storage/log.test-support.js';
import { readStoredLog } from './read-stored-log.js';

test('the last entry is found although the last segment is empty', async (t) => {
  const folder = await temporaryFolder(t);
  const current = join(folder, 'current');
  await mkdir(current);
  const written = await TestLog.open(current);
  written.log.append([entryOf(1, 0), entryOf(1, 1)], 0);
  await written.flushed();
  await written.log.close();
  await rename(join(current, 'log_inprogress_0'), join(current, 'log_0-1'));
  await writeFile(join(current, 'log_inprogress_2'), '');
  const log = await readStoredLog(folder, { from: 2 });
  assert.deepEqual(log, { entries: [], last: { term: 1, index: 1 } });
});
