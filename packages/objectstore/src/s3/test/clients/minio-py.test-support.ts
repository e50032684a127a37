import assert from 'node:assert/strict';
import { fileURLToPath } from 'node:url';
import { testEachRoute } from './minio-setting.test-support.js';

const SCRIPT = fileURLToPath(new URL('./testdata/use-minio.py', import.meta.url));

testEachRoute("MinIO's SDK for Python", async ({ sh }) => {
  assert.match(await sh('python "$SCRIPT" 2>&1', { SCRIPT }), /^Ran 7 tests.*\n\nOK$/m);
});
