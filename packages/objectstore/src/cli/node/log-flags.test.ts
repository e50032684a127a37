import assert from 'node:assert/strict';
import { test } from 'node:test';
import { auditOptionsOf } from './log-flags.js';

function optionsOf(variables, flags = {}) {
  const { env } = process;
  process.env = Object.fromEntries(
    Object.entries(variables).map(([name, value]) => [`MINIO_AUDIT_WEBHOOK_${name}`, value]),
  );
  try {
    return auditOptionsOf(flags);
  } finally {
    process.env = env;
  }
}

test("MinIO's variables name audit webhooks, which get one record at a time by default", () => {
  const url = 'http://127.0.0.1:9/';
  assert.equal(optionsOf({ ENABLE: 'off', ENDPOINT: url }), undefined);
  const variables = { ENABLE: '"on"', ENDPOINT: url, ENABLE_B: 'on', ENDPOINT_B: `${url}b` };
  assert.deepEqual(optionsOf({ ...variables, AUTH_TOKEN: 't', BATCH_SIZE_B: '5' }).webhooks, [
    { url, token: 't', batchSize: 1 },
    { url: `${url}b`, token: undefined, batchSize: 5 },
  ]);
  assert.throws(() => optionsOf({ ENABLE: 'on # now' }), /must be on or off/);
  assert.throws(() => optionsOf({ ENABLE_A: 'on', ENDPOINT: url }), /needs .*ENDPOINT_A/);
});
