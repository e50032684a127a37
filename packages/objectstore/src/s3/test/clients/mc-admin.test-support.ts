/** `mc admin` against MinIO and against the store, and the page of the manual as it is written. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { startBoth } from './beside-minio.test-support.js';

const PAGE = new URL('../../../../../../docs/objectstore/mc-admin.md', import.meta.url);
const blocks = [...readFileSync(PAGE, 'utf8').matchAll(/^```sh\n(.*?)^```/gms)];
// The first two blocks start a store and name it, which `startBoth` does here.
const [setUp = '', ownCommands = '', prometheus = ''] = blocks.slice(2).map(([, text]) => text);

const { sh, addresses, nodeAddress } = await startBoth();
const aliasOf = (address: string) => ({ MC_HOST_store: `http://my-admin:my-password@${address}` });
const ours = aliasOf(addresses.store);

const QUESTIONS = `
  mc admin policy attach store uploads --user app
  mc admin user info store app
  mc admin user info store nobody || echo refused
  mc admin user ls store
  mc admin policy ls store | sort
  mc admin policy entities store | tail -n +2
  mc admin group info store readers
  mc admin user svcacct info store backup
  mc admin user svcacct edit store backup --secret-key another-secret
  mc admin accesskey ls store app
  mc admin policy rm store uploads || echo refused
  mc quota info store/photos`;

test('the set-up of the manual prints what it prints with MinIO', async () => {
  const run = (address: string) => sh(`${setUp}\n${QUESTIONS}`, aliasOf(address));
  assert.equal(await run(addresses.store), await run(addresses.minio));
});

test("the store's own commands show the same users", async () => {
  const command = `kontiki-objectstore() { node "$COMMAND_PATH" "$@" --node ${nodeAddress}; }`;
  const output = await sh(`${command}\n${ownCommands}`);
  assert.match(output, /^app +app +by policy, policy uploads, group readers +by policy$/m);
  assert.match(output, /^backup +app +as app +as app$/m);
  assert.match(output, /^readers +enabled +readonly +app$/m);
  assert.match(output, /^uploads: \{"Version"/m);
  assert.match(output, /^Allowed\. The statement 1 of the attached policy "uploads" allows it/m);
});

test('info and accesskey info describe the store and a key', async () => {
  const info = await sh('mc admin info store', ours);
  assert.match(info, /Drives: 1\/1 OK.*1 Bucket.*1 drive online, 0 drives offline/s);
  assert.match(await sh('mc admin accesskey info store backup', ours), /Parent User: app/);
});

test('the token of the manual reads the metrics', async () => {
  const config = await sh(prometheus, ours);
  const field = (name: string) => new RegExp(`${name}: (\\S+)`).exec(config)?.[1];
  const url = `http://${addresses.store}${field('metrics_path')}`;
  assert.equal((await fetch(url)).status, 403);
  const response = await fetch(url, {
    headers: { authorization: `Bearer ${field('bearer_token')}` },
  });
  assert.match(await response.text(), /^minio_cluster_bucket_total\{.*\} 1$/m);
});
