/** Fills a real MinIO, imports its drives, and compares the replies of the two. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { after, test } from 'node:test';
import { startObjectStore } from '../../node/embedded.js';
import { reservePorts } from '../../node/ports.js';
import {
  isServing,
  shellIn,
  statusOf,
  type Variables,
} from '../../s3/test/clients/programs.test-support.js';
import { COMMAND_PATH } from '../../testing/node-process.js';
import {
  bytesOf,
  clientOf,
  FILL_SETTINGS,
  fillLayouts,
  fillObjects,
  objectRepliesOf,
  ROOT,
  settingRepliesOf,
  VARIABLES,
} from './content.test-support.js';
import { assertSameReplies } from './differences.test-support.js';
import { filesIn, writeFixture } from './fixture.test-support.js';
import { ageDrive, toXlJson } from './older-formats.test-support.js';

const folder = mkdtempSync(join(tmpdir(), 'kontiki-import-'));
const { port, release } = await reservePorts();
const ADDRESS = `127.0.0.1:${port + 8}`;
const URL = `http://${ADDRESS}`;
const { sh, start } = shellIn(folder, {
  ...VARIABLES,
  COMMAND_PATH,
  MC_HOST_old: `http://${ROOT.id}:${ROOT.secret}@${ADDRESS}`,
  MINIO_UPDATE: 'off',
  MINIO_CALLHOME_ENABLE: 'off',
  MINIO_BROWSER: 'off',
  // Otherwise it refuses several drives on the file system of the root directory.
  MINIO_CI_CD: '1',
});
const receiver = createServer((_, response) => response.end()).listen(0, '127.0.0.1');
await once(receiver, 'listening');
after(async () => {
  receiver.close();
  await release();
  rmSync(folder, { recursive: true });
});
const HOOK = `http://127.0.0.1:${(receiver.address() as AddressInfo).port}/events`;
const WEBHOOK = {
  MINIO_NOTIFY_WEBHOOK_ENABLE_hook: 'on',
  MINIO_NOTIFY_WEBHOOK_ENDPOINT_hook: HOOK,
};

async function serving<Result>(command: string, env: Variables, use: () => Promise<Result>) {
  const server = start(`${command} --address ${ADDRESS}`, env);
  try {
    await server.until(() => isServing(`${URL}/minio/health/cluster`));
    return await use();
  } finally {
    await server.stop();
  }
}

const withMinio = <Result>(drives: string, env: Variables, use: () => Promise<Result>) =>
  serving(`minio server ${drives}`, env, async () => {
    // It answers its health check before it has loaded its buckets and users.
    await sh('mc ls old');
    return await use();
  });

async function fill(): Promise<void> {
  const s3 = clientOf(URL);
  await fillObjects(s3);
  s3.destroy();
}

/** Runs `import-minio` against a new store. */
async function imported(drives: string, env: Variables = {}) {
  const store = await startObjectStore({ accessKey: ROOT });
  const command = `node "$COMMAND_PATH" import-minio ${drives} --node ${store.node.address}`;
  const run = (flags: string, variables: Variables = {}) =>
    sh(`set +e; ${command} ${flags} 2>&1; echo "status $?"`, variables);
  return Object.assign(store, { output: await run('', env), run });
}

test('`server` takes over four drives, and MinIO can return to them', async () => {
  const drives = "'four/d{1...4}'";
  const replies = async () => ({
    objects: await objectRepliesOf(URL),
    settings: await settingRepliesOf(URL),
  });
  const expected = await withMinio(drives, WEBHOOK, async () => {
    await fill();
    await sh(FILL_SETTINGS, { HOOK });
    await assert.rejects(
      sh(`node "$COMMAND_PATH" import-minio ${drives} --dry-run`),
      /MinIO still runs on these drives/,
    );
    return await replies();
  });
  const files = filesIn(join(folder, 'four'));
  if (process.env['KONTIKI_WRITE_FIXTURE']) writeFixture({ files, ...expected });

  const server = `node "$COMMAND_PATH" server ${drives} --port ${port}`;
  await serving(server, { ...WEBHOOK, KONTIKI_IMPORT_MINIO: 'on' }, async () => {
    const { objects, settings } = await replies();
    assertSameReplies({ ...objects, ...settings }, { ...expected.objects, ...expected.settings });
  });
  const others = Object.entries(filesIn(join(folder, 'four'))).filter(
    ([path]) => !/^d\d\/\.kontiki(\/|$)/.test(path),
  );
  assert.deepEqual(Object.fromEntries(others), files);
  assert.deepEqual(await withMinio(drives, WEBHOOK, replies), expected);
  // MinIO has changed nothing, so the import is not outdated.
  await serving(server, WEBHOOK, async () => undefined);
});

