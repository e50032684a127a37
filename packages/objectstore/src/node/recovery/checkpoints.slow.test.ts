import assert from 'node:assert/strict';
import {
  cpSync,
  linkSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { filesOf, flipped, restore } from '../../db/engine/files.test-support.js';
import { decodeRecord, encodeRecord } from '../../db/records.js';
import { machinePlatform } from '../platform.js';
import { inProcessCluster } from '../test/cluster.test-support.js';
import { restoreNode } from './restore.js';

/** A node with one copy of its metadata, whose first rows are in a table. */
async function setUp(cluster) {
  const directory = cluster.directoryOf(0);
  const folder = `${directory}/blocks/backups`;
  let { client } = await cluster.start(0);
  await client.createBucket('data');
  await client.put('data', 'key', 'text');
  const restart = async () => {
    await cluster.stop(0);
    ({ client } = await cluster.start(0));
  };
  await restart();
  const backUp = async (): Promise<string> => {
    assert.deepEqual((await client.admin.backUpToDisks()).failures, []);
    return `${folder}/${readdirSync(folder).findLast((name) => name.includes('metadata'))}`;
  };
  return { directory, restart, backUp };
}

const UNSCHEDULED = { om: { settings: { backupIntervalMs: 0 } } };

test('backups share intact tables with each other, and none with the only copy', async () => {
  await using cluster = await inProcessCluster(1, UNSCHEDULED);
  const { directory, restart, backUp } = await setUp(cluster);
  const [first, second] = [await backUp(), await backUp()];
  assert.equal(statSync(first).mode & 0o777, 0o700);
  const [broken, intact] = readdirSync(`${first}/om`).filter((name) => name.endsWith('.ldb'));
  const share = (a, b, name) => statSync(`${a}/${name}`).ino === statSync(`${b}/${name}`).ino;
  assert.ok(share(first, second, `om/${broken}`));
  assert.ok(!share(`${first}/om`, `${directory}/om/db`, broken));
  writeFileSync(`${first}/om/${broken}`, flipped(readFileSync(`${first}/om/${broken}`), 9));
  await restart();
  const third = await backUp();
  assert.deepEqual(
    [broken, intact].map((name) => share(second, third, `om/${name}`)),
    [false, true],
  );
});

test('a backup shares no table with one of 0.4.0, which has linked the live ones', async () => {
  await using cluster = await inProcessCluster(1, UNSCHEDULED);
  const { directory, restart, backUp } = await setUp(cluster);
  const old = await backUp();
  const tables = readdirSync(`${old}/om`).filter((name) => name.endsWith('.ldb'));
  for (const name of tables) {
    rmSync(`${old}/om/${name}`);
    linkSync(`${directory}/om/db/${name}`, `${old}/om/${name}`);
  }
  const files = decodeRecord('files', readFileSync(`${old}/files`, 'utf8'), old);
  for (const file of Object.values(files).flat()) file.crc = undefined;
  writeFileSync(`${old}/files`, encodeRecord('files', files));
  await restart();
  const next = await backUp();
  assert.deepEqual(
    tables.map((name) => statSync(`${next}/om/${name}`).nlink),
    [1, 1],
  );
});

test('a copied checkpoint is restored unchanged, and refused if any file is damaged', async () => {
  await using cluster = await inProcessCluster(1, UNSCHEDULED);
  const { directory, backUp } = await setUp(cluster);
  const from = `${directory}-before the mistake`;
  cpSync(await backUp(), from, { recursive: true });
  await cluster.stop(0);
  const { signal } = new AbortController();
  const request = {
    source: 'backup',
    directory,
    from,
    signal,
    onProgress() {},
    confirm: () => true,
  };
  const good = filesOf(from);
  for (const [name, bytes] of [...good].filter(([one]) => !one.startsWith('scm'))) {
    const without = new Map([...good].filter(([other]) => other !== name));
    const changes = name.endsWith('.log') ? [] : [flipped(bytes, 8)];
    if (bytes.length > 0) changes.push(bytes.subarray(0, -1));
    for (const files of [without, ...changes.map((one) => new Map(good).set(name, one))]) {
      restore(from, files);
      await assert.rejects(restoreNode(machinePlatform(), request), /the backup .*mistake/, name);
    }
  }
  restore(from, good.set('.DS_Store', Buffer.from('x')));
  assert.equal((await restoreNode(machinePlatform(), request)).metadata.keys, 1);
  assert.deepEqual(filesOf(from), good);
  const { client } = await cluster.start(0);
  assert.equal(await text(await client.get('data', 'key')), 'text');
});
