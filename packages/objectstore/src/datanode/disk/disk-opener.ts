/** Finds out which disk is at a path, formats an empty one, and locks it. */

import { isWithin } from 'kontiki/internal';
import { unlessMissing, writeFile } from '../../common/files.js';
import { randomUuid } from '../../common/ids.js';
import { isOutOfSpace, isReadOnly } from '../../drive/errors.js';
import type { HeldFolder } from '../../drive/held-folder.js';
import { type MountPoint, mountPointOf } from '../../drive/mount-point.js';
import { isStoreError, messageOf } from '../../model/errors.js';
import { createDirectory, type StoreFileSystem } from '../../rpc/file-system.js';
import type { Environment } from '../environment.js';
import { DISKS, EMPTYING, INDEX_ID, MOUNT_POINTS } from '../storage/rows.js';
import { Disk } from './disk.js';
import {
  checkOwner,
  type DiskIdentity,
  formatDisk,
  LOCK_FILE,
  readDiskIdentity,
  unusable,
  writeDiskIdentity,
} from './disk-identity.js';
import { diskIdByMark } from './disk-marks.js';

export interface DiskOwner {
  readonly clusterId: string;
  readonly nodeId: string;
  readonly formerClusterIds: readonly string[];
}

export class DiskOpener {
  readonly #environment: Environment;
  readonly #owner: Omit<DiskIdentity, 'id'>;
  readonly #formerClusterIds: readonly string[];

  constructor(environment: Environment, owner: DiskOwner) {
    const { index, runtime } = environment;
    const indexId = index.get(INDEX_ID, '') ?? randomUuid(runtime);
    index.write((tx) => tx.put(INDEX_ID, '', indexId));
    this.#environment = environment;
    this.#owner = { clusterId: owner.clusterId, nodeId: owner.nodeId, indexId };
    this.#formerClusterIds = owner.formerClusterIds;
  }

