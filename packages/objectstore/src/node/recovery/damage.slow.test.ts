/** Bad sectors in the real files of a single node cost at most the rows in them (O-137). */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { inParallel } from '../../common/tasks.js';
import { filesOf } from '../../db/engine/files.test-support.js';
import { ByteReader } from '../../db/engine/level/bytes.js';
import { entriesOf, FOOTER_BYTES, handleOf, indexesOf } from '../../db/engine/level/table-file.js';
import { failingReads } from '../../drive/read-errors.test-support.js';
import { machinePlatform } from '../platform.js';
import { inProcessCluster, QUICK } from '../test/cluster.test-support.js';
import { restoreNode } from './restore.js';

/** The OM purges its log so soon that the log alone cannot rebuild its database. */
const SHORT_LOG = {
  'raft.server.snapshot.auto.trigger.threshold': '20',
  'raft.server.log.purge.preservation.log.num': '10',
  'raft.server.log.purge.gap': '1',
  'raft.server.log.segment.size.max': '4KB',
};

/** A node with a code on three disks, or with one disk. */
async function setUp(raft: object = SHORT_LOG, isCoded = true) {
  const om = { settings: { ...QUICK.om.settings, backupIntervalMs: 0 }, raft };
  const cluster = await inProcessCluster(1, { om, ...(isCoded && { redundancy: 'rs-2-1' }) });
  const directory = cluster.directoryOf(0);
  const disks = (isCoded ? ['a', 'b', 'c'] : ['a']).map((name) => `${directory}-${name}`);
  const bodies = new Map<string, Buffer>();
  const client = () => cluster.nodes[0].client;
  const log: string[] = [];
  const logger = { log: (_level, text: string) => void log.push(text), isEnabled: () => true };
  const start = (named = disks) => cluster.start(0, { disks: named, logger });
  await start();
  await client().createBucket('data');
  return {
    [Symbol.asyncDispose]: cluster[Symbol.asyncDispose],
    ...{ directory, disks, bodies, client, start, log },
    stop: () => cluster.stop(0),
    /** This folder in each copy of the metadata. */
    inCopies: (name: string): string[] =>
      [directory, ...disks.map((disk) => `${disk}/metadata`)]
        .filter((copy) => existsSync(`${copy}/node.json`))
        .map((copy) => `${copy}/${name}`),
    remove(name: string): void {
      for (const path of this.inCopies(name)) rmSync(path, { recursive: true });
    },
    /** The restart moves the rows from LevelDB's log to a table. */
    async fill(prefix: string, count: number, sizeBytes = 20_000): Promise<void> {
      const keys = Array.from({ length: count }, (_, n) => prefix + n);
      await inParallel(keys, 8, (key) => {
        bodies.set(key, randomBytes(sizeBytes));
        return client().put('data', key, bodies.get(key));
      });
      await cluster.stop(0);
      await start();
    },
    /** The keys that cannot be read with their bytes. */
    async lost(): Promise<string[]> {
      const lost: string[] = [];
      for (const [key, body] of bodies) {
        const found = await client()
          .getBytes('data', key)
          .catch(() => undefined);
        if (found === undefined) lost.push(key);
        else assert.ok(body.equals(found), key);
      }
      return lost.sort();
    },
    backups: (kind: string): string[] =>
      disks.flatMap((disk) => {
        const names = existsSync(`${disk}/backups`) ? readdirSync(`${disk}/backups`) : [];
        return names.filter((name) => name.includes(kind)).map((name) => `${disk}/backups/${name}`);
      }),
    restore: (platform = machinePlatform(), named = disks) =>
      restoreNode(platform, {
        ...{ source: 'backup', directory, disks: named, signal: new AbortController().signal },
        ...{ onProgress() {}, confirm: () => true },
      }),
  };
}

const largestIn = (folder: string): string =>
  readdirSync(folder)
    .filter((name) => name.endsWith('.ldb'))
    .sort((a, b) => statSync(`${folder}/${b}`).size - statSync(`${folder}/${a}`).size)[0];

/** Where the last block of a table begins that has such a key. */
function blockWith(table: Buffer, pattern: RegExp): number {
  const read = (handle) => [...entriesOf(handle, table.subarray(...handle))];
  const [, index] = indexesOf(table.subarray(-FOOTER_BYTES));
  const blocks = read(index).map(([, value]) => handleOf(new ByteReader(value)));
  return blocks.findLast((one) => read(one).some(([key]) => pattern.test(`${key}`)))[0];
}

function spoil(path: string, where: (bytes: Buffer) => number): void {
  const bytes = readFileSync(path);
  const at = where(bytes);
  assert.ok(at >= 0);
  writeFileSync(path, bytes.fill(0, at, Math.min(bytes.length, at + 512)));
}

