/**
 * The owner of the *orphans*: the bytes on this node's disks that no row of the block index names.
 * An index may be older than a disk, and a disk may return after its containers were copied, so an
 * orphan may be the last copy of an acknowledged block (spec: O-13). There are three kinds:
 *
 * - a folder in `containers` that no container uses;
 * - a file in a container's folder whose rows may be incomplete;
 * - a file in `set-aside`, where files of the second kind go when their container is cleaned up.
 *
 * Only this class removes or adopts an orphan. Rebuilds read them through `find`.
 */

import { dirname } from 'kontiki/internal';
import { namesIn, unlessMissing } from '../../common/files.js';
import { logEvent } from '../../common/log-events.js';
import { loopSize } from '../../common/loop-size.js';
import { Throttle } from '../../common/tasks.js';
import { isStoreError, messageOf, StoreError } from '../../model/errors.js';
import type { Disk } from '../disk/disk.js';
import type { Disks } from '../disk/disks.js';
import type { Environment } from '../environment.js';
import type { Container } from '../storage/container.js';
import { packsAmong } from '../storage/packs.js';
import type { Shards } from '../storage/shards.js';
import { adoptRecords, matchFolder } from './adoption.js';
import { returnHome } from './homecoming.js';
import { FileSearch } from './search.js';
import {
  hasSetAside,
  isStray,
  mayBeOrphan,
  setAside,
  setAsideDirectoryOf,
  takeBack,
} from './set-aside.js';

/** Why nothing needs an orphan any more. */
export type Proof =
  /** An operator has confirmed `fsck --repair`, which has made the checks of O-29. */
  | { readonly kind: 'confirmed' }
  /** The replica that has replaced this folder was just found intact, or was emptied. */
  | { readonly kind: 'replaced'; readonly replacement: Replacement };

/** A folder on `disk` whose container was copied or moved to another disk of this node. */
export interface Replacement {
  readonly copy: Container;
  readonly disk: Disk;
}

interface Folder {
  /** The number of its last pack. */
  readonly lastPack: number;
  readonly foundAtMs: number;
  replacement?: Replacement | undefined;
  /** The folder must not replace its copy, because that was tried or it is being removed. */
  isSpent?: true;
}

/** What orphans are told apart from. */
export interface Owners {
  readonly disks: Disks;
  readonly shards: Pick<Shards, 'judgeMoves'>;
  readonly byDisk: { get(diskId: string): ReadonlySet<Container> };
  get(id: number): Container | undefined;
  values(): Iterable<Container>;
}

/** A disk with more is searched for new folders only at a start, at its return and by a repair. */
const FEW_CONTAINERS = loopSize(256, 8);
/**
 * A drive gets its shards back only when it has worked for so many checks. One that fails again at
 * once would cost a second rebuild, and leave the first rebuilt folder to the operator.
 */
const STEADY_CHECKS = 5;

const folderOf = (disk: Disk, id: number): string => `${disk.containersDirectory}/${id}`;

export class Orphans {
  readonly #environment: Environment;
  readonly #owners: Owners;
  /** By path. */
  readonly #folders = new Map<string, Folder>();
  /** Settles when the folders that are being removed no longer have a container's name. */
  #renames: Promise<unknown> | undefined;

  constructor(environment: Environment, owners: Owners) {
    this.#environment = environment;
    this.#owners = owners;
  }

