/** Finds out which paths of this machine fail together, and which share their free space. */

import { readdir, readFile, realpath, stat } from 'node:fs/promises';
import { basename, dirname, isWithin } from 'kontiki/internal';
import { unlessMissing } from '../common/files.js';

/** Both names are only compared with those of other paths, and may change at a reboot. */
export interface Device {
  /** The same for all partitions and logical volumes of one drive. */
  readonly drive: string;
  /** The same for all subvolumes of one Btrfs, and all datasets of one ZFS pool. */
  readonly fileSystem: string;
  /** No block device was found below it, as with NFS, FUSE and ZFS. */
  readonly isUnknown?: true;
}

interface Mount {
  readonly number: string;
  readonly point: string;
  /** The folder of the file system that is mounted there. */
  readonly root: string;
  readonly type: string;
  readonly source: string;
}

/** Tables of mounts write a space as `\040`. */
export const unescapePath = (text: string): string =>
  text.replace(/\\(\d{3})/g, (_, digits) => String.fromCharCode(Number.parseInt(digits, 8)));

/** The mount that holds a path, from the text of `/proc/self/mountinfo`. */
export function mountOf(mountinfo: string, path: string): Mount | undefined {
  let found: Mount | undefined;
  for (const line of mountinfo.split('\n')) {
    const fields = line.split(' ');
    const [, , number = '', root = '', escaped = ''] = fields;
    const [type = '', source = ''] = fields.slice(fields.indexOf('-', 6) + 1);
    const point = unescapePath(escaped);
    if (point === '') continue;
    // A later mount hides the earlier ones at and below its mount point.
    if (point === '/' ? found === undefined || found.point === '/' : isWithin(path, point)) {
      found = { number, point, root, type, source };
    }
  }
  return found;
}

/** The whole drives below a block device, which is given by any of its links in `/sys`. */
export async function drivesBelow(link: string): Promise<string[]> {
  const folder = await unlessMissing(realpath(link));
  if (folder === undefined) return [];
  const names = await readdir(folder);
  if (names.includes('partition')) return await drivesBelow(dirname(folder));
  const parts = names.includes('slaves') ? await readdir(`${folder}/slaves`) : [];
  if (parts.length === 0) return [basename(folder)];
  const drives = await Promise.all(parts.map((name) => drivesBelow(`${folder}/slaves/${name}`)));
  return [...new Set(drives.flat())].sort();
}

/**
 * The whole drives below a Btrfs. Its mount names only one of its devices, and `sys` lists all of
 * them in the folder of the file system.
 */
export async function drivesOfBtrfs(sys: string, device: string): Promise<string[]> {
  let devices = [device];
  for (const id of (await unlessMissing(readdir(`${sys}/fs/btrfs`))) ?? []) {
    const own = await unlessMissing(readdir(`${sys}/fs/btrfs/${id}/devices`));
    if (own?.includes(device) === true) devices = own;
  }
  const drives = await Promise.all(
    devices.map((name) => drivesBelow(`${sys}/class/block/${name}`)),
  );
  return [...new Set(drives.flat())].sort();
}

/** Without Linux's `/proc` and `/sys`, each file system counts as a drive. */
export async function deviceOf(path: string): Promise<Device> {
  const { dev } = await stat(path, { bigint: true });
  const unknown: Device = { drive: `${dev}`, fileSystem: `${dev}`, isUnknown: true };
  if (process.platform !== 'linux') return unknown;
  const real = await realpath(path);
  try {
    const mount = mountOf(await readFile('/proc/self/mountinfo', 'utf8'), real);
    if (mount === undefined) return unknown;
    const { number, type, source } = mount;
    const fileSystem = type === 'zfs' ? `zfs:${source.split('/')[0]}` : number;
    // Btrfs has a number of its own, which is that of no block device.
    const drives =
      type === 'btrfs'
        ? await drivesOfBtrfs('/sys', basename((await unlessMissing(realpath(source))) ?? source))
        : await drivesBelow(`/sys/dev/block/${number}`);
    const drive = drives.join('+');
    return drive ? { drive, fileSystem } : { drive: fileSystem, fileSystem, isUnknown: true };
  } catch {
    // A sandbox may hide or forbid these files, which says nothing about the drive.
    return unknown;
  }
}
