import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  isBrowserOff,
  minioDeclarations,
  minioSettings,
  switchWarnings,
} from './minio-environment.js';
import { declarationsOf } from './start-options.js';

function setVariables(t, variables) {
  Object.assign(process.env, variables);
  t.after(() => {
    for (const name of Object.keys(variables)) delete process.env[name];
  });
}

test('a start names each switch that is neither on nor off', async (t) => {
  setVariables(t, {
    MINIO_IDENTITY_OPENID_ENABLE_imported: 'on # for the staff',
    MINIO_NOTIFY_WEBHOOK_ENABLE_A: 'onn',
    MINIO_NOTIFY_WEBHOOK_ENABLE_B: 'off',
    MINIO_BROWSER: 'off # too risky',
  });
  const logged = [];
  await declarationsOf({}, { log: (_, text) => logged.push(text) });
  const named = logged.flatMap((text) => {
    const [, name, effect] = /^(\w+) must be on or off.*counts as (\w+)/.exec(text) ?? [];
    return name ? `${name} ${effect}` : [];
  });
  assert.deepEqual(named.sort(), [
    'MINIO_BROWSER on',
    'MINIO_IDENTITY_OPENID_ENABLE_imported off',
    'MINIO_NOTIFY_WEBHOOK_ENABLE_A off',
  ]);
});

test('a webhook in the quotes of a Compose file is named, and does not stop the start', (t) => {
  setVariables(t, {
    MINIO_NOTIFY_WEBHOOK_ENABLE_A: '"on"',
    MINIO_NOTIFY_WEBHOOK_ENDPOINT_A: '"http://127.0.0.1:1/"',
    MINIO_BROWSER: "'off'",
  });
  assert.deepEqual([minioDeclarations().webhooks.length, isBrowserOff()], [0, true]);
  assert.match(switchWarnings().join(), /^MINIO_NOTIFY_WEBHOOK_ENABLE_A must be on or off/);
});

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
