/** Follows the manual's steps with the commands, on the drives of a real MinIO. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readdirSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { clientOf, objectRepliesOf, ROOT, replyOf } from '../../minio/test/content.test-support.js';
import { assertSameReplies } from '../../minio/test/differences.test-support.js';
import { readFixture } from '../../minio/test/fixture.test-support.js';
import { drivesFor } from '../../minio/test/importing.test-support.js';
import { startObjectStore } from '../../node/embedded.js';
import { commandsIn } from './volume.test-support.js';

const IMPORT = "import-minio 'd{1...4}'";
const WEBHOOK = {
  MINIO_NOTIFY_WEBHOOK_ENABLE_hook: 'on',
  MINIO_NOTIFY_WEBHOOK_ENDPOINT_hook: 'http://127.0.0.1:9/events',
};

test('a volume moves a bucket at a time, with a restart between', async (t) => {
  const drives = drivesFor(t);
  const { url, serve, client } = await commandsIn(t, dirname(drives[0]!));
  const free = async (buckets: string): Promise<void> => {
    assert.match(await client(`${IMPORT} --verify --buckets ${buckets}`), /verified.\nstatus 0/);
    for (const name of buckets.split(',')) {
      for (const drive of drives) rmSync(join(drive, name), { recursive: true });
    }
  };
  await assert.rejects(serve({ KONTIKI_IMPORT_MINIO_BUCKETS: 'plian' }), /plian/);
  const env = { ...WEBHOOK, KONTIKI_IMPORT_MINIO_BUCKETS: 'plain' };
  {
    await using _node = await serve(env);
    const s3 = clientOf(url);
    assert.deepEqual(
      (await s3.listBuckets()).Buckets?.map(({ Name }) => Name),
      ['plain'],
    );
    assert.equal(await replyOf(s3.createBucket({ Bucket: 'history' })), 503);
    assert.match(await client(`${IMPORT} --verify`), /history: it was not imported.*status 1/s);
    await free('plain');
  }
  await using _node = await serve(env);
  assert.match(await client(`${IMPORT} --buckets history,nothing`), /Imported 2 .*status 0/s);
  await free('history,nothing');
  assert.match(await client(`${IMPORT} --buckets locked`), /Imported 1 .*status 0/s);
  assertSameReplies(await objectRepliesOf(url), readFixture().objects);
  assert.match(await client('status --json'), /ImportUnverified/);
  assert.equal(await client('import-minio --accept'), 'Accepted: locked.\nstatus 0\n');
  assert.doesNotMatch(await client('status --json'), /"Import/);
});

test('a root key that a variable has turned off stays off at later starts (O-100g)', async (t) => {
  const { url, serve } = await commandsIn(t, dirname(drivesFor(t, /nothing/)[0]!));
  const isRefused = async (id: string) => (await replyOf(clientOf(url, id).listBuckets())) === 403;
  const off = { MINIO_API_ROOT_ACCESS: 'off' };
  await assert.rejects(serve(off), /root_access is off/);
  {
    const key = { KONTIKI_ACCESS_KEY: 'own', KONTIKI_SECRET_KEY: 'own-secret' };
    await using node = await serve({ ...off, ...key });
    const refused = await Promise.all(['minio-root', 'root-app', 'own', 'bob'].map(isRefused));
    assert.deepEqual(refused, [true, true, false, false]);
    assert.doesNotMatch(node.output(), /no effect/);
  }
  await assert.rejects(serve(), /has left out MinIO's root key/);
  await using _node = await serve({ MINIO_API_ROOT_ACCESS: 'on' });
  assert.equal(await isRefused('minio-root'), false);
});

test('a drive that hangs ends the import with its name, and the others finish it', async (t) => {
  const drives = drivesFor(t, /plain/);
  // To open a pipe that nobody writes to takes for ever.
  for (const name of readdirSync(join(drives[1]!, 'plain'), {
    recursive: true,
    encoding: 'utf8',
  })) {
    if (!/^\w+\/[\w-]{36}\/part\.1$/.test(name)) continue;
    rmSync(join(drives[1]!, 'plain', name));
    execFileSync('mkfifo', [join(drives[1]!, 'plain', name)]);
  }
  const { run } = await commandsIn(t, dirname(drives[0]!));
  await using store = await startObjectStore({ accessKey: ROOT });
  const node = `--node ${store.node.address}`;
  const output = await run(`${IMPORT} ${node}`);
  assert.match(output, /cannot read \S+d2.plain\S+: it has not answered.*status [1-9]/s);
  assert.match(await run(`import-minio d1 d3 d4 ${node}`), /Imported 1 .*status 0/s);
  assert.match(await run(`import-minio d1 d3 d4 --verify ${node}`), /17 equal.*status 0/s);
});
