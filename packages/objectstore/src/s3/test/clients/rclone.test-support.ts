import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { assertFiles, writeFiles } from './files.test-support.js';
import { caFile, store, testBothProtocols } from './setting.test-support.js';

testBothProtocols('rclone sync and check', async ({ endpoint, bucket, folder, run }) => {
  const rclone = (...args: string[]) =>
    run('rclone', ['--ca-cert', caFile, '--retries', '1', ...args], {
      // rclone has its own option for this, and fails to start with both.
      AWS_CA_BUNDLE: '',
      RCLONE_CONFIG_STORE_TYPE: 's3',
      RCLONE_CONFIG_STORE_PROVIDER: 'Other',
      RCLONE_CONFIG_STORE_ENDPOINT: endpoint,
      RCLONE_CONFIG_STORE_ACCESS_KEY_ID: store.credentials.accessKeyId,
      RCLONE_CONFIG_STORE_SECRET_ACCESS_KEY: store.credentials.secretAccessKey,
    });
  const [first, second] = [`store:${bucket}/first`, `store:${bucket}/second`] as const;
  writeFiles(join(folder, 'up'));
  await rclone('sync', 'up', first);
  await rclone('check', 'up', first);
  await rclone('sync', first, second);
  // By default, only files from 200 MiB go in parts.
  await rclone('copy', '--s3-upload-cutoff', '5M', '--ignore-times', 'up', second);
  await rclone('sync', second, 'down');
  assertFiles(join(folder, 'down'));
  rmSync(join(folder, 'up', 'dir'), { recursive: true });
  await assert.rejects(rclone('check', 'up', first), /2 differences found/);
  await rclone('sync', 'up', first);
  assert.equal(await rclone('lsf', first), 'empty\nlarge\n');
  await rclone('purge', `store:${bucket}`);
});
