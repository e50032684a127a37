import assert from 'node:assert/strict';
import { readdir, rm, truncate } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryFolder } from '../../runtime/vfs/temporary-folder.test-support.js';
import { entryOf, TestLog } from '../log.test-support.js';

const config = { endMarkerEnabled: true };

for (const lose of [rm, truncate]) {
  test(`a log whose last segment met ${lose.name} is refused`, async (t) => {
    const folder = await temporaryFolder(t);
    const first = await TestLog.open(folder, { config });
    first.log.append([entryOf(1, 0), entryOf(2, 1), entryOf(3, 2)], 0);
    await first.flushed();
    first.log.truncate(1, 1);
    await first.log.settled();
    await first.log.close();
    const second = await TestLog.open(folder, { config });
    second.log.append([entryOf(4, 1)], 0);
    await second.flushed();
    await second.log.close();
    assert.deepEqual(await readdir(folder), ['last-segment.1', 'log_0-0', 'log_inprogress_1']);

    await lose(join(folder, 'log_inprogress_1'));
    await assert.rejects(TestLog.open(folder, { config }), {
      code: 'KONTIKI_STORAGE_CORRUPTED',
      message: /the segment that starts at entry 1 was deleted or emptied/,
    });
    await (await TestLog.open(folder)).log.close();
    assert.deepEqual(await readdir(folder), ['log_0-0']);
  });
}
