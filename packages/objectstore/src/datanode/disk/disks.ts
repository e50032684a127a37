import { resolve } from 'node:path';
import { codeOf } from '../../common/files.js';
import { randomUuid } from '../../common/ids.js';
import { logEvent } from '../../common/log-events.js';
import { isStoreError, messageOf, StoreError } from '../../model/errors.js';
import { createDirectory } from '../../rpc/file-system.js';
import type { Environment } from '../environment.js';
import { DISKS, EMPTYING, INDEX_ID } from '../storage/rows.js';
import { Disk, type DiskFailure, diskFailureOf } from './disk.js';
import {
  checkOwner,
  type DiskIdentity,
  formatDisk,
  isEmptyDisk,
  isMounted,
  LOCK_FILE,
  readDiskIdentity,
  unusable,
  writeDiskIdentity,
} from './disk-identity.js';
import { diskIdByMark, renewMark } from './disk-marks.js';

export interface DiskOwner {
  readonly clusterId: string;
  readonly nodeId: string;
  readonly formerClusterIds: readonly string[];
}

const MISSING: DiskFailure = { state: 'missing', problem: 'it is missing' };
const REPLACED: DiskFailure = { state: 'replaced', problem: 'another disk is at its path' };

/** Where a node looks for its disks. */
export interface DiskPaths {
  /** Those that the options name. */
  readonly disks: readonly string[];
  /** Is used if they name none, unless the node has its containers elsewhere. */
  readonly defaultDisk?: string | undefined;
}

/** The disks of a datanode: their identities, health and space. */
export class Disks {
  readonly all: Disk[] = [];
  readonly #environment: Environment;
  readonly #owner: Omit<DiskIdentity, 'id'>;
  readonly #formerClusterIds: readonly string[];
  readonly #onChange: (disk: Disk) => void;
  /** Why each disk that holds containers and is not named could not be opened, by its id. */
  readonly #unnamedFailures = new Map<string, DiskFailure>();

  /** `onChange` is called when a disk has failed, or has replaced one that had. */
  constructor(environment: Environment, owner: DiskOwner, onChange: (disk: Disk) => void) {
    const { index, runtime } = environment;
    const indexId = index.get(INDEX_ID, '') ?? randomUuid(runtime);
    index.write((tx) => tx.put(INDEX_ID, '', indexId));
    this.#environment = environment;
    this.#owner = { clusterId: owner.clusterId, nodeId: owner.nodeId, indexId };
    this.#formerClusterIds = owner.formerClusterIds;
    this.#onChange = onChange;
  }

  get working(): Disk[] {
    return this.all.filter(({ failure }) => failure === undefined);
  }

  /** The disks for new data: those that work and are not being emptied, if there are any. */
  get lasting(): Disk[] {
    const lasting = this.working.filter(({ isEmptying }) => !isEmptying);
    return lasting.length > 0 ? lasting : this.working;
  }

