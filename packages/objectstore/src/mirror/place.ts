import { type FileLock, NULL_LOGGER } from 'kontiki';
import { dirname, join, Semaphore, syncAncestors } from 'kontiki/internal';
import { namesIn, replaceFile, unlessMissing, writeFile } from '../common/files.js';
import { allFinished } from '../common/tasks.js';
import { untilNoHost } from '../db/host/host-lock.js';
import { Drive } from '../drive/drive.js';
import type { DriveStates } from '../drive/drive-state.js';
import { FolderPath, type HeldFolder } from '../drive/held-folder.js';
import { mountPointOf } from '../drive/mount-point.js';
import { StoreError } from '../model/errors.js';
import { createDirectory, type StoreFileSystem } from '../rpc/file-system.js';
import type { StoreRuntime } from '../rpc/transport.js';
import { Ballast } from './ballast.js';
import { CopyEngine, type EngineOptions, type EnginePlatform } from './copy-engine.js';
import { assertUnclaimed } from './invariants.js';
import { isOutdatedCopy } from './outdated-copy.js';
import { decodeStamp, encodeStamp, STAMP_FILE, type Stamp } from './roster.js';
import { isOfContents, type Root } from './trees.js';

export interface PlacePlatform extends EnginePlatform {
  readonly runtime: StoreRuntime;
  readonly fileSystem: StoreFileSystem;
  readonly processId: number;
}

export interface PlaceOptions extends EngineOptions {
  readonly platform: PlacePlatform;
  readonly drives: DriveStates;
  isIndispensable(place: Place): boolean;
  onHung(place: Place): void;
  onHostEnded(place: Place): void;
}

/** Each of these rejects if the node must not write there. Nothing is written before they pass. */
export interface Admission {
  /** Judges the disk that the metadata folder lies on. */
  checkDisk?(disk: Root): Promise<void>;
  /** Judges the metadata folder. Default: it must be the one that `read` has found. */
  checkFolder?(folder: Root, stamp: Stamp | undefined): Promise<void>;
}

/** The name of a folder in a place that has a copy which was set aside. */
export const FORMER_COPY = /^copy\.former-\d+$/;

/** A file in such a folder, if its copy has run apart from the current ones. */
export const DIVERGED_FILE = 'diverged';
/** A copy is gathered here before it gets such a name, so that no crash spreads it over two. */
const UNFINISHED_COPY = 'copy.former-new';

/** Has the copy of a backup while that is read. */
export const SCRATCH_FOLDER = 'kontiki.scratch';

const ANOTHER_FOLDER = 'another directory is there';

/** Another process has the lock of a place. */
export class PlaceInUse extends StoreError {
  constructor(path: string) {
    const next = 'Stop it, or give this node a directory and disks of its own';
    super('InvalidConfiguration', `another node is using ${path}. ${next}`);
  }
}

/** A folder that may hold a copy of the node's metadata, with a queue of its own. */
export class Place {
  readonly path: string;
  /** It is `--dir`, and not the folder `metadata` of a disk. */
  readonly isDirectory: boolean;
  readonly drive: Drive;
  readonly timeoutMs: number;
  readonly engine: CopyEngine;
  readonly ballast: Ballast;
  /** The folder above it, which is its disk unless it is `--dir`. */
  readonly parent: FolderPath;
  /** As it was last read or written. */
  stamp: Stamp | undefined;
  /** Known after `read`, and certain after `lock`. */
  device = '';
  /** Where the file system of `--dir` is mounted. Known after `lock`. */
  mountPoint: string | undefined;
  /** Why it has lost its copy, or has not got one. */
  problem: unknown;
  /** This process has removed whatever it had, and has put nothing there since. */
  isClean = false;
  /** The folder in which it may still keep its previous copy. See `outdated-copy.ts`. */
  outdatedCopy: string | undefined;
  /** The reads that have taken so long that another copy was asked, and have not ended. */
  lateReads = 0;
  readonly #platform: PlacePlatform;
  readonly #stampOrder = new Semaphore(1);
  #lock: FileLock | undefined;
  readonly #location: FolderPath;
  /** Set while it is locked. */
  #folder: HeldFolder | undefined;