  /** The folders that go without an operator, unless their copies turn out to be corrupt. */
  get replacedPaths(): string[] {
    return [...this.#folders.keys()].filter((path) => this.#dueReplacement(path)?.disk.isWritable);
  }

  /** The disks that have returned with folders which their shards have yet to use again. */
  get homes(): Set<Disk> {
    const disks = new Set<Disk>();
    for (const [path, { replacement }] of this.#folders) {
      const disk = replacement?.disk;
      if (disk !== undefined && !disks.has(disk) && this.#isHome(path)) disks.add(disk);
    }
    return disks;
  }

  /** Takes note of a folder that no container uses, and that has these files. */
  addFolder(path: string, names: readonly string[], replacement?: Replacement): void {
    const foundAtMs = this.#environment.runtime.clock.nowMs();
    this.#folders.set(path, { lastPack: packsAmong(names).at(-1) ?? 0, foundAtMs, replacement });
  }

  /** Takes note of the folder that a move had to leave on a read-only disk. */
  async leave(path: string, replacement: Replacement): Promise<void> {
    const names = await namesIn(this.#environment.fs, path);
    // The copy stands for the store's own files alone.
    this.addFolder(path, names, names.some(isStray) ? undefined : replacement);
  }

  /** The folders of a disk that has failed are found again when it returns. */
  forget({ containersDirectory }: Disk): void {
    for (const path of this.#folders.keys()) {
      if (dirname(path) === containersDirectory) this.#folders.delete(path);
    }
  }

  /** The working disks that have a folder with this id which its container does not use. */
  disksWith(id: number): Disk[] {
    return this.#owners.disks.working.filter((disk) => this.#folders.has(folderOf(disk, id)));
  }

  /** Looks at the disks, updates their `keepsData`, and returns the folders that hold orphans. */
  async list(searched: 'small disks' | 'all disks' = 'small disks'): Promise<string[]> {
    const paths: string[] = [];
    for (const disk of this.#owners.disks.working) {
      const isSmall = this.#owners.byDisk.get(disk.id).size <= FEW_CONTAINERS;
      if (isSmall || searched === 'all disks') await this.#addNewFolders(disk);
      if (await hasSetAside(this.#environment, disk)) paths.push(setAsideDirectoryOf(disk));
    }
    for (const path of [...this.#folders.keys()]) {
      // It cannot be removed, and nothing needs it.
      if (this.#dueReplacement(path)?.disk.isReadOnly === true) continue;
      if (await this.#environment.fs.exists(path)) paths.push(path);
    }
    for (const disk of this.#owners.disks.working) {
      const isOnDisk = (path: string): boolean =>
        path === setAsideDirectoryOf(disk) || path.startsWith(`${disk.containersDirectory}/`);
      disk.keepsData = paths.some(isOnDisk);
    }
    return paths;
  }

  /** Searches all files with a container's id. Its own packs may have records without a row. */
  find(containerId: number): FileSearch {
    const folders = this.#owners.disks.working.flatMap((disk) => [
      `${setAsideDirectoryOf(disk)}/${containerId}`,
      folderOf(disk, containerId),
    ]);
    return new FileSearch(this.#environment, folders);
  }

  /**
   * The folders that have bytes of one of these blocks, or that cannot be read now. Local ids are
   * unique in a cluster, so this also finds the pieces of a shard set that is forgotten.
   */
  async foldersWith(localIds: readonly number[]): Promise<string[]> {
    const { fs } = this.#environment;
    const paths = [...this.#folders.keys()];
    for (const root of this.#owners.disks.working.map(setAsideDirectoryOf)) {
      for (const name of await namesIn(fs, root)) paths.push(`${root}/${name}`);
    }
    const folders: string[] = [];
    for (const path of paths) {
      const search = new FileSearch(this.#environment, [path]);
      if ((await search.namesAny(localIds)) || search.isIncomplete) folders.push(path);
    }
    return folders;
  }

  /** Sets a file of a container aside if it may be an orphan. Its caller is about to remove it. */
  async rescue(container: Container, name: string): Promise<void> {
    if (await mayBeOrphan(container, name)) await setAside(this.#environment, container, name);
  }

  /** Keeps the bytes of a block whose id a block of another history is about to take. */
  async displace(container: Container, localId: number): Promise<void> {
    await container.distrustRows();
    await setAside(this.#environment, container, `${localId}.block`);
  }

  /** Sets aside a file that would keep the folder of a container from being made. */
  vacate(disk: Disk, id: number): Promise<void> {
    return setAside(this.#environment, { id, disk, directory: disk.containersDirectory }, `${id}`);
  }

  /** Returns the files that were set aside on a disk (spec: O-13f). */
  takeBack(disk: Disk): Promise<void> {
    return takeBack(this.#environment, disk);
  }

  /**
   * Hands a folder to a new container, whose rows are then incomplete if `lastPack` is present. The
   * container makes its folder after `removed`, because a removal may be renaming that very folder.
   */
  claim(disk: Disk, id: number): { lastPack?: number; removed: Promise<unknown> | undefined } {
    const folder = this.#folders.get(folderOf(disk, id));
    this.#folders.delete(folderOf(disk, id));
    return { ...(folder && { lastPack: folder.lastPack }), removed: this.#renames };
  }

  /** Compaction calls this before it removes a pack of a corrupt container (spec: O-8b). */
  adoptRecords(container: Container, pack: number): Promise<boolean> {
    return adoptRecords(this.#environment, container, pack);
  }

  /** Tries `adoptFolder` on every disk. The caller holds `Container.exclusive`. */
  async adoptAnyFolder(container: Container): Promise<void> {
    await this.#renames;
    for (const disk of this.disksWith(container.id)) {
      await this.adoptFolder(container, disk).catch((cause) => {
        if (isStoreError(cause)) throw cause;
        const folder = folderOf(disk, container.id);
        const what = `${folder} may have blocks of a lost disk, and cannot be used`;
        const next = 'Correct that, or move the folder elsewhere, and repeat the command';
        const text = `${what}: ${messageOf(cause)}. ${next}`;
        throw new StoreError('PreconditionFailed', text, { cause });
      });
    }
  }

  /**
   * Serves a closed container that has lost its folder from an earlier one on `disk`, if that has
   * any of its blocks. No row is dropped, because a rebuild may yet find the other blocks.
   */
  async adoptFolder(container: Container, disk: Disk): Promise<void> {
    const environment = this.#environment;
    const { fs, index, logger } = environment;
    const directory = folderOf(disk, container.id);
    const isWanted = (): boolean =>
      container.row.state === 'closed' && !container.isReplica && this.#folders.has(directory);
    // Only a start takes a shard's own folder whose pieces await their rows (spec: O-52e).
    if (container.row.unindexedFrom !== undefined && container.row.diskId === disk.id) return;
    // An operator may have moved it away since the start.
    if (!isWanted() || !(await fs.exists(directory))) return;
    if (!(await fs.stat(directory)).isDirectory) return;
    const match = await matchFolder(environment, container, [disk, directory]);
    if (match.paths.length === 0) return;
    // Under the name of a block, a rebuild would overwrite them and a deletion would remove them.
    const folder = { id: container.id, disk, directory };
    for (const name of match.namesakes) await setAside(environment, folder, name);
    await container.withChangeable([...match.blocks.keys()], [...match.records.values()], () => {
      if (!isWanted()) return;
      container.placeUnverified(disk, this.claim(disk, container.id).lastPack ?? 0);
      // The process that wrote these files may have ended before their fsync.
      for (const path of [...match.paths, directory]) container.syncLater(path);
      index.write((tx) => {
        for (const [localId, block] of match.blocks) {
          container.replace(tx, localId, [block, { ...block, record: match.records.get(localId) }]);
        }
      });
      const text = `${directory} takes the place of a replica that was written off`;
      logger.log('info', text, logEvent({ code: 'folder-adopted' }));
      if (!match.isComplete) container.markCorrupt(`${directory} lacks blocks`);
    });
  }

  /**
   * Has each shard use its original folder again, if that has returned intact. The rebuilt folder
   * is then the replaced one. `onReturn` is told of each such shard.
   */
  async returnShards(onReturn: (shard: Container) => void): Promise<void> {
    const environment = this.#environment;
    const { fs, logger, runtime, settings, scheduler } = environment;
    const steadyMs = runtime.clock.nowMs() - STEADY_CHECKS * settings.diskCheckMs;
    const due = [...this.#folders].filter(
      ([path, { foundAtMs }]) => foundAtMs <= steadyMs && this.#isHome(path),
    );
    if (due.length === 0) return;
    const task = scheduler.task('balance');
    const throttle = task.budget('repair', new Throttle(runtime, settings.syncBytesPerSecond));
    await task.each(due, async ([path, folder]) => {
      if (folder.replacement === undefined) return;
      const { copy: shard, disk: home } = folder.replacement;
      const isWanted = (): boolean => this.#isHome(path);
      await shard.exclusive(async () => {
        const { disk, directory } = shard;
        if (disk === undefined || !isWanted()) return;
        const onSwitch = (): void => {
          this.#folders.delete(path);
          onReturn(shard);
        };
        // Whatever goes wrong, the folder is read only once.
        const order = { shard, home, throttle, isWanted, onSwitch };
        const isDone = await returnHome(environment, order).finally(() => {
          folder.isSpent = true;
        });
        if (!isDone) return;
        environment.files.forgetDirectory(directory);
        this.addFolder(directory, await namesIn(fs, directory), { copy: shard, disk });
        logger.log(
          'info',
          `${path} is intact, and is used again`,
          logEvent({ code: 'folder-adopted' }),
        );
      });
    });
  }

  /**
   * Removes the folders whose copies `verify` finds intact. A copy may have become corrupt unread
   * since it was made, and its former folder is then a source for its rebuild.
   */
  async removeReplaced(verify: (copy: Container) => Promise<boolean>): Promise<void> {
    const prove = (copy: Container): Promise<boolean> =>
      copy.row.wasEmptied ? Promise.resolve(true) : verify(copy);
    for (const [path, folder] of [...this.#folders]) {
      const replacement = this.#dueReplacement(path);
      if (replacement?.disk.isWritable !== true || this.#isHome(path)) continue;
      await replacement.copy.exclusive(async () => {
        const isIntact = await prove(replacement.copy).catch((error) => {
          // The folder is left to the operator, so that the error does not recur without end.
          folder.replacement = undefined;
          throw error;
        });
        // The copy may have moved, or lost its disk, while it was waited for and read.
        const isReplaced = isIntact && this.#dueReplacement(path) !== undefined;
        if (isReplaced) await this.remove(path, { kind: 'replaced', replacement });
      });
    }
  }

  /** With the proof `confirmed`, the path may also be a pipeline's log that could not be read. */
  remove(path: string, proof: Proof): Promise<void> {
    return proof.kind === 'confirmed'
      ? this.#removeConfirmed(path)
      : this.#removeReplaced(path, proof.replacement);
  }

  async #removeReplaced(path: string, { copy, disk }: Replacement): Promise<void> {
    const { fs, logger } = this.#environment;
    try {
      // The copy stands for the store's own files alone.
      for (const name of (await namesIn(fs, path)).filter(isStray)) {
        await setAside(this.#environment, { id: copy.id, disk, directory: path }, name);
      }
      await fs.removeTree(path);
    } catch (error) {
      return this.#owners.disks.onWriteError(disk, error);
    }
    this.#folders.delete(path);
    const why = copy.row.wasEmptied ? 'was deleted' : `${copy.directory} is intact`;
    logger.log('info', `${path} is removed, since its copy ${why}`);
  }

  async #removeConfirmed(path: string): Promise<void> {
    const { fs, files } = this.#environment;
    await this.#checkCopiesDurable(path);
    files.forgetDirectory(path);
    if (!this.#folders.has(path)) {
      // A new container may have claimed the folder since it was listed.
      const isInUse = [...this.#owners.values()].some(({ directory }) => directory === path);
      if (!isInUse) await fs.removeTree(path);
      return;
    }
    (this.#folders.get(path) as Folder).isSpent = true;
    const doomed = `${path}.removed`;
    const renamed = fs.removeTree(doomed).then(() => fs.rename(path, doomed));
    this.#renames = Promise.allSettled([this.#renames, renamed]);
    // Its copy may have been verified meanwhile, or an operator may have moved it away.
    await unlessMissing(renamed);
    this.#folders.delete(path);
    await fs.removeTree(doomed);
  }

  /**
   * A block that was copied from an orphan can be read before it is durable, and even after its
   * fsync has failed. Throws if the path may have the only durable copy of such a block.
   */
  async #checkCopiesDurable(path: string): Promise<void> {
    await this.#environment.index.flush();
    const hasAnyId = this.#owners.disks.all.map(setAsideDirectoryOf).includes(path);
    for (const { id, isReplica, isAbsent, integrity } of this.#owners.values()) {
      // That fsync may have taken the container's disk out of use.
      if (!(isReplica || isAbsent) || integrity !== 'unsynced') continue;
      if (!hasAnyId && !path.endsWith(`/containers/${id}`)) continue;
      const what = `${path} is kept, because an fsync of container ${id} has failed`;
      const next = 'Repeat the repair when `status` shows no corrupt replica';
      throw new StoreError('PreconditionFailed', `${what}. ${next}`);
    }
  }

  /** Whether this is the original folder of a shard, which should be used again if it is intact. */
  #isHome(path: string): boolean {
    const { copy, disk } = this.#dueReplacement(path) ?? {};
    if (copy?.row.mayReturn !== true || copy.row.state !== 'closed') return false;
    // The rebuilt folder may have orphans, which a removal would take with it.
    if (copy.row.preservedPacks !== undefined) return false;
    if (disk?.isWritable !== true || disk.isEmptying || this.#folders.get(path)?.isSpent)
      return false;
    return this.#owners.shards.judgeMoves(copy)(disk) !== 'crowds';
  }

  #dueReplacement(path: string): Replacement | undefined {
    const { replacement } = this.#folders.get(path) ?? {};
    if (replacement === undefined) return undefined;
    const { copy, disk } = replacement;
    if (copy.row.wasEmptied && copy.row.replacedDiskId === disk.id) return replacement;
    const isCopy = copy.row.state === 'closed' && copy.row.replacedDiskId === disk.id;
    const isDue = isCopy && copy.isReplica && !copy.isCorrupt && disk.failure === undefined;
    return isDue ? replacement : undefined;
  }

  /** An operator may put a folder back while the node runs. */
  async #addNewFolders(disk: Disk): Promise<void> {
    const { fs, logger } = this.#environment;
    for (const name of await namesIn(fs, disk.containersDirectory)) {
      const path = `${disk.containersDirectory}/${name}`;
      const isNew = (): boolean => {
        const presence = this.#owners.get(Number(name))?.presence;
        return (presence === undefined || presence === 'written-off') && !this.#folders.has(path);
      };
      if (!isNew() || !/^\d+$/.test(name)) continue;
      const names = await namesIn(fs, path).catch((error) => {
        logger.log('warn', `cannot read ${path}: ${messageOf(error)}`);
        // It may have any pack.
        return [`${Number.MAX_SAFE_INTEGER}.pack`];
      });
      if (names.length > 0 && isNew()) this.addFolder(path, names);
    }
  }
}
