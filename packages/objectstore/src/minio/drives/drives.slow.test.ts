/** Reads the drives that a real MinIO has written, as they are and with faults. */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import {
  cpSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import type { Remark } from '../report.js';
import { readFixture } from '../test/fixture.test-support.js';
import { drivesFor, inventoryOf, leftOutIn } from '../test/importing.test-support.js';
import { ageDrive, toXlJson } from '../test/older-formats.test-support.js';
import { entriesOfAll } from './files.js';
import { openDrives } from './open.js';
import { deviceOf } from './running.js';
import { unpack } from './values.js';

/** The MD5 of each version of a bucket, or why it has none, by the name of MinIO's reply. */
async function contentsOf(drives: readonly string[], bucket: string, remarks: Remark[] = []) {
  const report = (remark: Remark): void => void remarks.push(remark);
  const contents: Record<string, string> = {};
  for await (const entry of (await openDrives(drives, report)).keys(bucket, report)) {
    for (const version of entry?.versions ?? []) {
      const md5 = createHash('md5');
      const read = async (): Promise<string> => {
        for (const part of version.parts)
          for await (const one of version.read(part)) md5.update(one);
        return version.isMarker ? 'marker' : md5.digest('hex');
      };
      const name = `get ${bucket}/${entry?.key} ${version.versionId}`;
      contents[name] = version.problem ?? (await read().catch(({ message }) => message));
    }
  }
  return contents;
}

function served(bucket: string): Record<string, string> {
  const replies = Object.entries(readFixture().objects as Record<string, { md5?: string }>);
  const gets = replies.filter(([name]) => name.startsWith(`get ${bucket}/`));
  return Object.fromEntries(gets.map(([name, { md5 }]) => [name, md5 ?? 'marker']));
}

function flip(path: string, at: number): void {
  const bytes = readFileSync(path);
  bytes.writeUInt8((bytes.at(at) ?? 0) ^ 1, at < 0 ? bytes.length + at : at);
  writeFileSync(path, bytes);
}

function shardOf(drive: string, key: string): string {
  const data = readdirSync(join(drive, key)).find((name) => name !== 'xl.meta') ?? '';
  return join(drive, key, data, 'part.1');
}

test('any two of four drives give the bytes that MinIO served', async (t) => {
  const drives = drivesFor(t);
  for (const pair of ['01', '20', '03', '12', '31', '23']) {
    const some = [...pair].map((at) => drives[Number(at)]!);
    // It has MinIO's reduced redundancy.
    const reduced = { 'get plain/described null': 'only 2 of the 3 drives that it needs have it' };
    assert.deepEqual(await contentsOf(some, 'plain'), { ...served('plain'), ...reduced });
    assert.deepEqual(await contentsOf(some, 'history'), served('history'));
  }
  await assert.rejects(contentsOf(drives.slice(0, 1), 'plain'), /only 1 of the 4 drives/);
});

test('corrupt slices and metadata are passed over while each block has enough', async (t) => {
  const drives = drivesFor(t, /plain/);
  const [a = '', b = '', c = '', d = ''] = drives;
  for (const drive of [a, b]) flip(shardOf(drive, 'plain/blocks'), 100);
  for (const drive of [c, d]) flip(shardOf(drive, 'plain/blocks'), -1);
  for (const drive of [a, c]) flip(join(drive, 'plain/grown/xl.meta'), 200);
  for (const drive of [b, d]) flip(join(drive, 'plain/shrunk/xl.meta'), -1);
  assert.deepEqual(await contentsOf(drives, 'plain'), served('plain'));
  flip(shardOf(c, 'plain/blocks'), 100);
  const { 'get plain/blocks null': problem } = await contentsOf(drives, 'plain');
  assert.equal(problem, 'only 1 of the 2 shards that it needs are intact, at byte 0 of part 1');
});

test('a key whose metadata is corrupt everywhere is left out by name', async (t) => {
  const drives = drivesFor(t, /locked/);
  for (const drive of drives) flip(join(drive, 'locked/free/xl.meta'), 100);
  const { remarks } = await inventoryOf(drives);
  assert.deepEqual(leftOutIn(remarks), ['locked/free']);
  assert.match(remarks.find(({ kind }) => kind === 'left-out')!.text, /fails its checksum/);
});

test('a stale drive neither brings back a deleted key nor replaces a newer one', async (t) => {
  const drives = drivesFor(t, /plain/);
  const [stale = '', ...others] = drives;
  cpSync(join(stale, 'plain/empty'), join(stale, 'plain/deleted'), { recursive: true });
  cpSync(join(stale, 'plain/described/xl.meta'), join(stale, 'plain/shrunk/xl.meta'));
  rmSync(join(stale, 'plain/folder'), { recursive: true });
  const remarks: Remark[] = [];
  assert.deepEqual(await contentsOf(drives, 'plain', remarks), served('plain'));
  assert.deepEqual(
    remarks.map(({ kind, subject }) => `${kind} ${subject}`),
    ['note plain/deleted'],
  );
  // The two drives that are missing may have had it.
  const { 'get plain/deleted null': problem } = await contentsOf([stale, others[0]!], 'plain');
  assert.equal(problem, 'only 1 of the 2 drives that it needs have it');
});

test('a version is left out if too few drives agree on its metadata', async (t) => {
  const drives = drivesFor(t, /plain/);
  for (const drive of drives) ageDrive(drive);
  const edit = (drive: string): void => {
    const path = join(drive, 'plain/described/xl.meta');
    writeFileSync(path, readFileSync(path, 'latin1').replace('dark red', 'pale red'), 'latin1');
  };
  edit(drives[0]!);
  assert.deepEqual(await contentsOf(drives, 'plain'), served('plain'));
  edit(drives[1]!);
  const { 'get plain/described null': problem } = await contentsOf(drives, 'plain');
  assert.equal(problem, 'the drives disagree about its metadata, tags or lock');
});

for (const algorithm of ['highwayhash256S', 'blake2b'] as const) {
  test(`xl.meta 1.0 to 1.2, and xl.json with ${algorithm}, give the same bytes`, async (t) => {
    const drives = drivesFor(t, /plain|history/);
    for (const drive of drives) {
      ageDrive(drive);
      toXlJson(join(drive, 'plain/grown'), algorithm);
    }
    for (const drive of drives.slice(0, 2)) flip(join(drive, 'plain/grown/part.1'), 50);
    renameSync(join(drives[3]!, 'plain/grown/xl.json'), join(drives[3]!, 'plain/grown/xl.meta'));
    for (const bucket of ['plain', 'history']) {
      assert.deepEqual(await contentsOf(drives, bucket), served(bucket));
    }
  });
}

test('drives of another MinIO, copies of a drive and later formats are refused', async (t) => {
  const drives = drivesFor(t, /locked/);
  const [first = '', second = ''] = drives;
  const path = join(second, '.minio.sys/format.json');
  const format = JSON.parse(readFileSync(join(first, '.minio.sys/format.json'), 'utf8'));
  const opening = (content: object, paths = drives) => {
    writeFileSync(path, JSON.stringify(content));
    return openDrives(paths, () => undefined);
  };
  await assert.rejects(opening(format), /are copies of one drive/);
  await assert.rejects(opening({ ...format, id: 'other' }), /belong to different MinIOs/);
  await assert.rejects(opening({ ...format, version: '2' }, [second]), /not know its version/);
  for (const drive of drives) flip(join(drive, 'locked/free/xl.meta'), 7);
  assert.match((await contentsOf(drives, 'locked'))['get locked/free unknown']!, /format 1\.259/);
});

test('the file system mode gives its files, and names what is no file', async (t) => {
  const root = join(drivesFor(t, /none/)[0]!, 'old');
  const write = (path: string, text: string): void => {
    mkdirSync(join(root, path, '..'), { recursive: true });
    writeFileSync(join(root, path), text);
  };
  const parts = [1, 2].map((number) => ({ number, size: 3 }));
  const meta = { etag: 'e-2', 'X-Amz-Meta-Colour': 'red' };
  write('.minio.sys/format.json', '{"version":"1","format":"fs","id":"x","fs":{"version":"2"}}');
  write(
    '.minio.sys/buckets/old/a/parts/fs.json',
    JSON.stringify({ version: '1.0.2', meta, parts }),
  );
  write('.minio.sys/buckets/old/broken/fs.json', '{"version":');
  write('.minio.sys/buckets/old/resized/fs.json', JSON.stringify({ version: '1.0.2', parts }));
  write('.minio.sys/buckets/old/quota.json', '{"quota":1000,"quotatype":"hard"}');
  for (const key of ['a/parts', 'page.html', 'broken']) write(`old/${key}`, 'abcdef');
  write('old/resized', 'a');
  write('Not_Valid/file', '');
  mkdirSync(join(root, 'old/folder'));
  symlinkSync('page.html', join(root, 'old/link'));
  const { inventory, remarks } = await inventoryOf([root]);
  const [{ objects, bytes, settings } = assert.fail()] = inventory.buckets;
  assert.deepEqual([objects, bytes, settings], [3, 12, { quota: { bytes: 1000 } }]);
  const leftOut = ['old/broken', 'old/link', 'old/resized', 'the bucket Not_Valid'];
  assert.deepEqual(leftOutIn(remarks), leftOut);
  const metadataOf = async (key: string) =>
    Object.fromEntries((await inventory.source.versions(`old/${key}`))[0]!.metadata);
  assert.equal((await metadataOf('a/parts'))['x-amz-meta-colour'], 'red');
  assert.equal((await metadataOf('page.html'))['content-type'], 'text/html');
  const contents = await contentsOf([root], 'old');
  assert.equal(contents['get old/a/parts null'], 'e80b5017098950fc58aad83c8c14978e');
  assert.equal(contents['get old/folder/ null'], 'd41d8cd98f00b204e9800998ecf8427e');
});

test('nested arrays cannot take the memory', () => {
  const bomb = Buffer.alloc(300_000, Buffer.of(0xdc, 0x27, 0x10));
  assert.throws(() => unpack(bomb, 10_000).next(), /its arrays are too long/);
});

test('long folders on several drives give each name once', async (t) => {
  const folders = drivesFor(t, /none/).map((drive) => join(drive, 'long'));
  for (const [at, folder] of folders.entries()) {
    for (let n = 0; n < 256; n++) mkdirSync(join(folder, `${100 * at + n}`), { recursive: true });
  }
  for (const maxSeenNames of [10, 300, 1000]) {
    const names = [];
    for await (const { name } of entriesOfAll(folders, maxSeenNames)) names.push(name);
    assert.deepEqual([names.length, new Set(names).size], [556, 556]);
  }
});

test("the device of another MinIO's drive is known without asking the drive", () => {
  const mounts = '1 0 8:1 / / rw\n3 2 8:3 / /mnt/a\\040b rw\n2 1 8:2 / /mnt rw\n';
  assert.deepEqual(
    ['/data', '/mnt', '/mnt/a bc', '/mnt/a b/c'].map((path) => deviceOf(path, mounts)),
    [undefined, '8:2', '8:2', '8:3'],
  );
});
