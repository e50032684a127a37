import assert from 'node:assert/strict';
import { fileURLToPath } from 'node:url';
import { testEachRoute } from './minio-setting.test-support.js';

const SCRIPT = fileURLToPath(new URL('./testdata/use-minio.mjs', import.meta.url));

testEachRoute("MinIO's SDK for JavaScript", async ({ sh }) => {
  const env = {
    SCRIPT,
    CLIENT_BIN: process.env['CLIENT_BIN'] ?? '',
    THREAD_LIFE_MS: process.env['KONTIKI_TEST_THREAD_LIFE_MS'] ?? '0',
  };
  assert.match(await sh('node --test-reporter=tap "$SCRIPT"', env), /^# pass 6$/m);
});
