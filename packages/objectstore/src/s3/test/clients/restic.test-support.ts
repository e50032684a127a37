import assert from 'node:assert/strict';
import { join } from 'node:path';
import { assertFiles, writeFiles } from './files.test-support.js';
import { caFile, testBothProtocols } from './setting.test-support.js';

testBothProtocols('restic backup, check and restore', async ({ endpoint, bucket, folder, run }) => {
  const restic = (...args: string[]) =>
    run('restic', ['--cacert', caFile, '--no-cache', ...args], {
      RESTIC_REPOSITORY: `s3:${endpoint}/${bucket}`,
      RESTIC_PASSWORD: 'for this test',
    });
  writeFiles(join(folder, 'up'));
  await restic('init');
  await restic('backup', 'up');
  assert.match(await restic('check', '--read-data'), /no errors were found/);
  await restic('restore', 'latest', '--target', 'down');
  assertFiles(join(folder, 'down', 'up'));
  await restic('forget', 'latest', '--prune');
});
