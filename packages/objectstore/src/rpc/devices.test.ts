import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { test } from 'node:test';
import { deviceOf, drivesBelow, drivesOfBtrfs, mountOf } from './devices.js';

const MOUNTS = `\
21 1 8:2 / / rw - ext4 /dev/sda2 rw
22 21 8:17 / /mnt/a rw shared:1 - xfs /dev/sdb1 rw
23 21 0:40 / /mnt/a\\040b rw - zfs tank/store rw
24 21 0:41 / /mnt/c/inner rw - tmpfs tmpfs rw
25 21 0:42 /sub /mnt/c rw - btrfs /dev/sdc rw
`;

test('a path belongs to the last mount that covers it', () => {
  const paths = ['/mnt/a/store', '/mnt/ab', '/mnt/a b', '/mnt/c/inner/x', '/'];
  assert.deepEqual(
    paths.map((path) => mountOf(MOUNTS, path)?.source),
    ['/dev/sdb1', '/dev/sda2', 'tank/store', '/dev/sdc', '/dev/sda2'],
  );
});

test('partitions and logical volumes lead to their drives', {
  skip: process.platform === 'win32' && 'symlinks need a privilege on Windows',
}, async (t) => {
  const sys = mkdtempSync(`${tmpdir()}/kontiki-sys-`);
  t.after(() => rmSync(sys, { recursive: true }));
  for (const part of ['sda/sda1', 'sda/sda2', 'sdb/sdb1']) {
    mkdirSync(`${sys}/${part}`, { recursive: true });
    writeFileSync(`${sys}/${part}/partition`, '1');
  }
  const volumes = { 'dm-0': ['sda/sda2'], md0: ['sdb/sdb1', 'sda/sda1'], 'dm-1': ['md0'] };
  for (const [name, parts] of Object.entries(volumes)) {
    mkdirSync(`${sys}/${name}/slaves`, { recursive: true });
    for (const [n, part] of parts.entries())
      symlinkSync(`${sys}/${part}`, `${sys}/${name}/slaves/${n}`);
  }
  const names = ['sda/sda1', 'dm-0', 'dm-1', 'none'];
  const drives = await Promise.all(names.map((name) => drivesBelow(`${sys}/${name}`)));
  assert.deepEqual(drives, [['sda'], ['sda'], ['sda', 'sdb'], []]);
  assert.deepEqual(await deviceOf(`${sys}/sda`), await deviceOf(`${sys}/sdb`));
});

test('a Btrfs lies on the drives of all its devices', {
  skip: process.platform === 'win32' && 'symlinks need a privilege on Windows',
}, async (t) => {
  const sys = mkdtempSync(`${tmpdir()}/kontiki-sys-`);
  t.after(() => rmSync(sys, { recursive: true }));
  for (const name of ['class/block', 'fs/btrfs/features']) {
    mkdirSync(`${sys}/${name}`, { recursive: true });
  }
  const pools = { 'sda/sda1': 'wide', 'sdb/sdb1': 'wide', 'sdb/sdb2': 'wide', 'sdc/sdc1': 'other' };
  for (const [part, pool] of Object.entries(pools)) {
    const name = part.split('/')[1];
    mkdirSync(`${sys}/${part}`, { recursive: true });
    writeFileSync(`${sys}/${part}/partition`, '1');
    symlinkSync(`${sys}/${part}`, `${sys}/class/block/${name}`);
    mkdirSync(`${sys}/fs/btrfs/${pool}/devices/${name}`, { recursive: true });
  }
  const drivesOf = (...names: string[]) => Promise.all(names.map((one) => drivesOfBtrfs(sys, one)));
  assert.deepEqual(await drivesOf('sdb2', 'sdc1', 'none'), [['sda', 'sdb'], ['sdc'], []]);
  rmSync(`${sys}/fs`, { recursive: true });
  assert.deepEqual(await drivesOf('sdb2'), [['sdb']]);
});
