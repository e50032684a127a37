import assert from 'node:assert/strict';
import { mkdirSync, renameSync } from 'node:fs';
import { test } from 'node:test';
import { createCertificateAuthority, eventually } from 'kontiki/testing';
import { ROOT } from '../../minio/test/content.test-support.js';
import { WAIT_MS } from '../../node/test/cluster.test-support.js';
import { KEY, objectsIn, sites } from './stores.test-support.js';

test('a target with HTTPS needs a certificate that the store trusts, for its name', async () => {
  await using world = sites();
  const authority = createCertificateAuthority('vault');
  const issued = authority.issue({ commonName: 'vault', ipAddresses: ['127.0.0.1'] });
  const tls = { cert: issued.certificatePem, key: issued.keyPem };
  const vault = await world.start('vault', { buckets: ['vault'], s3: { port: 0, tls } });
  const { client, endpoint: own } = await world.start('source', { buckets: ['data'] });
  const { site } = client.admin;
  await client.put('data', 'key', 'value');
  const access = { url: `${vault.endpoint}/vault/copy`, key: KEY, credentials: ROOT };
  const ca = authority.certificatePem;
  assert.match(access.url, /^https:/);
  await assert.rejects(site.set(access), /certificate.*--ca-file/);
  const other = createCertificateAuthority('other').certificatePem;
  await assert.rejects(site.set({ ...access, ca: other }), /certificate/);
  const url = access.url.replace('127.0.0.1', 'localhost');
  await assert.rejects(site.set({ ...access, url, ca }), /does not match certificate/);
  const plain = `https://${new URL(own).host}/data`;
  await assert.rejects(site.set({ ...access, url: plain }), /does not answer with TLS.*http:/);
  await site.set({ ...access, ca });
  await site.set({ url: access.url, key: KEY, keepMs: 86_400_000 });
  await site.sync();
  assert.equal(`${(await objectsIn({ ...access, ca }, 'data'))['key']}`, 'value');
});

test('a declared copy begins when its target appears, and delays no later startup', async () => {
  await using world = sites();
  const url = `${world.root}/late`;
  const site = { url, key: KEY, except: ['cache'] };
  const options = { buckets: ['cache', 'data'], declarations: { site } };
  let store = await world.start('source', options);
  assert.equal(await store.client.admin.site.status(), undefined);
  mkdirSync(url);
  await eventually('the copy is set', () => store.client.admin.site.status(), WAIT_MS);
  await store.client.admin.site.sync();
  await world.stop(store);

  renameSync(url, `${url}.away`);
  store = await world.start('source', options);
  const { admin } = store.client;
  assert.deepEqual(await admin.declare({ site }), []);
  const changed = { site: { ...site, everyMs: 5000 } };
  await assert.rejects(admin.declare(changed), /the copy at another site: .*late/);
  renameSync(`${url}.away`, url);
  assert.deepEqual(await admin.declare(changed), ['the copy at another site']);
  assert.equal((await admin.site.sync()).settings.everyMs, 5000);
});

test('an empty store with the same declaration takes no copy over, and can follow it', async () => {
  await using world = sites();
  const declarations = { site: world.access };
  const first = await world.start('first', { buckets: ['data'], declarations });
  await eventually('the copy is set', () => first.client.admin.site.status(), WAIT_MS);
  await first.client.admin.site.sync();
  const { admin } = (await world.start('second', { declarations })).client;
  await assert.rejects(admin.declare(declarations), /not from this store/);
  await admin.site.follow(world.access);
  assert.deepEqual(await admin.declare(declarations), []);
  assert.equal((await admin.site.status())?.role, 'standby');
  assert.equal(world.files('histories/').length, 1);
});
