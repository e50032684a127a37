/**
 * The metadata of a node, on several of its drives: its identity, its Raft logs and its databases.
 *
 * Each copy is a whole node's directory, with databases of its own, and gets every write before
 * that is acknowledged. The roles see one directory, through `fileSystem` and `engine`. So a drive
 * that fails costs no restart and no replay, however large the store is, and whichever copy is left
 * can start the node. A node with a single copy runs the same code.
 *
 * - `survey.ts` and `reconcile.ts` find the current copies at a start, and make them equal.
 * - `copies.ts` runs each operation on them, and drops those that fail. `roster.ts` records that.
 * - `first-copies.ts` makes the copies of a new node, and `upkeep.ts` others while it runs.
 */
import { resolve } from 'node:path';
import type { Logger } from 'kontiki';
import { isWithin } from '../../common/files.js';
import type { DatabaseEngine } from '../../db/engine/types.js';
import { storageOf } from '../../db/storage.js';
import { routedFileSystem } from '../../drive/file-systems.js';
import { problemOf } from '../../model/errors.js';
import type { StoreFileSystem } from '../../rpc/file-system.js';
import type { Platform } from '../platform.js';
import { Copies } from './copies.js';
import { divergenceText, type FormerCopy, formerCopiesIn } from './former-copies.js';
import { MirroredFileSystem } from './mirrored-files.js';
import { mirroredEngine } from './mirrored-rows.js';
import { Place, type PlacePlatform } from './place.js';
import { reconcile } from './reconcile.js';
import { isOfCopy } from './roster.js';
import { placeOfDisk, type Survey, type SurveyRequest, survey } from './survey.js';
import { isMirrored } from './trees.js';

export interface MirrorOptions extends Pick<SurveyRequest, 'identify' | 'isForced'> {
  readonly platform: PlacePlatform & Pick<Platform, 'databaseEngine'>;
  /** `--dir`. Without it there is at least one disk. */
  readonly directory: string | undefined;
  readonly disks: readonly string[];
  readonly timeoutMs: number;
  readonly logger: Logger;
  /** Aborts when the node stops. */
  readonly signal: AbortSignal;
  /** The last copy has failed. */
  onFailure(error: Error): void;
}

/** The places of a node, each made when it is first asked for. */
export class Places {
  readonly directory: Place | undefined;
  /** Set once the current copies are known. */
  copies: Copies | undefined;
  readonly #options: MirrorOptions;
  readonly #byPath = new Map<string, Place>();

  constructor(options: MirrorOptions) {
    this.#options = options;
    const { directory } = options;
    this.directory = directory === undefined ? undefined : this.#add(resolve(directory), true);
  }

  get all(): Place[] {
    return [...this.#byPath.values()];
  }

  at(path: string): Place {
    return this.#byPath.get(path) ?? this.#add(path, false);
  }

  ofDisk(disk: string): Place {
    return this.at(placeOfDisk(resolve(disk)));
  }

  async unlock(): Promise<void> {
    await Promise.all(this.all.map((place) => place.unlock()));
  }

  #add(path: string, isDirectory: boolean): Place {
    const { platform, timeoutMs, signal } = this.#options;
    const place = new Place(path, isDirectory, {
      platform,
      timeoutMs,
      // A node that keeps one copy could only stop, whereas its drive may yet answer.
      isIndispensable: (one) =>
        !signal.aborted && this.copies?.wanted === 1 && this.copies.members[0] === one,
      onHung: (one) => this.copies?.drop(one, one.drive.timeout),
    });
    this.#byPath.set(path, place);
    return place;
  }
}

/**
 * A `--dir` in one of the disks is no further drive, and its files would keep the datanode from
 * formatting that disk. So unless it holds a node, the node runs as it does without `--dir`.
 */
async function withoutDirectoryInDisk(options: MirrorOptions): Promise<MirrorOptions> {
  const { directory } = new Places(options);
  const disk = options.disks.find((one) => directory && isWithin(directory.path, resolve(one)));
  if (directory === undefined || disk === undefined) return options;
  // The survey reports a directory that cannot be read.
  const names = await directory.contents().catch(() => undefined);
  if (names?.length !== 0) return options;
  options.logger.log('info', `--dir is part of the disk ${disk}, so the disks get the metadata`);
  return { ...options, directory: undefined };
}

export class Mirror {
  /** The directory as the roles name it: `--dir`, or else the place of the first disk. */
  readonly root: string;
  readonly fileSystem: StoreFileSystem;
  readonly engine: DatabaseEngine;
  readonly places: Places;
  readonly copies: Copies;
  /** After a forced start: drives that are away may have later copies than these. */
  readonly mayBeOutdated: boolean;
  /** Set if an earlier first start has ended before it stored anything. */
  readonly unfinishedId: string | undefined;
  readonly identify: SurveyRequest['identify'];
  readonly hasRecord: (place: Place) => Promise<boolean>;

