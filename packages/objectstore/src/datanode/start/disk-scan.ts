/**
 * At a start, and when a disk returns, looks at its folders and does what `start-plan.ts` decides.
 */

import type { DirectoryEntry } from 'kontiki';
import { namesIn } from '../../common/files.js';
import { logEvent } from '../../common/log-events.js';
import { allFinished } from '../../common/tasks.js';
import { pacer } from '../../common/time.js';
import { StoreError } from '../../model/errors.js';
import { incomingDirectoryOf } from '../disk/container-move.js';
import type { Disk } from '../disk/disk.js';
import { hasMatchingMark } from '../disk/disk-marks.js';
import type { Environment } from '../environment.js';
import type { Container } from '../storage/container.js';
import type { ContainerSet } from '../storage/container-set.js';
import { readManifest } from '../storage/manifest.js';
import { packsAmong } from '../storage/packs.js';
import { indexManifest } from './index-restore.js';
import { PieceRecovery } from './piece-recovery.js';
import { type FoundFolder, judgeFolder, judgeRow } from './start-plan.js';

interface Listing {
  readonly disk: Disk;
  readonly hasMatchingMark: boolean;
  /** The folders that rows name, and all other entries. */
  readonly named: readonly DirectoryEntry[];
  readonly others: readonly DirectoryEntry[];
}

/** Folders such as `007` or `7.removed` are no container's. */
const idOf = (name: string): number | undefined =>
  /^[1-9]\d*$/.test(name) ? Number(name) : undefined;

export class DiskScan {
  readonly #environment: Environment;
  readonly #containers: ContainerSet;
  readonly #pause: ReturnType<typeof pacer>;

  constructor(environment: Environment, containers: ContainerSet) {
    this.#environment = environment;
    this.#containers = containers;
    this.#pause = pacer(environment.runtime);
  }

  /** The folders that rows name come first, because the fate of the others depends on them. */
  async run(): Promise<void> {
    const { working } = this.#containers.disks;
    const listings = new Map<Disk, Listing>();
    const list = async (disk: Disk) => void listings.set(disk, await this.#list(disk));
    await allFinished(working.map((disk) => this.#on(disk, () => list(disk))));
    for (const kind of ['named', 'others'] as const) {
      for (const disk of working) {
        const listing = listings.get(disk);
        if (listing === undefined) continue;
        // A disk whose first round fails gets no second.
        listings.delete(disk);
        await this.#on(disk, async () => {
          for (const entry of listing[kind]) {
            await this.#pause();
            await this.#visit(listing, entry);
          }
          listings.set(disk, listing);
        });
      }
    }
    for (const container of this.#containers.values()) {
      const action = judgeRow(container.row);
      if (action === 'delete') container.delete();
      if (action === 'close') container.closeAtStart();
    }
  }

  /**
   * For a disk that returns while the node runs. Rebuilds may be at work on its containers, so each
   * folder waits for its turn. No folder is adopted by its manifest, since a rebuild could be about
   * to create that container.
   */
  async rescan(disk: Disk): Promise<void> {
    this.#containers.orphans.forget(disk);
    const listing = await this.#list(disk);
    for (const entry of [...listing.named, ...listing.others]) {
      await this.#pause();
      const visit = async (): Promise<void> => {
        const container = this.#containerOf(entry.name);
        const isAway = container?.row.diskId === disk.id && container.disk === undefined;
        if (isAway) container.forgetFiles();
        if (isAway && judgeRow(container.row) === 'close') container.close();
        await this.#visit(listing, entry, false);
      };
      await (this.#containerOf(entry.name)?.exclusive(visit) ?? visit());
    }
  }

  /** An error of the file system takes that disk out of use, and the node starts without it. */
  async #on(disk: Disk, task: () => Promise<void>): Promise<void> {
    await task().catch((error) => {
      if (error instanceof StoreError) throw error;
      this.#containers.disks.fail(disk, error);
    });
  }

  async #list(disk: Disk): Promise<Listing> {
    const { fs, logger } = this.#environment;
    const isMatching = await hasMatchingMark(this.#environment, disk);
    if (!isMatching) {
      const what = `the disk ${disk.path} and the block index are from different times`;
      const text = `${what}: its containers are verified, and no unknown file is removed`;
      logger.log('warn', text, logEvent({ code: 'mark-mismatched' }));
    }
    if (disk.isReadOnly) return await this.#listFolders(disk, isMatching);
    if (!isMatching) await this.#containers.orphans.takeBack(disk);
    await fs.removeTree(incomingDirectoryOf(disk));
    // The last process may have made a container's folder, and ended or failed before this fsync.
    await fs.syncDirectory(disk.containersDirectory);
    return await this.#listFolders(disk, isMatching);
  }

  async #listFolders(disk: Disk, isMatching: boolean): Promise<Listing> {
    const entries = await this.#environment.fs.list(disk.containersDirectory);
    const isNamed = ({ name }: DirectoryEntry) => this.#containerOf(name)?.row.diskId === disk.id;
    const named: DirectoryEntry[] = [];
    const others: DirectoryEntry[] = [];
    for (const entry of entries) {
      await this.#pause();
      (isNamed(entry) ? named : others).push(entry);
    }
    return { disk, hasMatchingMark: isMatching, named, others };
  }