  constructor(path: string, isDirectory: boolean, options: PlaceOptions) {
    const { platform, timeoutMs } = options;
    this.path = path;
    this.isDirectory = isDirectory;
    this.#platform = platform;
    this.timeoutMs = timeoutMs;
    this.engine = new CopyEngine(this, options, () => options.onHostEnded(this));
    this.ballast = new Ballast(platform.runtime);
    this.drive = new Drive({
      path,
      runtime: platform.runtime,
      timeoutMs,
      state: options.drives.at(isDirectory ? path : dirname(path)),
      maxRunning: platform.fileSystem.fileThreads?.depth,
      isIndispensable: () => options.isIndispensable(this),
      onPace: () => {
        if (this.drive.pace !== 'hung') return;
        options.onHung(this);
        void this.engine.endHost();
      },
    });
    this.#location = new FolderPath(path, this.drive, platform.fileSystem);
    this.parent = new FolderPath(dirname(path), this.drive, platform.fileSystem);
  }

  /** Leads into the folder that was locked, and takes no change without a lock (spec: O-80d). */
  get fs(): StoreFileSystem {
    return this.#folder?.fs ?? this.#location.reader;
  }

  /** See `HeldFolder.id`. */
  get folderId(): string | undefined {
    return this.#folder?.id;
  }

  get id(): string | undefined {
    return this.stamp?.placeId;
  }

