import assert from 'node:assert/strict';
import { test } from 'node:test';
import { routedFileSystem } from '../../drive/file-systems.js';
import type { NodeOptions } from '../config/options.js';
import { DEAD_DRIVE, nodeOnDrives } from './mirror.test-support.js';

const FOUR = ['a', 'b', 'c', 'd'];

type Bed = Awaited<ReturnType<typeof nodeOnDrives>>;

/** No operation reaches a drive once so many files have got this name, as after a kill. */
async function interruptStart(bed: Bed, name: string, count: number): Promise<void> {
  const controller = new AbortController();
  const drives = ['ssd', ...FOUR];
  let left = count;
  const rename = async (from: string, to: string): Promise<void> => {
    await bed.real.rename(from, to);
    if (!to.endsWith(`/${name}`) || --left !== 0) return;
    for (const drive of drives) bed.broken.set(drive, DEAD_DRIVE);
    controller.abort(new Error('it is killed'));
  };
  for (const drive of drives)
    bed.broken.set(drive, { ...routedFileSystem(() => bed.real), rename });
  await assert.rejects(bed.start({ signal: controller.signal }));
  assert.ok(left <= 0);
  bed.broken.clear();
}

const CASES: readonly (readonly [string, number, string, Partial<NodeOptions>])[] = [
  ['mirror.json', 4, 'a', { directory: undefined }],
  ['mirror.json', 7, 'a', { directory: undefined }],
  ['disk.json', 2, 'a', { directory: undefined }],
  ['disk.json', 2, 'ssd', {}],
];

for (const [name, count, lost, options] of CASES) {
  test(`a first start killed at ${name} ${count} goes on without ${lost} (O-87a)`, async () => {
    await using bed = await nodeOnDrives(FOUR, { redundancy: 'rs-3-1', ...options });
    await interruptStart(bed, name, count);
    bed.broken.set(lost, DEAD_DRIVE);
    await bed.start();
    await bed.fill();
    await bed.stop();

    bed.broken.clear();
    await bed.start();
    await bed.verify();
    assert.equal((await bed.store.admin.status()).storage?.redundancy?.policy, 'rs-3-1');
    await bed.until('no finding', async () => (await bed.codes()).length === 0);
  });
}

/** These drives fail once they have stored so many stamps. */
function failAfterStamps(bed: Bed, drives: readonly string[], count: number): void {
  for (const drive of drives) {
    let left = count;
    const rename = async (from: string, to: string): Promise<void> => {
      if (to.endsWith('/mirror.json') && left-- <= 0) {
        bed.broken.set(drive, DEAD_DRIVE);
        await DEAD_DRIVE.rename(from, to);
      }
      await bed.real.rename(from, to);
    };
    bed.broken.set(drive, { ...routedFileSystem(() => bed.real), rename });
  }
}

for (const count of [1, 2]) {
  test(`two of four drives that failed after stamp ${count} found no second store`, async () => {
    await using bed = await nodeOnDrives(FOUR, { redundancy: 'rs-2-2', directory: undefined });
    failAfterStamps(bed, ['a', 'b'], count);
    await bed.start();
    await bed.store.createVolume('acknowledged');
    await bed.stop();

    bed.broken.clear();
    for (const drive of ['c', 'd']) bed.broken.set(drive, DEAD_DRIVE);
    await assert.rejects(bed.start(), /cannot use the directory .*Repair that drive/);
    bed.broken.clear();
    await bed.start();
    await assert.rejects(bed.store.createVolume('acknowledged'), /exists/);
  });
}

test('one of four drives does not finish a first start alone', async () => {
  await using bed = await nodeOnDrives(FOUR, { redundancy: 'rs-2-2', directory: undefined });
  failAfterStamps(bed, ['b', 'c', 'd'], 1);
  await assert.rejects(bed.start(), /too few drives are left/);
  bed.broken.clear();
  await bed.start();
  await bed.fill();
});

for (const directory of ['a/meta', 'a/store', 'a/store/meta']) {
  test(`with --dir ${directory}, the copies are on three drives and all disks work`, async () => {
    await using bed = await nodeOnDrives(FOUR, { redundancy: 'rs-2-2' });
    await bed.start({ directory: bed.at(directory) });
    await bed.fill();
    assert.equal(new Set(await bed.copies()).size, 3);
    const { storage, findings } = await bed.store.admin.status();
    assert.deepEqual([storage?.redundancy?.survives?.disks, findings], [2, []]);
  });
}