  async #visit(
    { disk, hasMatchingMark }: Listing,
    { name, isDirectory }: DirectoryEntry,
    mayAdopt = true,
  ) {
    const { fs, logger } = this.#environment;
    const { orphans } = this.#containers;
    const path = `${disk.containersDirectory}/${name}`;
    const container = this.#containerOf(name);
    // A start of a healthy node reads no folder: it may have a million of them.
    const isRead = container?.row.diskId !== disk.id || !hasMatchingMark;
    const names = isRead && isDirectory ? await namesIn(fs, path) : [];
    const isUnknown = container === undefined && isDirectory && mayAdopt;
    const manifest = isUnknown ? await readManifest(fs, path, idOf(name)) : undefined;
    const files = names.length === 0 ? 'nothing' : manifest === undefined ? 'files' : 'manifest';
    const action = judgeFolder({
      diskId: disk.id,
      hasMatchingMark,
      row: container?.row,
      home: this.#homeOf(container),
      content: isDirectory ? files : idOf(name) === undefined ? 'other file' : 'file with an id',
    });
    const lastPack = packsAmong(names).at(-1) ?? 0;
    switch (action) {
      case 'set aside':
        return disk.isReadOnly ? undefined : await orphans.vacate(disk, Number(name));
      case 'use':
        return container && (await this.#use(container, disk));
      case 'use and verify':
        return container && (await this.#use(container, disk, lastPack));
      case 'adopt by manifest': {
        if (manifest === undefined) return;
        const row = await indexManifest(this.#environment, manifest, [disk.id, path]);
        this.#containers.add(manifest.id, row).placeUnverified(disk, lastPack);
        const text = `${path} is taken into the block index`;
        return logger.log('info', text, logEvent({ code: 'manifest-adopted' }));
      }
      case 'adopt if it has blocks':
        orphans.addFolder(path, names);
        return container && (await orphans.adoptFolder(container, disk));
      case 'remove like its copy':
      case 'keep until the copy is verified':
        return orphans.addFolder(path, names, container && { copy: container, disk });
      case 'keep':
        return orphans.addFolder(path, names, undefined);
      default:
        action satisfies 'ignore';
    }
  }

  /** With `lastPack`, the rows may be of another time than the folder. */
  async #use(container: Container, disk: Disk, lastPack?: number): Promise<void> {
    const place = (): void =>
      lastPack === undefined ? container.place(disk) : container.placeUnverified(disk, lastPack);
    const { unindexedFrom } = container.row;
    if (unindexedFrom === undefined) return place();
    const directory = `${disk.containersDirectory}/${container.id}`;
    const names = await namesIn(this.#environment.fs, directory);
    if (lastPack !== undefined) {
      // The disk gets a matching mark even if the search fails.
      container.markIncompleteRows(lastPack);
      container.markForVerification();
    }
    const fromPack = container.row.preservedPacks === undefined ? unindexedFrom : 0;
    const folder = { disk, directory, names, fromPack };
    const recovery = new PieceRecovery(this.#environment, container, folder);
    if (await recovery.search()) await recovery.finish(place);
    else if (disk.failure === undefined) this.#containers.orphans.addFolder(directory, names);
  }

  #containerOf(name: string): Container | undefined {
    return this.#containers.get(idOf(name) ?? Number.NaN);
  }

  #homeOf(container: Container | undefined): FoundFolder['home'] {
    if (container?.disk !== undefined) return 'found';
    return this.#containers.disks.find(container?.row.diskId ?? '') ? 'missing' : 'away';
  }
}
