import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { mkdtemp, readdir, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { NULL_LOGGER } from 'kontiki';
import { eventually } from 'kontiki/testing';
import { reservePorts } from '../ports.js';
import { startNode } from '../store-node.js';
import type { NodeOptions } from './options.js';

const [FIRST, SECOND] = [randomBytes(32).toString('base64'), randomBytes(32).toString('hex')];
const ROOT = { id: 'root', secret: 'root-secret' };

async function setUp(t: TestContext) {
  const [directory, ports] = [await mkdtemp(join(tmpdir(), 'kontiki-keys-')), await reservePorts()];
  t.after(() => Promise.all([rm(directory, { recursive: true }), ports.release()]));
  const common = {
    directory,
    port: ports.port,
    s3: { port: 0 },
    accessKey: ROOT,
    buckets: ['data'],
  };
  return {
    start: (options: Partial<NodeOptions> = {}) => startNode({ ...common, ...options }),
    async isOnDisk(text: string): Promise<boolean> {
      const entries = await readdir(directory, { recursive: true, withFileTypes: true });
      const files = entries
        .filter((one) => one.isFile())
        .map((one) => join(one.parentPath, one.name));
      return (await Promise.all(files.map((file) => readFile(file)))).some((one) =>
        one.includes(text),
      );
    },
  };
}

test('a master key protects objects and secrets, is rotated, and can be given up', async (t) => {
  const { start, isOnDisk } = await setUp(t);
  {
    await using node = await start();
    await assert.rejects(
      node.client.put('data', 'k', 'a private text', { encrypt: true }),
      /master-key-file/,
    );
    await node.client.put('data', 'plain', 'a public text');
  }
  {
    await using node = await start({ masterKeys: [FIRST] });
    await node.client.put('data', 'k', 'a private text', { encrypt: true });
    await node.client.admin.createAccessKey({ user: 'app', id: 'app', secret: 'a private secret' });
  }
  assert.deepEqual([await isOnDisk('a public'), await isOnDisk('a private')], [true, false]);
  await assert.rejects(start({ masterKeys: [SECOND] }), /encrypted under the master key/);
  {
    await using node = await start({ masterKeys: [SECOND, FIRST] });
    const isRotated = async () => (await node.client.admin.status()).findings.length === 0;
    await eventually('the store uses the new key', isRotated, 60_000);
  }
  {
    await using node = await start({ masterKeys: [SECOND] });
    assert.equal(`${await node.client.getBytes('data', 'k')}`, 'a private text');
    assert.equal((await node.client.admin.getAccessKey('app')).secret, 'a private secret');
  }
  await using node = await start({ masterKeyLost: true });
  await assert.rejects(node.client.getBytes('data', 'k'), /which this node lacks/);
  assert.equal(`${await node.client.getBytes('data', 'plain')}`, 'a public text');
  assert.equal((await node.client.admin.getAccessKey(ROOT.id)).secret, ROOT.secret);
  assert.match(
    JSON.stringify((await node.client.admin.status()).findings),
    /lacks the store's master key/,
  );
});

test('declarations are applied, explained, and refused where they could never work', async (t) => {
  const { start } = await setUp(t);
  const Statement = {
    Effect: 'Allow',
    Action: 's3:GetObject',
    Resource: 'arn:aws:s3:::photos/app/*',
  };
  const declarations = {
    policies: { own: { Statement } },
    buckets: [{ name: 'photos', versioning: true, quota: { keys: 5 } }],
    keys: [{ id: 'app', secret: 'chosen', policy: 'own' }],
  };
  await assert.rejects(
    start({ declarations: { keys: declarations.keys } }),
    /the key app: there is no policy own/,
  );
  await using node = await start({ declarations });
  const { admin } = node.client;
  assert.equal((await node.client.getBucket('photos')).versioning, 'enabled');
  assert.deepEqual(await admin.declare(declarations), []);
  const ask = (key: string) =>
    admin.explain({ accessKeyId: 'app', action: 's3:GetObject', bucket: 'photos', key });
  assert.equal((await ask('app/k')).isAllowed, true);
  assert.match((await ask('k')).statements.join(), /does not apply: it is about other resources/);
  const changed = { keys: [{ id: 'app', secret: 'chosen', policy: 'readonly' }] };
  assert.deepEqual(await admin.declare(changed), ['the key app']);
  assert.equal((await ask('k')).isAllowed, true);
  for (const limits of [
    { buckets: ['photos'] },
    { policy: 'writeonly', buckets: [] },
    { buckets: ['/vol/files'] },
  ]) {
    await assert.rejects(admin.createAccessKey({ user: 'bob', ...limits }), /could never work/);
  }
});

test('a declaration names changed webhooks, and takes no key from an administrator', async (t) => {
  const { start } = await setUp(t);
  await using node = await start();
  const { admin } = node.client;
  const hook = (path: string) => ({
    webhooks: [{ name: 'hook', url: `http://127.0.0.1:1/${path}` }],
  });
  assert.deepEqual(await admin.declare(hook('a')), ['the webhook hook']);
  assert.deepEqual(await admin.declare(hook('a')), []);
  assert.deepEqual(await admin.declare(hook('b')), ['the webhook hook']);
  await assert.rejects(admin.declare({ keys: [ROOT] }), /root: it is an administrator's key/);
  assert.equal((await admin.getAccessKey(ROOT.id)).isAdmin, true);
});

test('a start with a renamed preset key warns once that the former one still works', async (t) => {
  const { start } = await setUp(t);
  const lines: string[] = [];
  const logger = { ...NULL_LOGGER, log: (_: string, line: string) => void lines.push(line) };
  for (const id of ['root', 'renamed', 'renamed']) {
    await (await start({ accessKey: { ...ROOT, id }, logger })).close();
  }
  const warnings = lines.filter((line) => line.includes('still works'));
  assert.equal(warnings.length, 1);
  assert.match(warnings.join(), /key revoke root`/);
});

test('what a lost master key protects is reported, and rotated when it is back', async (t) => {
  const { start } = await setUp(t);
  const until = (node: Awaited<ReturnType<typeof start>>, pattern: RegExp) => {
    const findings = async () =>
      (await node.client.admin.status()).findings.map(({ what }) => what);
    return eventually(`${pattern}`, async () => pattern.test(`${await findings()}`), 60_000);
  };
  {
    await using node = await start({ masterKeys: [FIRST] });
    for (const key of ['kept', 'dropped'])
      await node.client.put('data', key, key, { encrypt: true });
  }
  {
    await using node = await start({ masterKeys: [SECOND], masterKeyLost: true });
    await until(
      node,
      /cannot read 2 objects or secrets, such as the object dropped, the object kept/,
    );
    await node.client.snapshots.create('data', { name: 'one' });
    await node.client.delete('data', 'dropped');
    await until(node, /cannot read 2 .* the object dropped in a snapshot/);
    await node.client.snapshots.delete('data', 'one');
    await until(node, /cannot read 1 /);
    // The rotation then finds this key only in a snapshot.
    await node.client.snapshots.create('data', { name: 'two' });
    await node.client.delete('data', 'kept');
  }
  {
    await using node = await start({ masterKeys: [SECOND, FIRST] });
    await until(node, /^$/);
  }
  {
    await using node = await start({ masterKeys: [SECOND] });
    assert.equal(`${await node.client.getBytes('data', '.snapshot/two/kept')}`, 'kept');
    const { undoSnapshot } = await node.client.snapshots.restore('data', 'two');
    for (const name of ['two', undoSnapshot]) await node.client.snapshots.delete('data', name);
    assert.equal(`${await node.client.getBytes('data', 'kept')}`, 'kept');
    await node.client.delete('data', 'kept');
  }
  await using node = await start({ masterKeys: [FIRST], masterKeyLost: true });
  await until(node, /^$/);
});