test('pools and sets are read in any order, in older formats, with drives missing', async () => {
  const drives = "'pools/a{1...8}' 'pools/b{1...4}'";
  const env = { MINIO_ERASURE_SET_DRIVE_COUNT: '4' };
  await withMinio(drives, env, fill);
  const all = [...'12345678'].map((n) => `a${n}`).concat([...'1234'].map((n) => `b${n}`));
  for (const drive of all.map((name) => join(folder, 'pools', name))) {
    ageDrive(drive);
    const grown = join(drive, 'plain/grown');
    if (!existsSync(grown)) continue;
    toXlJson(grown, 'highwayhash256S');
    renameSync(join(grown, 'xl.json'), join(grown, 'xl.meta'));
  }
  const expected = await withMinio(drives, env, async () => {
    // The JSON becomes a legacy version. MinIO moves its part only on drives from that time.
    await sh(`mc version enable old/plain; echo later | mc pipe old/plain/grown
      for key in pools/*/plain/grown; do mkdir $key/legacy; mv $key/part.1 $key/legacy; done`);
    // MinIO's listing never ends if a page ends with that version.
    return await objectRepliesOf(URL, 1000);
  });
  assert.equal(
    (expected['get plain/grown null'] as { ContentLength: number }).ContentLength,
    700_001,
  );
  await assert.rejects(
    sh(`node "$COMMAND_PATH" import-minio 'pools/a{1...8}' --dry-run`),
    /only 1 of MinIO's 2 pools are there/,
  );
  await using store = await imported('pools/{b4,a7,a1,b1,b2,a5,a3,a6,a2}');
  assert.match(store.output, /on 9 of 12 drives in 3 erasure sets:.*status 0/s);
  assertSameReplies(await objectRepliesOf(store.endpoint, 1000), expected);
});

test('objects that were copied onto themselves keep their bytes', async () => {
  const env = { MINIO_ERASURE_SET_DRIVE_COUNT: '4' };
  const expected = await withMinio("'copied/d{1...8}'", env, async () => {
    await fillLayouts(URL, true);
    return await objectRepliesOf(URL, 1000);
  });
  for (const drives of ['copied/d{8,3,5,1,7,2,6,4}', 'copied/d{7,4,2,8}']) {
    await using store = await imported(drives);
    assert.match(store.output, /status 0/);
    assertSameReplies(await objectRepliesOf(store.endpoint, 1000), expected);
  }
});

test('objects with random ETags are proved by their parity, and named without it', async () => {
  const expected = await withMinio("--no-compat 'random/d{1...4}'", {}, async () => {
    await fillLayouts(URL, false);
    return await objectRepliesOf(URL, 1000);
  });
  await using store = await imported('random/d{4,1,3}');
  assert.match(store.output, /status 0/);
  assertSameReplies(await objectRepliesOf(store.endpoint, 1000), expected);
  await using other = await imported('random/d{1,2}');
  assert.match(other.output, /left out: plain.a-parts: its bytes do not fit its ETag.*status 1/s);
  assert.equal(await other.client.head('plain', 'a-parts'), undefined);
});

for (const [drives, first] of [
  ['single', 'single'],
  ["'pair{1...2}'", 'pair1'],
] as const) {
  test(`parts in the wrong order are not proved by their checksums: ${drives}`, async () => {
    await withMinio(drives, {}, () =>
      sh(`mc mb old/plain; seq 2000000 >whole; truncate -s 10M whole
        for key in a d; do mc put --part-size 5MiB whole old/plain/$key; done`),
    );
    // Of two drives, the first has the data of some keys and the parity of others.
    await sh(`for key in ${first}/plain/?/*/; do
      mv $key/part.1 aside; mv $key/part.2 $key/part.1; mv aside $key/part.2; done`);
    await using store = await imported(drives);
    assert.match(store.output, /left out: plain.[ad]: its bytes do not fit its ETag.*status 1/s);
  });
}

test('what is encrypted or compressed is read after a copy onto itself too', async () => {
  const expected = await withMinio(
    "'coded/d{1...4}'",
    { MINIO_COMPRESSION_ENABLE: 'on' },
    async () => {
      const s3 = clientOf(URL);
      const Bucket = 'coded';
      await s3.createBucket({ Bucket });
      for (const one of [{ Key: 'a.txt' }, { Key: 'b', ServerSideEncryption: 'AES256' }] as const) {
        await s3.putObject({ Bucket, ...one, Body: bytesOf(700_001, one.Key) });
        const CopySource = `${Bucket}/${one.Key}`;
        await s3.copyObject({
          Bucket,
          ...one,
          CopySource,
          MetadataDirective: 'REPLACE',
          ContentType: 'a/b',
        });
      }
      s3.destroy();
      return await objectRepliesOf(URL);
    },
  );
  await using store = await imported("'coded/d{1...4}'");
  assert.match(store.output, /status 0/);
  assertSameReplies(await objectRepliesOf(store.endpoint), expected);
});

