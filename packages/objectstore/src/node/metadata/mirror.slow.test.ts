/** The copies of a node's metadata, with real databases. The simulator has the crashes. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import {
  cpSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { test } from 'node:test';
import type { Logger } from 'kontiki';
import { routedFileSystem } from '../../drive/file-systems.js';
import { machinePlatform } from '../platform.js';
import { restoreNode } from '../recovery/restore.js';
import { DEAD_DRIVE, nodeOnDrives } from './mirror.test-support.js';

const FOUR = ['a', 'b', 'c', 'd'];
const TREE = { recursive: true };

function largestFile(folder: string, pattern: RegExp): string {
  const names = readdirSync(folder, { recursive: true, encoding: 'utf8' });
  const paths = names.filter((name) => pattern.test(name)).map((name) => `${folder}/${name}`);
  return paths.sort((a, b) => statSync(b).size - statSync(a).size)[0]!;
}

function flipBit(path: string): void {
  const bytes = readFileSync(path);
  bytes[bytes.length >> 1]! ^= 1;
  writeFileSync(path, bytes);
}

function recover(directory: string) {
  const { signal } = new AbortController();
  const request = { directory, signal, onProgress() {}, confirm: () => true };
  return restoreNode(machinePlatform(), { source: 'member', ...request });
}

test('a node starts whatever has happened to its directory, and fills that again', async () => {
  await using bed = await nodeOnDrives(FOUR, { redundancy: 'rs-3-1' });
  const [meta, old] = [bed.at('ssd/meta'), bed.at('old')];
  await bed.start();
  assert.equal((await bed.copies()).length, 2);
  await bed.stop();
  cpSync(meta, old, TREE);
  const harms = [
    () => rmSync(meta, TREE),
    () => flipBit(largestFile(meta, /^datanode\/index\/\d+\.(log|ldb)$/)),
    () => flipBit(largestFile(meta, /^om\/raft\/.*\/log_/)),
    () => flipBit(`${meta}/node.json`),
    () => rmSync(`${meta}/scm/raft`, TREE),
    () => rmSync(`${meta}/om/db`, TREE),
    () => cpSync(old, meta, TREE),
  ];
  for (const harm of harms) {
    await bed.start();
    await bed.fill();
    await bed.until('a copy in --dir', async () => (await bed.copies())[0] === 'ssd');
    await bed.stop();
    harm();
  }
  await bed.start();
  await bed.verify();
  await bed.until('no finding', async () => (await bed.codes()).length === 0);
});

test('the empty mount point of its directory gets no copy, which a mount would hide', async () => {
  await using bed = await nodeOnDrives(FOUR, { redundancy: 'rs-3-1' });
  const [point, away] = [bed.at('ssd'), bed.at('away')];
  const untilRefused = () =>
    bed.until('the finding, and two copies on disks', async () => {
      const { findings } = await bed.store.admin.status();
      const copies = await bed.copies();
      const isNamed = JSON.stringify(findings).includes(`no drive is mounted at ${point}`);
      return isNamed && copies.length === 2 && !copies.includes('ssd');
    });
  await bed.start();
  await bed.fill();
  renameSync(point, away);
  bed.unmounted.add('ssd');
  mkdirSync(point, TREE);
  await untilRefused();
  await bed.stop();
  await bed.start();
  await untilRefused();
  await bed.stop();
  assert.deepEqual(
    readdirSync(`${point}/meta`).filter((name) => name !== 'in_use.lock'),
    [],
  );

  rmSync(point, TREE);
  renameSync(away, point);
  bed.unmounted.clear();
  await bed.start();
  await bed.until('a copy in --dir', async () => (await bed.copies())[0] === 'ssd');
  await bed.stop();
  bed.unmounted.add('ssd');
  rmSync(point, TREE);
  await bed.start({ directory: bed.at('ssd/other') });
  await bed.until('a copy in another --dir', async () => (await bed.copies())[0] === 'ssd');
  await bed.verify();
});

test('the number of copies follows a later policy, before any object is written', async () => {
  await using bed = await nodeOnDrives(FOUR, {});
  await bed.start();
  for (const [policy, copies] of [
    ['rs-3-1', 2],
    ['rs-2-2', 3],
  ] as const) {
    await bed.store.admin.setRedundancy(policy);
    await bed.until(`${copies} copies`, async () => {
      const { nodes = [] } = await bed.store.admin.status();
      return nodes[0]?.metadata?.paths.length === copies;
    });
  }
  await bed.stop();
  await bed.start();
  assert.equal((await bed.copies()).length, 3);
});

test('a database that is behind in one copy is complete before that copy is needed', async () => {
  await using bed = await nodeOnDrives(FOUR, { redundancy: 'rs-3-1' });
  const run = async (): Promise<string[]> => {
    await bed.start();
    await bed.fill();
    await bed.until('two copies', async () => (await bed.copies()).length === 2);
    return await bed.copies().finally(bed.stop);
  };
  const [, second] = await run();
  const [database, old] = [bed.at(`${second}/store/metadata/om/db`), bed.at('old')];
  cpSync(database, old, TREE);
  await run();
  rmSync(database, TREE);
  cpSync(old, database, TREE);
  await run();
  rmSync(bed.at('ssd/meta'), TREE);
  await bed.start();
  await bed.verify();
});

test('`declare-lost` runs beside a node that waits, and not beside one that serves', async () => {
  await using bed = await nodeOnDrives(FOUR, { redundancy: 'rs-3-1' });
  const node = { directory: bed.at('ssd/meta') };
  await bed.start();
  await bed.until('two copies', async () => (await bed.copies()).length === 2);
  await assert.rejects(bed.declareLost(node, false), /the node is using these drives/);
  await bed.stop();
  for (const name of FOUR) bed.broken.set(name, DEAD_DRIVE);
  // The first attempt of the node keeps the lock of its directory until the command has met it.
  let [isLocked, isRefused] = [false, false];
  const tryLock = async (path: string, owner: string) => {
    const lock = await bed.real.tryLock(path, owner);
    if (lock === undefined) isRefused = true;
    else isLocked = true;
    await bed.until('the command', async () => isRefused);
    return lock;
  };
  bed.broken.set('ssd', { ...routedFileSystem(() => bed.real), tryLock });
  const started = bed.start();
  try {
    await bed.until('the lock', async () => isLocked);
    const { lost, kept } = await bed.declareLost(node, false);
    assert.deepEqual([lost.length, kept], [FOUR.length, [node.directory]]);
  } finally {
    bed.broken.clear();
    await started;
  }
});

test('two drives that have run apart are reported, and the runbook brings all back', async () => {
  const lines: string[] = [];
  const logger: Logger = {
    isEnabled: () => true,
    log: (level, text) => void lines.push(`${level}: ${text}`),
  };
  const count = (pattern: RegExp) => lines.splice(0).filter((line) => pattern.test(line)).length;
  await using bed = await nodeOnDrives(['a', 'b'], { directory: undefined, logger });
  await bed.start();
  assert.equal((await bed.store.admin.status()).storage?.redundancy?.policy, 'mirror-2');
  await bed.fill();
  await bed.stop();
  const bodies = {
    a: [randomBytes(100), randomBytes(2e6)],
    b: [randomBytes(70_000), randomBytes(2e6)],
  };
  const put = (side: 'a' | 'b') =>
    Promise.all(bodies[side].map((body, n) => bed.store.put('data', side + n, body)));
  const get = (side: 'a' | 'b') =>
    Promise.all(bodies[side].map((_, n) => bed.store.getBytes('data', side + n)));
  for (const [away, here] of [
    ['a', 'b'],
    ['b', 'a'],
  ] as const) {
    bed.broken.set(away, DEAD_DRIVE);
    const waiting = bed.until('the wait', async () => count(/^warn: the node waits/) > 0);
    await Promise.all([bed.start(), waiting.then(() => bed.declareLost())]);
    await put(here);
    await bed.stop();
    bed.broken.clear();
  }
  const folder = bed.at('b/store/metadata/copy.former-1');
  const divergence = async () =>
    (await bed.store.admin.status()).findings.find(({ code }) => code === 'MetadataDiverged');
  await bed.start();
  await bed.until('the folder', async () => (await divergence())?.fields?.path === folder);
  await bed.stop();
  lines.length = 0;
  await bed.start();
  assert.equal(count(/^error: .*acknowledged there are missing/), 1);
  assert.equal((await divergence())?.severity, 'error');
  assert.deepEqual(await get('a'), bodies.a);
  await assert.rejects(bed.store.admin.repair({ confirm: () => true }), /are missing/);
  await bed.stop();

  const directory = bed.at('chosen');
  renameSync(folder, directory);
  await recover(directory);
  await bed.start({ directory });
  await bed.until('the other history', async () => (await divergence()) !== undefined);
  await bed.verify();
  assert.deepEqual(await get('b'), bodies.b);
  await put('a');
  const { admin } = bed.store;
  await admin.unfreeze();
  await bed.until('no finding', async () => {
    const { findings } = await admin.status();
    for (const { code, fields: { node = '', path = '' } = {} } of findings) {
      if (code === 'MetadataDiverged' && path.includes('former')) rmSync(path, TREE);
      if (code === 'ContainersAbsent') await admin.writeOffDisk(node, path);
    }
    // It is refused until the steps above have taken effect.
    await admin.repair({ confirm: () => true }).catch(() => undefined);
    return findings.length === 0;
  });
  await bed.stop();
  await bed.start();
  await bed.verify();
  assert.deepEqual([await get('a'), await get('b')], [bodies.a, bodies.b]);
});

test("a folder of the user's that is named metadata loses no file", async () => {
  await using bed = await nodeOnDrives(['a', 'b'], { redundancy: 'mirror-2' });
  for (const name of ['a', 'b']) {
    mkdirSync(bed.at(`${name}/store/metadata/om`), TREE);
    writeFileSync(bed.at(`${name}/store/metadata/om/notes`), 'mine');
  }
  await bed.start();
  await bed.until('the finding', async () => (await bed.codes()).includes('MetadataSetAside'));
  for (const name of ['a', 'b']) {
    assert.equal(readFileSync(largestFile(bed.at(name), /notes$/), 'utf8'), 'mine');
  }
});

test('a start with the wrong folders is refused, or does without a foreign disk', async () => {
  await using bed = await nodeOnDrives(FOUR, { redundancy: 'rs-3-1' });
  await bed.start({
    directory: undefined,
    disks: [bed.at('p'), bed.at('q')],
    redundancy: undefined,
  });
  await bed.stop();
  await bed.start();
  await bed.fill();
  const copies = await bed.copies();
  const disk = bed.at(`${FOUR.find((name) => !copies.includes(name))}/store`);
  const copy = bed.at('copy');
  await bed.stop();
  await assert.rejects(bed.start({ directory: disk, disks: undefined }), /is one disk of the node/);
  cpSync(bed.at('ssd/meta'), copy, TREE);
  await assert.rejects(bed.start({ directory: copy, disks: undefined }), /is a copy of .*ssd/);

  rmSync(disk, TREE);
  renameSync(bed.at('p'), disk);
  await bed.start({ directory: undefined });
  await bed.verify();
});

test('a directory that was recovered goes on, also if the disks were restored before', async () => {
  await using bed = await nodeOnDrives(['a', 'b'], { redundancy: 'mirror-2' });
  const [meta, chosen] = [bed.at('ssd/meta'), bed.at('chosen')];
  await bed.start();
  await bed.stop();
  cpSync(meta, chosen, TREE);
  rmSync(`${chosen}/mirror.json`);
  await recover(meta);
  await bed.start({ buckets: ['abandoned'] });
  await bed.stop();
  await recover(chosen);
  await bed.start({ directory: chosen });
  await assert.rejects(bed.store.getBucket('abandoned'), { reason: 'NoSuchBucket' });
});
