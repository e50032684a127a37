import assert from 'node:assert/strict';
import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { ON_LINUX, temporaryFolder } from '../../drive/late-mount.test-support.js';
import { notesPathOf } from './mount-notes.js';
import { pointsOfFstab, unmountedAmong, untilMounted } from './mounts.js';

const MOUNTS = `\
21 1 8:2 / / rw - ext4 /dev/sda2 rw
22 21 8:17 /sub /mnt/a rw - btrfs /dev/sdb1 rw
23 21 8:2 /mnt/x/store /data1 rw - ext4 /dev/sda2 rw
24 21 8:33 /store /data2 rw - ext4 /dev/sdc1 rw
`;

test('a mount point of fstab without its drive is found, however the file is written', () => {
  const lines = [
    'UUID=1 / ext4 defaults 0 1',
    '/dev/sdb1 /mnt/a btrfs nofail',
    ' LABEL=b\t/mnt/b\\040c/  xfs nofail',
    '# /dev/sdd /mnt/d xfs',
    '/swapfile /mnt/e swap sw',
    '/dev/sdf /mnt/f xfs',
  ];
  const paths = ['a', 'b c', 'd', 'e', 'ff'].map((name) => `/mnt/${name}/store`);
  assert.deepEqual(unmountedAmong(pointsOfFstab(lines.join('\r\n')), paths, MOUNTS), ['/mnt/b c']);
});

test("a container's volume that has lost its drive is found by the note", () => {
  const notes = { '/data1': '/store', '/data2': '/store' };
  assert.deepEqual(unmountedAmong(notes, ['/data1', '/data2'], MOUNTS), ['/data1']);
});

test('a new node waits at a noted mount point until the note is deleted', ON_LINUX, async () => {
  using root = temporaryFolder();
  process.env['XDG_STATE_HOME'] = root.path;
  const [notes, point] = [notesPathOf(process.env), `${root.path}/a`];
  writeFileSync(notes, JSON.stringify({ [point]: '/' }));
  const lines = [];
  const log = (_level, text) => {
    lines.push(text);
    rmSync(notes);
  };
  await untilMounted({ disks: [`${point}/store`], logger: { isEnabled: () => true, log } });
  assert.match(`${lines}`, /no drive is mounted at .*\/a\. .* delete .*mounts\.json$/);
  assert.equal(existsSync(point), false);
});
