import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runPage } from './lib/page.mjs';

process.env.AWS_EC2_METADATA_DISABLED = 'true';

test("the quick start's test talks S3 to an embedded store, and exits", async (t) => {
  assert.match(await runPage(t, 'objectstore/quick-start.md', 'store.test.mjs'), /^hello$/m);
});

test("the client page's program runs", async (t) => {
  const output = await runPage(t, 'objectstore/client.md', 'client.mjs');
  assert.equal(output, '23 bytes are durable\nsecond of 23\n2026/q4.txt\n');
});