  private constructor(options: MirrorOptions, places: Places, copies: Copies, found: Survey) {
    const { platform, disks, identify } = options;
    const root = (places.directory ?? places.ofDisk(disks[0] as string)).path;
    const mirrored = new MirroredFileSystem(copies, root);
    const isMetadata = (path: string): boolean => {
      if (!isWithin(path, root)) return false;
      const [name = ''] = path.slice(root.length + 1).split('/', 1);
      return name === '' || isMirrored(name.replace(/\.former-\d+$/, ''));
    };
    // Raft fsyncs the folders that lead to a new log. Each place has done that for its own path,
    // and the drive of `root` may be gone.
    const above = { ...routedFileSystem(() => platform.fileSystem), syncDirectory: async () => {} };
    const choose = (path: string): StoreFileSystem => {
      if (isMetadata(path)) return mirrored;
      const isAbove = path === '/' || isWithin(root, path);
      return isAbove && copies.stamp !== undefined ? above : platform.fileSystem;
    };
    this.root = root;
    this.places = places;
    this.copies = copies;
    this.mayBeOutdated = found.mayBeOutdated ?? false;
    this.unfinishedId = found.unfinishedId;
    this.fileSystem = routedFileSystem(choose);
    this.engine = mirroredEngine(storageOf(platform).engine, copies, root);
    this.identify = identify;
    this.hasRecord = async (place) => (await identify(place)) !== undefined;
  }

  static async open(given: MirrorOptions): Promise<Mirror> {
    const options = await withoutDirectoryInDisk(given);
    const { platform, logger, onFailure } = options;
    const places = new Places(options);
    try {
      const found = await survey({
        ...options,
        directory: places.directory,
        disks: [...new Set(options.disks.map((disk) => places.ofDisk(disk)))],
        placeAt: (path) => places.at(path),
      });
      const { members, stamp } = found;
      const copies = new Copies({ runtime: platform.runtime, logger, onFailure }, members, stamp);
      const mirror = new Mirror(options, places, copies, found);
      places.copies = copies;
      await mirror.#reconcile(logger);
      if (options.isForced) return mirror;
      await mirror.#renewRoster();
      await mirror.#reportDivergence(logger, found);
      return mirror;
    } catch (error) {
      await places.copies?.settled();
      await places.unlock();
      throw error;
    }
  }

  /** Where files go that nothing needs after a restart. */
  get scratch(): {
    readonly fileSystem: StoreFileSystem;
    readonly directory: string;
    readonly folderId: string | undefined;
  } {
    const first = (): Place => this.copies.readable[0] as Place;
    return {
      get fileSystem() {
        return first().fs;
      },
      get directory() {
        return first().path;
      },
      get folderId() {
        return first().folderId;
      },
    };
  }

  formerCopies(): Promise<FormerCopy[]> {
    return formerCopiesIn(this.places.all, this.copies, this.hasRecord);
  }

  /**
   * After a forced start: makes its copies the current ones, whatever the drives that are away
   * have.
   */
  async prevail(nodeId: string): Promise<void> {
    const stamps = this.places.all.flatMap(({ stamp }) => stamp ?? []);
    if (stamps.length > 0 && this.copies.stamp === undefined) {
      // Without `--dir` a start goes by the id on most disks, so all must go on bearing the same.
      const kept = this.places.directory ? undefined : this.copies.members[0]?.stamp?.nodeId;
      const after = Math.max(...stamps.map(({ roster }) => roster.generation));
      await this.copies.begin(kept ?? nodeId, after);
    }
    await this.#renewRoster();
  }

  async close(): Promise<void> {
    await this.copies.settled();
    await this.places.unlock();
  }

  async #reconcile(logger: Logger): Promise<void> {
    const { copies, places } = this;
    const { directory } = places;
    if (copies.stamp === undefined) return;
    if (directory !== undefined && !copies.members.includes(directory)) {
      const why = directory.problem === undefined ? '' : ` (${problemOf(directory.problem)})`;
      const what = `${directory.path} does not have the current metadata${why}`;
      logger.log('warn', `${what}, so the node starts from ${copies.members[0]?.path}`);
    }
    await reconcile(copies, this.hasRecord);
  }

  async #reportDivergence(logger: Logger, { awayPaths }: Survey): Promise<void> {
    if (awayPaths !== undefined) {
      const what = `the node starts without half of its drives or more: ${awayPaths}`;
      const effect = 'If it has run on those alone, the writes of that time are missing here';
      logger.log('warn', `${what}. ${effect}, so stop it and mount them`);
    }
    // A place that cannot be read must not stop the start, and `status` reports it.
    for (const { path, isDiverged } of await this.formerCopies().catch(() => [])) {
      if (isDiverged) logger.log('error', divergenceText(path));
    }
  }

  /** A new roster tells this run's copies from older images of them. */
  async #renewRoster(): Promise<void> {
    const { copies, places } = this;
    if (copies.stamp === undefined) return;
    for (const place of places.all) {
      const { stamp } = place;
      const isWitness = stamp?.nodeId === copies.stamp.nodeId && !isOfCopy(stamp);
      if (!isWitness || copies.members.includes(place) || place.problem !== undefined) continue;
      await place.lock().then(
        () => copies.witnesses.add(place),
        (error) => {
          place.problem = error;
        },
      );
    }
    await copies.store();
  }
}