test('a node repairs itself although each copy and each backup is damaged (O-137c)', async () => {
  await using node = await setUp();
  await node.fill('early', 100);
  await node.client().admin.backUpToDisks();
  await node.fill('late', 30);
  await node.stop();
  const own = `${node.directory}/om/db`;
  const table = largestIn(own);
  for (const folder of [...node.inCopies('om/db'), ...node.inCopies('datanode/index')]) {
    spoil(`${folder}/${largestIn(folder)}`, ({ length }) => length >> 2);
  }
  for (const backup of node.backups('metadata')) {
    spoil(`${backup}/om/${largestIn(`${backup}/om`)}`, ({ length }) => (3 * length) >> 2);
  }
  const damaged = filesOf(own).get(table);
  const { client } = await node.start();
  assert.deepEqual(await node.lost(), []);
  assert.equal((await client.admin.fsck()).isHealthy, true);
  assert.deepEqual(filesOf(`${own}.corrupt-1`).get(table), damaged);
  const report = node.log.find((line) => line.includes('om/db was rebuilt without loss'));
  for (const kept of node.inCopies('om/db.corrupt-1')) assert.ok(report.includes(kept), report);
});

test('restore loses only the damaged keys that no backup has, and names them', async () => {
  await using node = await setUp();
  await node.fill('early', 10);
  await node.client().admin.backUpToDisks();
  await node.client().delete('data', 'early0');
  node.bodies.delete('early0');
  await node.fill('late', 80);
  await node.stop();
  for (const folder of node.inCopies('om/db')) {
    // One sector has the reference counts of blocks, and the other has rows of keys.
    spoil(`${folder}/${largestIn(folder)}`, (bytes) => blockWith(bytes, /^b\//));
    spoil(`${folder}/${largestIn(folder)}`, (bytes) => blockWith(bytes, /^k\/.*late5/s));
  }
  await assert.rejects(node.start(), /is corrupt.*restore/);
  const { combined, warnings } = await node.restore();
  assert.match(warnings.join('\n'), /om\/db\/\d+\.ldb (fails the checksum|has lost the index)/);
  const { client } = await node.start();
  const lost = await node.lost();
  assert.ok(lost.length > 0 && lost.length <= 60, `${lost}`);
  assert.deepEqual(
    combined[0].keys,
    lost.map((name) => ({ name, flaw: 'missing' })),
  );
  await assert.rejects(client.getBytes('data', 'early0'), { reason: 'NoSuchKey' });
  await client.admin.unfreeze();
  const { leakedBlocks } = await client.admin.repair({ confirm: () => true });
  assert.equal(leakedBlocks, lost.length);
  assert.deepEqual(await node.lost(), lost);
  for (const key of node.bodies.keys()) await client.delete('data', key);
});

test('restore rebuilds the rows of later pieces from their trailers (O-137b)', async () => {
  for (const hasBackup of [true, false]) {
    await using node = await setUp();
    await node.fill('early', 3, 600_000);
    if (hasBackup) await node.client().admin.backUpToDisks();
    await node.fill('small', 3);
    await node.fill('large', 3, 3_000_000);
    await node.stop();
    node.remove('datanode/index');
    assert.equal((await node.restore()).action, 'keep-cluster');
    await node.start();
    assert.deepEqual(await node.lost(), []);
  }
});

test('restore takes the later blocks from the log of their pipeline (O-137e)', async () => {
  await using node = await setUp(SHORT_LOG, false);
  await node.fill('early', 5);
  await node.client().admin.backUpToDisks();
  await node.fill('small', 10);
  await node.fill('large', 2, 3_000_000);
  await node.client().delete('data', 'small0');
  node.bodies.delete('small0');
  await node.stop();
  node.remove('datanode/index');
  assert.equal((await node.restore()).action, 'keep-cluster');
  const { client } = await node.start();
  assert.deepEqual(await node.lost(), []);
  await client.put('data', 'later', 'text');
  assert.deepEqual((await client.admin.fsck()).problems, []);
});

test('restore applies the entries of a log that follow a bad sector in older ones', async () => {
  await using node = await setUp({});
  await node.fill('early', 20);
  await node.client().admin.backUpToDisks();
  await node.fill('late', 5);
  await node.stop();
  node.remove('om/db');
  const [segment] = [...filesOf(`${node.directory}/om`).keys()].filter((one) => /log_0/.test(one));
  for (const folder of node.inCopies('om')) spoil(`${folder}/${segment}`, () => 1024);
  await node.restore();
  await node.start();
  assert.deepEqual(await node.lost(), []);
});

test('restore combines damaged backups, and names those that it rejects', async () => {
  await using node = await setUp();
  await node.fill('key', 60);
  await node.client().admin.backUpToDisks();
  await node.stop();
  const backups = node.backups('metadata');
  for (const [n, backup] of backups.entries()) {
    spoil(`${backup}/om/${largestIn(`${backup}/om`)}`, ({ length }) => (n * length) >> 1);
  }
  node.remove('');
  const { warnings } = await node.restore();
  for (const backup of backups)
    assert.ok(warnings.join().includes(`the backup ${backup} is corrupt`));
  await node.start();
  assert.deepEqual(await node.lost(), []);
  await node.stop();
  node.remove('');
  for (const backup of [...backups, ...node.backups('index')]) rmSync(`${backup}/header`);
  await assert.rejects(node.restore(), /no usable backup.*Rejected backups: .*-metadata-/);
});

test('restore takes each entry of a log from the copy in which it is readable', async () => {
  await using node = await setUp({});
  await node.fill('key', 20);
  await node.stop();
  node.remove('om/db');
  const [segment] = [...filesOf(`${node.directory}/om`).keys()].filter((one) => /log_0/.test(one));
  for (const [n, folder] of node.inCopies('om').entries()) {
    spoil(`${folder}/${segment}`, () => 1024 + 4096 * n);
  }
  await node.restore();
  await node.start();
  assert.deepEqual(await node.lost(), []);
});

/** A machine on which each read of the matching files fails. */
function unableToRead(pattern: RegExp, code = 'EIO') {
  const platform = machinePlatform();
  const codeFor = (path: string) => (pattern.test(path) ? code : undefined);
  return { ...platform, fileSystem: failingReads(platform.fileSystem, codeFor) };
}

test('restore names the packs that it cannot read, and keeps their rows (O-137d)', async () => {
  await using node = await setUp();
  await node.fill('key', 10, 3000);
  await node.client().admin.backUpToDisks();
  await node.stop();
  node.remove('');
  const { warnings } = await node.restore(unableToRead(/\.pack$|\/manifest$/));
  assert.match(warnings.join(), /containers\/\d+\/\d+\.pack cannot be read \(EIO/);
  await node.start();
  assert.deepEqual(await node.lost(), []);
});

/** A stopped node with one disk, whose block index is lost and has a backup. */
async function withoutIndex() {
  const node = await setUp(SHORT_LOG, false);
  await node.fill('early', 5);
  await node.client().admin.backUpToDisks();
  await node.stop();
  node.remove('datanode/index');
  return node;
}

const PIPELINE_LOGS = /\/datanode\/raft\/.*\/log_/;

test("a denied read of a pipeline's log ends a restore, and a bad sector is named", async () => {
  await using node = await withoutIndex();
  await assert.rejects(node.restore(unableToRead(PIPELINE_LOGS, 'EACCES')), /EACCES/);
  const { warnings } = await node.restore(unableToRead(PIPELINE_LOGS));
  assert.match(warnings.join(), /datanode\/raft\/\S+ cannot be read \(EIO.*run `fsck`/);
  await node.start();
  assert.deepEqual(await node.lost(), []);
});

test('restore drops a pipeline whose log is gone (O-137e)', async () => {
  await using node = await withoutIndex();
  node.remove('datanode/raft');
  await node.restore();
  const { client } = await node.start();
  assert.deepEqual(await node.lost(), []);
  await client.put('data', 'later', 'text');
  assert.deepEqual((await client.admin.fsck()).problems, []);
});

test('restore names the missing drives that may have later writes', async () => {
  await using node = await setUp();
  await node.fill('key', 3);
  await node.client().admin.backUpToDisks();
  await node.stop();
  const away = node.disks.filter((disk) => existsSync(`${disk}/metadata`));
  for (const disk of away) rmSync(`${disk}/metadata`, { recursive: true });
  const { warnings } = await node.restore();
  assert.match(warnings.join(), /last seen at \S+-a\/metadata.* may have later writes/);
});

test('restore names a damaged mirror record, and does not ask to mount its drive', async () => {
  await using node = await setUp();
  await node.fill('key', 3);
  await node.client().admin.backUpToDisks();
  await node.stop();
  const [damaged, ...away] = node.disks.map((disk) => `${disk}/metadata`).filter(existsSync);
  writeFileSync(`${damaged}/mirror.json`, '{"format');
  for (const folder of away) rmSync(folder, { recursive: true });
  const { warnings } = await node.restore();
  assert.ok(warnings.some((text) => text.startsWith(`${damaged}/mirror.json is damaged`)));
  assert.ok(!warnings.some((text) => text.includes(damaged) && text.includes('mount')));
});

test('restore does without a dead drive that no --disk names (O-137d)', async () => {
  await using node = await setUp();
  await node.fill('key', 10);
  await node.client().admin.backUpToDisks();
  await node.stop();
  node.remove('');
  writeFileSync(`${node.disks[2]}/disk.json`, 'corrupt');
  const { warnings } = await node.restore(undefined, node.disks.slice(0, 2));
  assert.match(warnings.join(), /-c had containers, and is missing: .*disk.json is corrupt/);
  await node.start(node.disks.slice(0, 2));
  assert.deepEqual(await node.lost(), []);
});
