import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { startObjectStore } from '../../node/embedded.js';
import { shellIn } from '../../s3/test/clients/programs.test-support.js';
import { COMMAND_PATH } from '../../testing/node-process.js';

const onLinux = { skip: process.platform !== 'linux' && 'the image runs Linux' };
const folder = mkdtempSync(join(tmpdir(), 'kontiki-mc-'));
const store = await startObjectStore();
after(async () => {
  await store.close();
  rmSync(folder, { recursive: true });
});
const shell = shellIn(folder, {
  PATH: `${folder}:${process.env['PATH']}`,
  SCRIPT: fileURLToPath(new URL('../../../../../deploy/objectstore/image/mc', import.meta.url)),
  MC_CONFIG_DIR: join(folder, 'config'),
  MC_HOST_local: store.endpoint,
  KONTIKI_NODE: store.node.address,
});
const sh = (lines: string) => shell.sh(`mc() { bash "$SCRIPT" "$@"; }; ${lines}`);

test("the image's mc makes buckets, copies files and publishes them", onLinux, async () => {
  symlinkSync(COMMAND_PATH, join(folder, 'kontiki-objectstore'));
  await sh(`mkdir -p seed/sub; echo a > seed/a; echo b > seed/sub/b
    mc alias set own ${store.endpoint} id secret
    mc mb --with-lock own/app local/more/dir; mc mb -p own/app
    mc cp --quiet seed/a own/app; mc cp -r seed seed/sub/ own/app/in
    mc cp -r own/app/in/seed out; diff -r seed out/seed
    mc anonymous set download own/app/in/`);
  assert.deepEqual((await sh('mc ls -r own/app')).match(/\S+$/gm), [
    'a',
    'in/b',
    'in/seed/a',
    'in/seed/sub/b',
  ]);
  assert.match(await sh('mc ls local'), /^app .*\nmore +1 keys/);
  assert.deepEqual((await store.client.getBucket('app')).objectLock, {});
  const statusOf = async (key: string) =>
    (await fetch(`${store.endpoint}/app/${key}`, { method: 'HEAD' })).status;
  assert.deepEqual([await statusOf('in/b'), await statusOf('a')], [200, 403]);
  await assert.rejects(sh('mc mb own/app'), /the bucket app exists/);
  await assert.rejects(sh('mc cp --enc-s3 x seed/a own/app'), /unknown option/);
  assert.equal(await sh('mc alias rm own; mc alias ls'), `local ${store.endpoint}\n`);
  await assert.rejects(sh('mc mb own/new'), /begins with no alias/);
});

test("the image's mc does not take another server for its node", onLinux, async (t) => {
  for (const [host, headers] of [
    ['127.0.0.2', {}],
    ['127.0.0.1', { server: 'MinIO' }],
  ] as const) {
    const other = createServer((_, response) => response.writeHead(200, headers).end());
    await once(other.listen(0, host), 'listening');
    t.after(() => other.close());
    const url = `http://${host}:${(other.address() as AddressInfo).port}`;
    await assert.rejects(sh(`MC_HOST_far=${url} mc mb far/new`), /not the node of this container/);
  }
});