  /**
   * The order in which to open these paths. Of a disk and its clone only the first is used, so the
   * paths come first whose marks the index lists. It looks at all paths at once, so that several
   * disks that hang take no longer than one.
   */
  async currentFirst(paths: readonly string[]): Promise<string[]> {
    const { queues } = this.#environment;
    const looks = paths.map((path) =>
      diskIdByMark({ ...this.#environment, fs: queues.at(path).location.reader }, path),
    );
    // The errors recur when the paths are opened.
    const found = await Promise.allSettled(looks);
    const current = paths.filter((_, n) => found[n]?.status === 'fulfilled' && found[n].value);
    return [...new Set([...current, ...paths])];
  }

  /** `find` returns the disk that is in use under an id. */
  async open(
    path: string,
    wasUsed: boolean,
    find: (id: string) => Disk | undefined,
  ): Promise<Disk> {
    const folder = await this.#hold(path, wasUsed);
    try {
      const identity = await this.#takeIdentity(folder, wasUsed);
      checkOwner(identity, this.#owner, this.#formerClusterIds);
      const twin = find(identity.id);
      if (twin !== undefined) {
        const next =
          'Remove one of the two --disk flags, keep the current disk, and restart the node';
        throw unusable(`it is the same disk as ${twin.path}, or a copy of it`, next);
      }
      const disk = new Disk(identity.id, path, this.#environment, folder);
      await this.#prepare(disk);
      this.#environment.queues.admit(folder);
      return disk;
    } catch (error) {
      await folder.release();
      throw error;
    }
  }

  async #prepare(disk: Disk): Promise<void> {
    const { index } = this.#environment;
    const { fs, path } = disk;
    disk.isEmptying = index.get(EMPTYING, disk.id) === true;
    try {
      await this.lock(disk).catch((error) => {
        if (!isReadOnly(error)) throw error;
        disk.markReadOnly(error);
      });
      if (!disk.isReadOnly) {
        const folder = disk.containersDirectory;
        if (!(await fs.exists(folder))) await fs.mkdir(folder, { recursive: false });
        // An earlier attempt may have made it, or the disk's identity, and failed at the fsync.
        await fs.syncDirectory(path);
      }
      await disk.measure();
      disk.device = await fs.deviceOf(path);
      const { top, below } = await this.#mountPointOf(path);
      index.write((tx) => {
        tx.put(DISKS, disk.id, path);
        tx.put(MOUNT_POINTS, top, true);
        for (const folder of below) tx.delete(MOUNT_POINTS, folder);
      });
    } catch (error) {
      await this.release(disk);
      throw error;
    }
  }

  /** Throws if what is at a disk's path is no longer that disk. */
  async checkIdentity(disk: Disk): Promise<void> {
    const identity = await readDiskIdentity(disk.queue.location.reader, disk.path);
    if (identity !== undefined) checkOwner(identity, this.#owner, this.#formerClusterIds);
    if (identity?.id === disk.id && (await disk.folder?.isAtPath())) return;
    const next =
      'Put it back, or mount an empty drive and create that directory on it. ' +
      'If its drive was mounted after this node started, only restart the node';
    throw unusable('it was removed, wiped or swapped', next, { isMissing: true });
  }

  /** Throws unless the disk takes a write and an fsync, or is merely full. */
  async probe({ path, fs }: Disk): Promise<void> {
    const file = `${path}/probe`;
    await writeFile(fs, file, (append) => append(new Uint8Array(1)))
      .then(() => fs.unlink(file))
      .catch((error) => (isOutOfSpace(error) ? undefined : Promise.reject(error)));
  }

  /**
   * Whether the file or folder that was refused still is. `probe` cannot tell, since it writes to
   * the top of the disk.
   */
  async isStillDenied({ denial, path: top, fs }: Disk): Promise<boolean> {
    const { path } = (denial ?? {}) as { readonly path?: unknown };
    if (typeof path !== 'string' || !isWithin(path, top)) return false;
    // From the top down, because nothing below a folder that is denied can be examined.
    let current = top;
    for (const name of path.slice(top.length + 1).split('/')) {
      current = `${current}/${name}`;
      if (!(await fs.exists(current))) return false;
      if (!(await fs.isWritable(current))) return true;
    }
    return false;
  }

  async lock(disk: Disk): Promise<void> {
    disk.lock ??= await disk.fs.tryLock(`${disk.path}/${LOCK_FILE}`, '');
    if (disk.lock !== undefined) return;
    throw unusable('a running copy of this node uses it', 'Stop one of the two');
  }

  async release(disk: Disk): Promise<void> {
    const { lock } = disk;
    disk.lock = undefined;
    await lock?.release().catch((error) => {
      const text = `the lock of the disk ${disk.path} was not released: ${messageOf(error)}`;
      this.#environment.logger.log(disk.failure === undefined ? 'warn' : 'debug', text);
    });
    await disk.folder?.release();
  }

  /** Which disk is at a path now. It changes nothing. */
  async identify(path: string): Promise<DiskIdentity | undefined> {
    return (await this.#read(this.#environment.queues.at(path).location.reader, path)).identity;
  }

  /** If `disk.json` is lost or corrupt, the disk's mark may prove which disk it is. */
  async #read(fs: StoreFileSystem, path: string) {
    const [read] = await Promise.allSettled([readDiskIdentity(fs, path)]);
    const isLost = read.status === 'fulfilled' ? !read.value : isStoreError(read.reason, 'Corrupt');
    const id = isLost ? await diskIdByMark({ ...this.#environment, fs }, path) : undefined;
    if (id !== undefined) return { identity: { id, ...this.#owner }, isLost };
    if (read.status === 'rejected') throw read.reason;
    return { identity: read.value, isLost };
  }

  /** Reads `disk.json`, writes a lost one again, or formats an empty folder. */
  async #takeIdentity(folder: HeldFolder, wasUsed: boolean): Promise<DiskIdentity> {
    const { fs, path } = folder;
    const { identity, isLost } = await this.#read(fs, path);
    if (identity === undefined) return await this.#format(folder, wasUsed);
    if (!isLost) return identity;
    await writeDiskIdentity(fs, path, identity);
    const text = `the file disk.json of ${path} was lost or corrupt, and is written again`;
    this.#environment.logger.log('warn', text);
    return identity;
  }

  async #hold(path: string, wasUsed: boolean): Promise<HeldFolder> {
    const { location } = this.#environment.queues.at(path);
    const folder = await unlessMissing(location.hold());
    if (folder !== undefined) return folder;
    if (wasUsed) {
      const next = 'Mount it. If a drive is mounted that lacks that directory, create it';
      throw unusable('it is missing', next, { isMissing: true });
    }
    await createDirectory(location.creator, path, 0o777);
    return await location.hold();
  }

  #mountPointOf(path: string): Promise<MountPoint> {
    return mountPointOf(this.#environment.queues.at(path).location.reader, path);
  }

  async #format(folder: HeldFolder, wasUsed: boolean): Promise<DiskIdentity> {
    const { index, runtime, logger } = this.#environment;
    const { fs, path } = folder;
    // The rebuild of its containers would fill the file system that the mount point lies on.
    const { below } = await this.#mountPointOf(path);
    const isAway = wasUsed && below.some((one) => index.get(MOUNT_POINTS, one) === true);
    if (isAway || !(await folder.isAtPath())) {
      const next = 'Mount it, or an empty drive in its place';
      throw unusable('its drive is not mounted', next, { isMissing: true });
    }
    const identity = { id: randomUuid(runtime), ...this.#owner };
    await formatDisk({ fs, logger }, path, identity);
    if (wasUsed) logger.log('warn', `the disk ${path} is empty, and is used as a new one`);
    return identity;
  }
}
