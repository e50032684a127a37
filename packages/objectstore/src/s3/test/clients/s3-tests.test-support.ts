/**
 * Ceph's s3-tests, in the port that PyPI has. Exactly the tests of `s3-tests-differences` must
 * fail. S3_TESTS selects some of them, as pytest's `-k` does.
 */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { type EmbeddedStore, startObjectStore } from '../../../node/embedded.js';
import { DIFFERENCES } from './s3-tests-differences.test-support.js';

const SCRIPT = fileURLToPath(new URL('./testdata/run-s3-tests.py', import.meta.url));
const { CLIENT_BIN = '', S3_TESTS = '' } = process.env;

async function settingsFor({ endpoint, client }: EmbeddedStore): Promise<object> {
  const settings = {
    default_endpoint: endpoint,
    default_host: '127.0.0.1',
    default_port: Number(new URL(endpoint).port),
    default_is_secure: false,
    default_ssl_verify: false,
    bucket_prefix: 'tests-',
    storage_classes: '',
    main_api_name: 'eu-west-1',
    main_kms_keyid: 'testkey-1',
    main_kms_keyid2: 'testkey-2',
  };
  for (const role of ['main', 'alt']) {
    // The suite grants by address too, and here a user has one name.
    const user = `${role}@example.com`;
    const { id, secret } = await client.admin.createAccessKey({ user });
    for (const name of ['user_id', 'display_name', 'email']) {
      Object.assign(settings, { [`${role}_${name}`]: user });
    }
    Object.assign(settings, { [`${role}_access_key`]: id, [`${role}_secret_key`]: secret });
  }
  return settings;
}

test('s3-tests fail only where a difference is known', { timeout: 1_800_000 }, async (t) => {
  const masterKeys = [1, 2].map((n) => `testkey-${n}:${randomBytes(32).toString('base64')}`);
  // Some tests announce more bytes than they send, and wait for the refusal.
  const s3 = { allowAnonymousWrites: true, settings: { idleTimeoutMs: 10_000 } };
  await using store = await startObjectStore({ masterKeys, s3 });
  const env = {
    LC_ALL: 'C.UTF-8',
    AWS_CONFIG_FILE: '/dev/null',
    AWS_SHARED_CREDENTIALS_FILE: '/dev/null',
    AWS_DEFAULT_REGION: 'us-east-1',
    AWS_ENDPOINT_URL: store.endpoint,
    AWS_EC2_METADATA_DISABLED: 'true',
    AWS_MAX_ATTEMPTS: '1',
    // The suite is older than the checksums that boto3 adds to every upload.
    AWS_REQUEST_CHECKSUM_CALCULATION: 'when_required',
  };
  const args = [SCRIPT, JSON.stringify(await settingsFor(store)), '-k', S3_TESTS];
  const run = promisify(execFile)(join(CLIENT_BIN, 'python'), args, { env });
  run.child.stderr?.pipe(process.stderr);
  const { stdout } = await run;
  const { count, failures }: { count: number; failures: object } = JSON.parse(stdout);
  const failed = Object.entries(failures);
  t.diagnostic(`${count - failed.length} of ${count} tests pass`);
  const known = DIFFERENCES.flatMap(({ tests }) => tests.map((name) => `test_${name}`));
  const unknown = failed.filter(([name]) => !known.includes(name));
  assert.ok(unknown.length === 0, unknown.map((one) => one.join(' ')).join('\n'));
  if (S3_TESTS === '') assert.deepEqual(failed.map(([name]) => name).sort(), known.sort());
});