  /**
   * Opens or formats each named path; one that cannot be used is kept, with its failure. Then it
   * opens the disks in `usedIds` that no path has led to, so that an omission drops no disk.
   */
  async open(paths: DiskPaths, usedIds: ReadonlySet<string>): Promise<void> {
    const { index, settings, runtime } = this.#environment;
    const known = await index.all(DISKS);
    const used = known.filter(([id]) => usedIds.has(id));
    await index.flush();
    const fallback = paths.defaultDisk === undefined ? [] : [resolve(paths.defaultDisk)];
    const usesDefault = used.length === 0 || used.some(([, path]) => fallback.includes(path));
    const named = paths.disks.length === 0 && usesDefault ? fallback : paths.disks;
    for (const path of new Set(named.map((given) => resolve(given)))) {
      const formerId = known.findLast(([, formerPath]) => formerPath === path)?.[0];
      try {
        this.all.push(await this.#open(path, formerId !== undefined));
      } catch (error) {
        const disk = new Disk(formerId ?? randomUuid(runtime), path, settings);
        disk.isEmptying = index.get(EMPTYING, disk.id) === true;
        this.all.push(disk);
        this.#markFailed(disk, error);
      }
    }
    for (const [id, path] of used) {
      if (this.find(id) === undefined) await this.#openUnnamed(id, [...fallback, path]);
    }
  }

  /** The disk with this id, if it works. */
  find(id: string): Disk | undefined {
    return this.all.find((disk) => disk.id === id && disk.failure === undefined);
  }

  /** Where a disk was last seen, and why it is not in use if it is not. */
  describe(id: string): { readonly path: string; readonly failure: DiskFailure | undefined } {
    const disk = this.find(id) ?? this.all.find((one) => one.id === id);
    const path = disk?.path ?? this.#environment.index.get(DISKS, id) ?? id;
    if (disk !== undefined) return { path, failure: disk.failure };
    const other = this.all.find((one) => one.path === path);
    // A path that cannot be opened has the id of any one of the disks that it has had.
    if (other !== undefined) return { path, failure: other.failure ?? REPLACED };
    return { path, failure: this.#unnamedFailures.get(id) ?? MISSING };
  }

  /** Whether another disk works at the path that this one had. */
  isReplaced(id: string): boolean {
    const { path } = this.describe(id);
    return this.working.some((other) => other.path === path && other.id !== id);
  }

  /** The disk for a new container: the one with the most space for each open container. */
  choose(openContainersOn: (disk: Disk) => number): Disk | undefined {
    const score = (disk: Disk): number => disk.freeBytes / (1 + openContainersOn(disk));
    const enoughBytes = 2 * this.#environment.settings.packBytes;
    const named = this.lasting.filter((disk) => disk.isNamed && disk.freeBytes >= enoughBytes);
    return (named.length > 0 ? named : this.lasting).sort((a, b) => score(b) - score(a))[0];
  }

  /** The disk that an operator names. */
  at(path: string): Disk {
    const disk = this.all.find((one) => one.path === path);
    if (disk !== undefined) return disk;
    const paths = this.all.map((one) => one.path).join(', ');
    throw new StoreError(
      'InvalidArgument',
      `the node has no disk at ${path}. Its disks are ${paths}`,
    );
  }

  /** Begins or ends the emptying of the disk at `path`. It is durable with the next flush. */
  setEmptying(path: string, isEmptying: boolean): void {
    const disk = this.at(path);
    const refuse = (why: string): StoreError => new StoreError('InvalidArgument', why);
    if (isEmptying && !disk.isEmptying && disk.failure !== undefined) {
      throw refuse(
        `${path} has failed, so nothing can be moved from it. \`status\` says what to do`,
      );
    }
    if (isEmptying && this.working.every((one) => one === disk || one.isEmptying)) {
      const next = 'Restart it with another --disk first, or decommission it';
      throw refuse(`the node would have no working disk besides ${path}. ${next}`);
    }
    this.#environment.index.write((tx) =>
      isEmptying ? tx.put(EMPTYING, disk.id, true) : tx.delete(EMPTYING, disk.id),
    );
    disk.isEmptying = isEmptying;
  }

  fail(disk: Disk, cause: unknown): void {
    if (disk.failure !== undefined) return;
    this.#markFailed(disk, cause);
    this.#environment.files.forgetDirectory(disk.path);
    this.#onChange(disk);
  }

  /** Measures each disk, fails one that is gone or swapped, and formats an empty replacement. */
  async check(): Promise<void> {
    const { fs } = this.#environment;
    for (const [n, disk] of this.all.entries()) {
      if (disk.failure !== undefined) {
        await this.#unlock(disk);
        // The reason why it cannot be used has been reported.
        if (!disk.isNamed || !(await isEmptyDisk(fs, disk.path).catch(() => false))) continue;
        // It was taken out on purpose, and its mount point is no new disk.
        if (disk.isEmptying) continue;
        const replacement = await this.#open(disk.path, true).catch(() => undefined);
        if (replacement === undefined) continue;
        this.all[n] = replacement;
        this.#onChange(replacement);
        continue;
      }
      try {
        const identity = await readDiskIdentity(fs, disk.path);
        if (identity !== undefined) checkOwner(identity, this.#owner, this.#formerClusterIds);
        if (identity?.id !== disk.id) {
          const next = 'Put it back and restart the node, or create an empty directory there';
          throw unusable('it was removed, wiped or swapped', next);
        }
        await disk.measure(fs);
      } catch (error) {
        if (codeOf(error) !== 'EMFILE' && codeOf(error) !== 'ENFILE') this.fail(disk, error);
      }
    }
  }

  /** See `disk-marks.ts`. A disk that cannot be marked now, as a full one, keeps its old mark. */
  async renewMarks(): Promise<void> {
    const { fs, logger } = this.#environment;
    for (const disk of this.working) {
      try {
        if (await isMounted(fs, disk)) await renewMark(this.#environment, disk);
      } catch (error) {
        const code = codeOf(error);
        if (code === 'EIO') this.fail(disk, error);
        const level = code === 'ENOSPC' || code === 'EDQUOT' ? 'debug' : 'warn';
        logger.log(level, `the disk ${disk.path} was not marked: ${messageOf(error)}`);
      }
    }
  }

  /** Stops reporting a failed disk that no option names. */
  forgetUnnamed(path: string): void {
    const isGone = (disk: Disk): boolean => !disk.isNamed && disk.failure !== undefined;
    const n = this.all.findIndex((disk) => disk.path === path && isGone(disk));
    if (n >= 0) this.all.splice(n, 1);
  }

  async close(): Promise<void> {
    await Promise.all(this.all.map((disk) => this.#unlock(disk)));
  }

  async #unlock(disk: Disk): Promise<void> {
    const { lock } = disk;
    disk.lock = undefined;
    await lock?.release().catch((error) => {
      const text = `the lock of the disk ${disk.path} was not released: ${messageOf(error)}`;
      this.#environment.logger.log(disk.failure === undefined ? 'warn' : 'debug', text);
    });
  }

  #markFailed(disk: Disk, cause: unknown): void {
    disk.failure = diskFailureOf(cause);
    const { path } = disk;
    const event = logEvent({ code: 'disk-failed', path, isIoError: codeOf(cause) === 'EIO' });
    const text = `the disk ${path} is not used: ${messageOf(cause)}`;
    this.#environment.logger.log('error', text, event);
  }

  async #openUnnamed(id: string, paths: readonly string[]): Promise<void> {
    const { logger } = this.#environment;
    for (const path of paths) {
      if (this.all.some((disk) => disk.path === path)) continue;
      try {
        if ((await this.#identify(path))?.id !== id) continue;
        const disk = await this.#open(path, true);
        disk.isNamed = false;
        this.all.push(disk);
        logger.log('warn', `the disk ${path} holds containers, and is used: name it with --disk`);
        return;
      } catch (error) {
        this.#unnamedFailures.set(id, diskFailureOf(error));
      }
    }
  }

  async #open(path: string, wasUsed: boolean): Promise<Disk> {
    const { fs, index, settings } = this.#environment;
    const identity = (await this.#identify(path)) ?? (await this.#format(path, wasUsed));
    checkOwner(identity, this.#owner, this.#formerClusterIds);
    const twin = this.find(identity.id);
    if (twin !== undefined) {
      const next =
        'Remove one of the two --disk flags, keep the current disk, and restart the node';
      throw unusable(`it is the same disk as ${twin.path}, or a copy of it`, next);
    }
    const disk = new Disk(identity.id, path, settings);
    disk.isEmptying = index.get(EMPTYING, disk.id) === true;
    disk.lock = await fs.tryLock(`${path}/${LOCK_FILE}`, '');
    if (disk.lock === undefined) {
      throw unusable('a running copy of this node uses it', 'Stop one of the two');
    }
    try {
      if (!(await fs.exists(disk.containersDirectory))) {
        await fs.mkdir(disk.containersDirectory, { recursive: false });
        await fs.syncDirectory(path);
      }
      await disk.measure(fs);
    } catch (error) {
      await this.#unlock(disk);
      throw error;
    }
    index.write((tx) => tx.put(DISKS, disk.id, path));
    return disk;
  }

  /** A lost or corrupt `disk.json` is written again if the disk's mark proves which disk it is. */
  async #identify(path: string): Promise<DiskIdentity | undefined> {
    const { fs, logger } = this.#environment;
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

  async #format(path: string, wasUsed: boolean): Promise<DiskIdentity> {
    const { fs, runtime, logger } = this.#environment;
    if (!(await fs.exists(path))) {
      if (wasUsed) {
        const next = 'Mount it and restart, or create an empty directory there';
        throw unusable('it is missing', next, { isMissing: true });
      }
      await createDirectory(fs, path, 0o777);
    }
    const identity = { id: randomUuid(runtime), ...this.#owner };
    await formatDisk(this.#environment, path, identity);
    if (wasUsed) logger.log('warn', `the disk ${path} is empty, and is used as a new one`);
    return identity;
  }
}
