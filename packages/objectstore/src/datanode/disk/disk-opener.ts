/** Finds out which disk is at a path, formats an empty one, and locks it. */
import { dirname } from 'node:path';
import { writeFile } from '../../common/files.js';
import { randomUuid } from '../../common/ids.js';
import { isOutOfSpace, isReadOnly } from '../../drive/errors.js';
import { isStoreError, messageOf } from '../../model/errors.js';
import { createDirectory } from '../../rpc/file-system.js';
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

  /** `find` returns the disk that is in use under an id. */
  async open(
    path: string,
    wasUsed: boolean,
    find: (id: string) => Disk | undefined,
  ): Promise<Disk> {
    const { fs, index } = this.#environment;
    const identity = (await this.identify(path)) ?? (await this.#format(path, wasUsed));
    checkOwner(identity, this.#owner, this.#formerClusterIds);
    const twin = find(identity.id);
    if (twin !== undefined) {
      const next =
        'Remove one of the two --disk flags, keep the current disk, and restart the node';
      throw unusable(`it is the same disk as ${twin.path}, or a copy of it`, next);
    }
    const disk = new Disk(identity.id, path, this.#environment);
    disk.isEmptying = index.get(EMPTYING, disk.id) === true;
    try {
      await this.lock(disk).catch((error) => {
        if (!isReadOnly(error)) throw error;
        disk.isReadOnly = true;
      });
      if (!disk.isReadOnly) {
        const folder = disk.containersDirectory;
        if (!(await fs.exists(folder))) await fs.mkdir(folder, { recursive: false });
        // An earlier attempt may have made it, or the disk's identity, and failed at the fsync.
        await fs.syncDirectory(path);
      }
      await disk.measure();
      disk.device = await fs.deviceOf(path);
      const isMountPoint = await this.#isMountPoint(path);
      index.write((tx) => {
        tx.put(DISKS, disk.id, path);
        if (isMountPoint) tx.put(MOUNT_POINTS, path, true);
        else tx.delete(MOUNT_POINTS, path);
      });
    } catch (error) {
      await this.unlock(disk);
      throw error;
    }
    return disk;
  }

  /** Throws if what is at a disk's path is no longer that disk. */
  async checkIdentity(disk: Disk): Promise<void> {
    const identity = await readDiskIdentity(this.#environment.fs, disk.path);
    if (identity !== undefined) checkOwner(identity, this.#owner, this.#formerClusterIds);
    if (identity?.id === disk.id) return;
    const next = 'Put it back, or mount an empty drive and create that directory on it';
    throw unusable('it was removed, wiped or swapped', next, { isMissing: true });
  }

  /** Throws unless the disk takes a write and an fsync, or is merely full. */
  async probe({ path, queue: { fs } }: Disk): Promise<void> {
    const file = `${path}/probe`;
    await writeFile(fs, file, (append) => append(new Uint8Array(1)))
      .then(() => fs.unlink(file))
      .catch((error) => (isOutOfSpace(error) ? undefined : Promise.reject(error)));
  }

  async lock(disk: Disk): Promise<void> {
    disk.lock ??= await disk.queue.fs.tryLock(`${disk.path}/${LOCK_FILE}`, '');
    if (disk.lock !== undefined) return;
    throw unusable('a running copy of this node uses it', 'Stop one of the two');
  }

  async unlock(disk: Disk): Promise<void> {
    const { lock } = disk;
    disk.lock = undefined;
    await lock?.release().catch((error) => {
      const text = `the lock of the disk ${disk.path} was not released: ${messageOf(error)}`;
      this.#environment.logger.log(disk.failure === undefined ? 'warn' : 'debug', text);
    });
  }

  /** A lost or corrupt `disk.json` is written again if the disk's mark proves which disk it is. */
  async identify(path: string): Promise<DiskIdentity | undefined> {
    const { queues, logger } = this.#environment;
    const { fs } = queues.at(path);
    const [read] = await Promise.allSettled([readDiskIdentity(fs, path)]);
    const isLost = read.status === 'fulfilled' ? !read.value : isStoreError(read.reason, 'Corrupt');
    const id = isLost ? await diskIdByMark(this.#environment, path) : undefined;
    if (id === undefined) {
      if (read.status === 'rejected') throw read.reason;
      return read.value;
    }
    const identity = { id, ...this.#owner };
    await writeDiskIdentity(fs, path, identity);
    logger.log('warn', `the file disk.json of ${path} was lost or corrupt, and is written again`);
    return identity;
  }

  async #isMountPoint(path: string): Promise<boolean> {
    const { fs } = this.#environment.queues.at(path);
    const [own, parent] = await Promise.all([fs.deviceOf(path), fs.deviceOf(dirname(path))]);
    return own.fileSystem !== parent.fileSystem;
  }

  async #format(path: string, wasUsed: boolean): Promise<DiskIdentity> {
    const { fs, index, runtime, logger } = this.#environment;
    if (!(await fs.exists(path))) {
      if (wasUsed) {
        const next = 'Mount it. If a drive is mounted that lacks that directory, create it';
        throw unusable('it is missing', next, { isMissing: true });
      }
      await createDirectory(fs, path, 0o777);
    }
    // The rebuild of its containers would fill the file system that the mount point lies on.
    if (index.get(MOUNT_POINTS, path) === true && !(await this.#isMountPoint(path))) {
      const next = 'Mount it, or an empty drive in its place';
      throw unusable('its drive is not mounted', next, { isMissing: true });
    }
    const identity = { id: randomUuid(runtime), ...this.#owner };
    await formatDisk(this.#environment, path, identity);
    if (wasUsed) logger.log('warn', `the disk ${path} is empty, and is used as a new one`);
    return identity;
  }
}
