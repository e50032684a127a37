/** The copies of a node's metadata, with real databases. The simulator has the crashes. */
import assert from 'node:assert/strict';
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
import { routedFileSystem } from '../../drive/file-systems.js';
import { machineFileSystem, type StoreFileSystem } from '../../rpc/file-system.js';
import { machinePlatform } from '../platform.js';
import { restoreNode } from '../recovery/restore.js';
import { nodeOnDrives } from './mirror.test-support.js';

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

test('an outdated copy does not start the node while the current ones are away', async () => {
  await using bed = await nodeOnDrives(FOUR, { redundancy: 'rs-3-1' });
  const move = (names: readonly string[], from: string, to: string) => {
    for (const name of names) renameSync(bed.at(name + from), bed.at(name + to));
  };
  await bed.start();
  await bed.stop();
  move(['ssd'], '', '.away');
  await bed.start({ directory: undefined });
  await bed.fill();
  const current = await bed.copies();
  await bed.stop();
  move(['ssd'], '.away', '');

  move(current, '', '.away');
  await assert.rejects(bed.start(), { reason: 'Unavailable', message: /too many drives/ });
  const others = FOUR.filter((name) => !current.includes(name));
  move(others, '', '.away');
  await assert.rejects(bed.start(), {
    reason: 'Unavailable',
    message: /too many drives .* missing/,
  });
  move(FOUR, '.away', '');
  await bed.start();
  await bed.verify();
});

test('of two drives that have run apart, the earlier is set aside', async () => {
  await using bed = await nodeOnDrives(['a', 'b'], { directory: undefined });
  await bed.start();
  assert.equal((await bed.store.admin.status()).storage?.redundancy?.policy, 'mirror-2');
  await bed.stop();
  for (const [away, bucket] of [
    ['a', 'only-b'],
    ['b', 'only-a'],
  ] as const) {
    renameSync(bed.at(away), bed.at('away'));
    await bed.start({ buckets: [bucket] });
    await bed.stop();
    rmSync(bed.at(away), { ...TREE, force: true });
    renameSync(bed.at('away'), bed.at(away));
  }
  await bed.start();
  await bed.until('the finding', async () => (await bed.codes()).includes('MetadataSetAside'));
  await bed.store.getBucket('only-a');
  await assert.rejects(bed.store.admin.repair({ confirm: () => true }), /may have changes/);
  await bed.stop();

  // As the runbook says, to go on with the other history.
  const directory = bed.at('chosen');
  cpSync(bed.at('b/store/metadata/copy.former-1'), directory, TREE);
  await recover(directory);
  await bed.start({ directory, buckets: [] });
  await bed.store.getBucket('only-b');
});

test('a drive that hangs is not used, and returns when it answers', async () => {
  await using bed = await nodeOnDrives(FOUR, { directory: undefined, redundancy: 'rs-3-1' });
  await bed.start();
  await bed.fill();
  const [hung] = (await bed.copies()) as [string];
  let answer = () => {};
  const answered = new Promise<void>((resolve) => {
    answer = resolve;
  });
  const real = routedFileSystem(machineFileSystem);
  const waiting = Object.entries(real).map(([name, call]) => [
    name,
    (...args: unknown[]) => answered.then(() => call(...args)),
  ]);
  const stateOf = async () => {
    const { disks = [] } = (await bed.store.admin.status()).storage?.nodes[0] ?? {};
    return disks.find(({ path }) => path === bed.at(`${hung}/store`))?.state;
  };
  bed.broken.set(hung, Object.fromEntries(waiting) as StoreFileSystem);
  await bed.until('the hang', async () => (await stateOf()) === 'hung');
  await bed.fill();
  await bed.verify();
  await bed.until('a new copy', async () => {
    const copies = await bed.copies();
    return copies.length === 2 && !copies.includes(hung);
  });

  bed.broken.delete(hung);
  answer();
  await bed.until('the return', async () => (await stateOf()) === 'healthy');
  await bed.until('no finding', async () => (await bed.codes()).length === 0);
  await bed.verify();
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
