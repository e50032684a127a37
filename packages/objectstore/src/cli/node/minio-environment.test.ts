import assert from 'node:assert/strict';
import { test } from 'node:test';
import { minioSettings } from './minio-environment.js';

test("MinIO's expiry of uploads is read or refused, and never made shorter", (t) => {
  t.after(() => delete process.env['MINIO_API_STALE_UPLOADS_EXPIRY']);
  const read = (text: string) => {
    process.env['MINIO_API_STALE_UPLOADS_EXPIRY'] = text;
    return minioSettings()[0]?.[1];
  };
  assert.deepEqual(['24h', " '24h0m0s'", '1d', '23.5h30m'].map(read), Array(4).fill('86400000'));
  assert.deepEqual(['', '0', '0s'].map(read), Array(3).fill(undefined));
  for (const text of ['24', '1w', '1M', '5000ms', '1h 30m', '-1h', 'off', '1,5h', '0.1s']) {
    assert.throws(() => read(text), /STALE_UPLOADS_EXPIRY must be a time/, text);
  }
});
