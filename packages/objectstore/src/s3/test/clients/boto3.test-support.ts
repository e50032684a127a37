import assert from 'node:assert/strict';
import { fileURLToPath } from 'node:url';
import { testBothProtocols } from './setting.test-support.js';

const SCRIPT = fileURLToPath(new URL('./testdata/use-boto3.py', import.meta.url));

testBothProtocols('boto3 transfers, lists, presigns and versions', async ({ bucket, run }) => {
  assert.equal(await run('python', [SCRIPT, bucket]), 'done\n');
});