  /** Finds the stamp and the device that are at its path now. The folder need not exist. */
  read(): Promise<void> {
    return this.#stampOrder.run(async () => {
      const fs = this.#location.reader;
      this.stamp = await this.#readStamp(fs);
      let existing = this.path;
      while (!(await fs.exists(existing)) && existing !== dirname(existing)) {
        existing = dirname(existing);
      }
      this.device = (await fs.deviceOf(existing)).drive;
    });
  }

  write(stamp: Stamp): Promise<void> {
    return this.#stampOrder.run(async () => {
      const check = (): Promise<void> => this.#checkIdentity();
      await check();
      await replaceFile(this.fs, join(this.path, STAMP_FILE), encodeStamp(stamp), check);
      this.stamp = stamp;
    });
  }

  /** Rejects if the folder was removed, unmounted, emptied or replaced by a copy. */
  check(): Promise<void> {
    return this.#stampOrder.run(async () => {
      await this.#checkIdentity();
      const { stamp } = this;
      if (stamp === undefined) return;
      const found = await this.#readStamp();
      // After a write that has failed, either of two stamps may be there.
      const isOwn = found?.placeId === stamp.placeId;
      const hasGoneBack = (found?.progress ?? Number.POSITIVE_INFINITY) < (stamp.progress ?? 0);
      if (!isOwn || found.roster.generation < stamp.roster.generation || hasGoneBack) {
        throw new Error(`its file ${STAMP_FILE} is gone, corrupt or replaced`);
      }
    });
  }

  /** Creates the folder if need be, and keeps other processes out of it. */
  async lock({ checkDisk, checkFolder }: Admission = {}): Promise<void> {
    await this.unlock();
    const folder = await this.#hold(checkDisk);
    const { fs, path } = folder;
    try {
      await this.#stampOrder.run(async () => {
        const stamp = await this.#readStamp(fs);
        if (checkFolder !== undefined) await checkFolder(folder, stamp);
        else if (stamp?.placeId !== this.id) throw new Error(ANOTHER_FOLDER);
        await this.ballast.dropIfFull(folder);
        this.#lock = await fs.tryLock(join(path, 'in_use.lock'), String(this.#platform.processId));
        if (this.#lock === undefined) throw new PlaceInUse(path);
        this.#folder = folder;
        if (checkFolder !== undefined) this.stamp = stamp;
      });
    } catch (error) {
      await folder.release();
      throw error;
    }
    await untilNoHost(this.#platform.runtime, folder, this.timeoutMs).catch(async (error) => {
      await this.unlock();
      throw error;
    });
    await fs.removeTree(`${path}/${SCRATCH_FOLDER}`);
    const outdated = (await namesIn(fs, path)).find(isOutdatedCopy);
    this.outdatedCopy = outdated && join(path, outdated);
    this.device = (await fs.deviceOf(path)).drive;
    if (this.isDirectory) this.mountPoint = (await mountPointOf(fs, path)).top;
  }

  /** An earlier process may have made the folders that lead to it, and ended before their fsync. */
  syncPath(): Promise<void> {
    return syncAncestors(this.fs, join(this.path, STAMP_FILE), NULL_LOGGER);
  }

  async unlock(): Promise<void> {
    const held = [this.#lock, this.#folder];
    this.#lock = undefined;
    this.#folder = undefined;
    await allFinished([this.engine.endHost(), ...held.map(async (one) => one?.release())]);
  }

  /** The names of the files and folders that make up its copy. */
  async contents(): Promise<string[]> {
    return (await namesIn(this.fs, this.path)).filter(isOfContents);
  }

  /** Removes a copy that its stamp no longer claims. */
  async clear(): Promise<void> {
    assertUnclaimed(this);
    await this.engine.endHost();
    const names = await this.contents();
    for (const name of names) {
      // Where operations go by path, a drive with another copy may have been mounted here since.
      await this.check();
      await this.fs.removeTree(join(this.path, name));
    }
    if (names.length > 0) await this.fs.syncDirectory(this.path);
    this.isClean = true;
  }

  /** Moves its copy into a new folder, which is then a node's directory. Returns that folder. */
  async setAside(isDiverged = false): Promise<string | undefined> {
    const { fs, path } = this;
    const unfinished = join(path, UNFINISHED_COPY);
    if ((await this.contents()).length === 0 && !(await fs.exists(unfinished))) return undefined;
    await createDirectory(fs, unfinished);
    if (isDiverged) await writeFile(fs, join(unfinished, DIVERGED_FILE), async () => undefined);
    await this.moveContentsTo(unfinished);
    return await this.nameAsFormer(unfinished);
  }

  /** Durably moves its copy into one of its folders. */
  async moveContentsTo(folder: string): Promise<void> {
    const { fs, path } = this;
    for (const name of await this.contents()) await fs.rename(join(path, name), join(folder, name));
    await fs.syncDirectory(folder);
  }

  /** Gives one of its folders the name of a copy that was set aside, and returns the new path. */
  async nameAsFormer(folder: string): Promise<string> {
    const { fs, path } = this;
    let number = 1;
    while (await fs.exists(`${path}/copy.former-${number}`)) number++;
    const former = `${path}/copy.former-${number}`;
    await fs.rename(folder, former);
    await fs.syncDirectory(path);
    return former;
  }

  async #readStamp(fs = this.fs): Promise<Stamp | undefined> {
    const path = join(this.path, STAMP_FILE);
    const bytes = await unlessMissing(fs.readFile(path));
    return bytes && decodeStamp(path, bytes);
  }

  async #hold(checkDisk: Admission['checkDisk']): Promise<HeldFolder> {
    const disk = checkDisk && !this.isDirectory ? await this.parent.hold() : undefined;
    try {
      if (disk !== undefined) await checkDisk?.(disk);
      const existing = await unlessMissing(this.#location.hold(disk));
      if (existing !== undefined) return existing;
      await createDirectory(disk?.fs ?? this.#location.creator, this.path);
      return await this.#location.hold(disk);
    } finally {
      await disk?.release();
    }
  }

  async #checkIdentity(): Promise<void> {
    if (!(await this.#folder?.isAtPath())) throw new Error(`it is gone, or ${ANOTHER_FOLDER}`);
  }
}