test('five of twelve drives may be missing with EC:5', async () => {
  const Body = bytesOf(3_000_001, 'wide');
  const keys = [...'abcdefghijkl'];
  await withMinio("'wide/d{1...12}'", { MINIO_STORAGE_CLASS_STANDARD: 'EC:5' }, async () => {
    const s3 = clientOf(URL);
    await s3.createBucket({ Bucket: 'wide' });
    for (const Key of keys) await s3.putObject({ Bucket: 'wide', Key, Body });
    s3.destroy();
  });
  await assert.rejects(
    sh(`node "$COMMAND_PATH" import-minio 'wide/d{7...12}' --dry-run`),
    /most objects cannot be read without the 6 missing drives/,
  );
  await using store = await imported("'wide/d{6...12}'");
  assert.match(store.output, /status 0/);
  for (const key of keys) assert.ok(Body.equals(await buffer(await store.client.get('wide', key))));
});

test('one drive is read, and a repair brings what has lacked its key', async () => {
  mkdirSync(join(folder, 'one'));
  await withMinio('one', { MINIO_COMPRESSION_ENABLE: 'on' }, () =>
    sh(`seq 100000 >numbers; cp numbers numbers.txt; echo new >new
      mc mb old/mixed; mc version enable old/mixed; mc cp numbers.txt old/mixed
      for key in fine nest nest/inner sealed; do mc cp numbers old/mixed/$key; done
      mc cp --enc-s3 old/mixed new old/mixed/sealed`),
  );
  await using store = await imported('one', { MINIO_KMS_SECRET_KEY: '' });
  assert.match(store.output, /left out: mixed.sealed .*Set MINIO_KMS_SECRET_KEY.*status 1/s);
  const s3 = clientOf(store.endpoint);
  const { Versions = [] } = await s3.listObjectVersions({ Bucket: 'mixed' });
  assert.deepEqual(
    Versions.map(({ Key, IsLatest, Size }) => `${Key} ${IsLatest} ${Size}`),
    ['fine true', 'nest true', 'nest/inner true', 'numbers.txt true', 'sealed false'].map(
      (one) => `${one} 588895`,
    ),
  );
  assert.match(await store.run('--verify'), /5 equal, 0 repaired.* 1 failed.*status 1/s);
  assert.match(await store.run('--verify --repair'), /5 equal, 1 repaired.*status 0/s);
  const body = await store.client.get('mixed', 'sealed');
  assert.deepEqual([`${await buffer(body)}`, body.info.encryption], ['new\n', 'store']);
});

test('a bucket for the office stays closed to others, once the proxies are known', async () => {
  const Condition = { IpAddress: { 'aws:SourceIp': '127.0.0.0/8' } };
  const Resource = 'arn:aws:s3:::office/*';
  const Statement = [
    { Effect: 'Allow', Principal: '*', Action: 's3:GetObject', Resource, Condition },
  ];
  const Policy = JSON.stringify({ Version: '2012-10-17', Statement });
  const statuses = async () => {
    const headers = { 'x-forwarded-for': '192.0.2.1', connection: 'close' };
    const forwarded = await fetch(`${URL}/office/plan`, { method: 'HEAD', headers });
    return [await statusOf(`${URL}/office/plan`), forwarded.status];
  };
  await withMinio('office', {}, async () => {
    await sh('mc mb old/office; echo plan >plan; mc cp plan old/office');
    await clientOf(URL).putBucketPolicy({ Bucket: 'office', Policy });
    assert.deepEqual(await statuses(), [200, 403]);
  });
  await using store = await imported('office');
  assert.match(store.output, /with --proxies-checked.*status 2/s);
  assert.match(await store.run('--proxies-checked'), /Imported 1 bucket.*status 0/s);
  const server = `node "$COMMAND_PATH" server office --port ${port}`;
  const statusesWith = (flags: string) =>
    serving(`${server} ${flags}`, { KONTIKI_IMPORT_MINIO: 'on' }, statuses);
  await assert.rejects(statusesWith(''), /--trusted-proxies none/);
  assert.deepEqual(await statusesWith('--trusted-proxies none'), [200, 200]);
  assert.deepEqual(await statusesWith('--trusted-proxies 127.0.0.1'), [200, 403]);
});
