import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { loadEnvironmentFile, minioRoot, variable } from './minio-environment.js';

test("the root key comes from variables and files in MinIO's order", (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'kontiki-variables-'));
  t.after(() => rmSync(folder, { recursive: true }));
  const rootOf = (variables: Record<string, string>) => {
    const { env } = process;
    process.env = Object.fromEntries(
      Object.entries(variables).map(([name, value]) => [`MINIO_${name}`, value]),
    );
    try {
      loadEnvironmentFile();
      assert.equal(variable('MINIO_KMS_SECRET_KEY'), undefined);
      return Object.values(minioRoot(folder) ?? {}).join(':');
    } finally {
      process.env = env;
    }
  };
  const image = {
    ACCESS_KEY_FILE: 'access_key',
    SECRET_KEY_FILE: 'secret_key',
    ROOT_USER_FILE: 'access_key',
    ROOT_PASSWORD_FILE: 'secret_key',
    KMS_SECRET_KEY_FILE: 'kms_master_key',
    CONFIG_ENV_FILE: 'config.env',
  };
  const given = { ...image, ROOT_USER: 'ann', ROOT_PASSWORD: 'given' };
  assert.equal(rootOf(image), '');
  assert.equal(rootOf({ ...image, ACCESS_KEY: 'old', SECRET_KEY: 'names' }), 'old:names');
  assert.equal(rootOf({ ...given, ROOT_PASSWORD_FILE: 'missing' }), 'ann:given');
  assert.throws(() => rootOf({ ROOT_USER: 'ann', SECRET_KEY: 'old' }), /set both/);
  for (const name of ['ROOT_USER_FILE', 'KMS_SECRET_KEY_FILE', 'CONFIG_ENV_FILE']) {
    assert.throws(() => rootOf({ [name]: join(folder, 'missing') }), /cannot read the file/);
  }
  writeFileSync(join(folder, 'secret_key'), 'of-file\n');
  assert.equal(rootOf(given), 'ann:of-file');
  assert.equal(rootOf({ ROOT_USER: 'ann', SECRET_KEY_FILE: 'secret_key' }), 'ann:of-file');
  const CONFIG_ENV_FILE = join(folder, 'env');
  writeFileSync(CONFIG_ENV_FILE, 'other.name=1\nMINIO_ROOT_PASSWORD=last');
  assert.equal(rootOf({ ...given, CONFIG_ENV_FILE }), 'ann:last');
  writeFileSync(CONFIG_ENV_FILE, 'MINIO_ROOT_PASSWORD = last');
  assert.throws(() => rootOf({ ...given, CONFIG_ENV_FILE }), /line 1/);
});
