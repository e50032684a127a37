/** Builds the folders that take the place of a node's lost or corrupt ones, under other names. */
import { join } from 'kontiki/internal';
import { INDEX_FORMAT, INDEX_ID, reconcileIndex } from '../../datanode/index.js';
import type { DatabaseName } from '../../db/backup-file.js';
import { createDirectory } from '../../rpc/file-system.js';
import type { Platform } from '../platform.js';
import type { ServiceName } from '../startup/membership.js';
import type { NodeDirectory } from '../startup/node-file.js';
import { withPages } from './backup-reading.js';
import { createFrom, openDatabase, type Pages, pagesIn, type Seeded, seed } from './seed.js';
import type { Source, StoreDisks } from './sources.js';

/** Where the rows of a new database come from: a backup, the present database, or nowhere. */
export type Origin = Source | 'own' | 'empty';

export interface StagingDependencies {
  /** As `NodeDirectory.view` returns it. */
  readonly platform: Platform;
  readonly directory: NodeDirectory;
  readonly signal: AbortSignal;
  onProgress(text: string): void;
  warn(text: string): void;
}

export class Staging {
  /** The roles whose folders are staged. */
  readonly roles: DatabaseName[] = [];
  readonly #deps: StagingDependencies;

  constructor(dependencies: StagingDependencies) {
    this.#deps = dependencies;
  }

  /** Builds the OM or the SCM of a new cluster. `log` may have the entries after its origin. */
  async addService(name: ServiceName, origin: Origin, log?: string): Promise<Seeded> {
    const target = { name, folder: await this.#createFolder(name) };
    this.#deps.onProgress(`Copying the ${name.toUpperCase()}`);
    return await this.#read(origin, name, (pages) => seed(this.#deps.platform, target, pages, log));
  }

  /** Builds a block index that is in no pipeline, and agrees with the files on the disks. */
  async addIndex(origin: Origin, disks: StoreDisks): Promise<void> {
    const { platform, signal, onProgress, warn } = this.#deps;
    const path = `${await this.#createFolder('datanode')}/index`;
    await this.#read(origin, 'datanode', (pages) => createFrom(platform, path, pages));
    const index = await openDatabase(platform, path, INDEX_FORMAT);
    if (origin === 'empty') index.write((tx) => tx.put(INDEX_ID, '', disks.owner?.indexId));
    const missing = await reconcileIndex({
      index,
      fs: platform.fileSystem,
      disks: disks.paths,
      onProgress(done, total) {
        signal.throwIfAborted();
        onProgress(`Compared ${done} of ${total} containers with the disks`);
      },
    }).finally(() => index.close());
    for (const disk of missing) {
      const next = 'If it still exists, mount it and name it with --disk';
      warn(`the disk that was at ${disk} had containers, and is missing. ${next}`);
    }
  }

  async #createFolder(name: DatabaseName): Promise<string> {
    const folder = this.#deps.directory.stagedFolderOf(name);
    await createDirectory(this.#deps.platform.fileSystem, folder);
    this.roles.push(name);
    return folder;
  }

  async #read<Result>(
    origin: Origin,
    name: DatabaseName,
    use: (pages: Pages) => Promise<Result>,
  ): Promise<Result> {
    const { platform, directory, signal, onProgress } = this.#deps;
    if (origin === 'empty') return await use(async () => []);
    if (origin === 'own') return await pagesIn(platform, join(directory.path, name), name, use);
    const { path } = origin;
    let count = 0;
    return await withPages({ mirror: directory.mirror, signal }, path, name, (pages) =>
      use(async () => {
        onProgress(`Reading the ${name} from ${path}: ${count} rows`);
        const page = await pages();
        count += page.length;
        return page;
      }),
    );
  }
}
