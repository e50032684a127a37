import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { readdir } from 'node:fs/promises';
import { test } from 'node:test';
import { eventually } from 'kontiki/testing';
import { inProcessCluster, WAIT_MS } from '../../node/test/cluster.test-support.js';
import { chooseSource, chooseTargets } from './backup-placement.js';
import { DiskBackups } from './disk-backups.js';

const UNSCHEDULED = { om: { settings: { backupIntervalMs: 0 } } };

/** The positions of the chosen disks. Each is on the drive of its letter, and a capital is full. */
function targetsAmong(letters: string, parity: number): string {
  const disks = [...letters].map((letter, n) => {
    const device = letter.toLowerCase();
    const freeBytes = letter === device ? 100 - n : 0;
    const space = { capacityBytes: 100, usedBytes: 0, freeBytes };
    return { freeBytes, isPrompt: true, report: { id: `${n}`, path: `/${n}`, device, ...space } };
  });
  return chooseTargets(disks, parity)
    .map(({ report }) => report.id)
    .join('');
}

test('backups go to one more drive than the data survives, and share none (O-97)', () => {
  for (const [letters, parity, expected] of [
    ['wxyz', 0, '01'],
    ['wxyz', 2, '012'],
    ['wwxy', 1, '02'],
    ['wwx', 2, '02'],
    ['wwX', 1, '0'],
    ['www', 1, '01'],
    ['WX', 1, '0'],
  ] as const) {
    assert.equal(targetsAmong(letters, parity), expected, `${letters} with parity ${parity}`);
  }
});

test('a round reads the copy of the round before, unless no other drive gets it (O-136)', () => {
  const sources = ['b', 'a', 'c'].map((device) => ({ copy: { path: `/${device}`, device } }));
  for (const [devices, previous, expected] of [
    ['ab', undefined, '/a'],
    ['ab', '/b', '/b'],
    ['ab', '/gone', '/a'],
    ['a', '/a', '/b'],
    ['a', '/c', '/c'],
  ] as const) {
    assert.equal(chooseSource(sources, [...devices], previous).copy.path, expected);
  }
  assert.equal(chooseSource(sources.slice(0, 1), ['b'], undefined).copy.path, '/b');
});

test('a freeze keeps the backups from before it, and three later ones (O-97a)', async () => {
  await using cluster = await inProcessCluster(1, UNSCHEDULED);
  const { admin } = (await cluster.start(0)).client;
  /** The rounds whose metadata is on the disk after this many more. */
  const keptAfter = async (rounds: number): Promise<number[]> => {
    for (let left = rounds; left > 0; left--) await admin.backUpToDisks();
    const names = await readdir(`${cluster.directoryOf(0)}/blocks/backups`);
    const numbers = names.filter((name) => name.includes('metadata')).sort();
    return numbers.map((name) => (Number.parseInt(name, 10) + 1) / 2);
  };
  assert.deepEqual(await keptAfter(4), [2, 3, 4]);
  await admin.freeze();
  assert.deepEqual(await keptAfter(5), [2, 3, 4, 5, 7, 8, 9]);
  await admin.unfreeze();
  await admin.freeze();
  assert.deepEqual(await keptAfter(1), [2, 3, 4, 5, 7, 8, 9, 10]);
  await admin.unfreeze();
  assert.deepEqual(await keptAfter(1), [9, 10, 11]);

  // The second incident hits a store that is still frozen.
  await admin.freeze();
  assert.deepEqual(await keptAfter(5), [9, 10, 11, 12, 14, 15, 16]);
  await admin.freeze();
  assert.deepEqual(await keptAfter(5), [9, 10, 11, 12, 14, 15, 16, 17, 19, 20, 21]);
});

test('status warns from a rotation of the master key until the next backup (O-97c)', async () => {
  await using cluster = await inProcessCluster(1, UNSCHEDULED);
  const [former = '', next = ''] = [1, 2].map(() => randomBytes(32).toString('base64'));
  const { client } = await cluster.start(0, { masterKeys: [former] });
  await client.createBucket('data');
  await client.put('data', 'key', 'text', { encrypt: true });
  await client.admin.backUpToDisks();
  await cluster.stop(0);
  const { admin } = (await cluster.start(0, { masterKeys: [next, former] })).client;
  const warns = async () =>
    (await admin.status()).findings.some(({ code }) => code === 'BackupNeedsFormerKey');
  await eventually('the warning', warns, WAIT_MS);
  await admin.backUpToDisks();
  assert.equal(await warns(), false);
});

test("a round that overtakes a startup's comparison does not count as later (O-30d)", async (t) => {
  const { prototype } = DiskBackups;
  const { keepLater } = prototype;
  // A disk that cannot be listed makes a startup compare for a second time.
  t.mock.method(prototype, 'clearOfLater', async () => false);
  const { mock } = t.mock.method(prototype, 'keepLater', async () => undefined);
  await using cluster = await inProcessCluster(1, UNSCHEDULED);
  const { client } = await cluster.start(0);
  await client.createVolume('newer');
  await client.admin.backUpToDisks();
  const delayed = mock.calls[0] ?? assert.fail('the startup has compared nothing');
  await keepLater.apply(delayed.this, delayed.arguments);
  const names = await readdir(`${cluster.directoryOf(0)}/blocks/backups`);
  assert.deepEqual(
    names.toSorted().map((name) => name.split('.').at(-1)),
    ['backup', 'backup'],
  );
});
