/** Builds the folders that take the place of a node's lost or corrupt ones, under other names. */
import { join } from 'kontiki/internal';
import { INDEX_FORMAT, INDEX_ID, reconcileIndex } from '../../datanode/index.js';
import type { DatabaseName } from '../../db/backup-file.js';
import { createDirectory } from '../../rpc/file-system.js';
import { provenancesIn } from '../../scm/index.js';
import type { Platform } from '../platform.js';
import type { ServiceName } from '../startup/membership.js';
import type { NodeDirectory } from '../startup/node-file.js';
import { withPages } from './backup-reading.js';
import { copyPipelineLog } from './pipeline-logs.js';
import type { ReadableLog } from './readable-log.js';
import type { CombinedDatabase } from './restore-plan.js';
import { isExact, type Salvaged } from './salvage.js';
import { describeSalvaged } from './salvage-report.js';
import {
  createFrom,
  formatOf,
  openDatabase,
  type Pages,
  pagesIn,
  type Seeded,
  seed,
} from './seed.js';
import type { Source, StoreDisks } from './sources.js';

/** The source of a new database: a backup, several damaged sources, the present one, or none. */
export type Origin = Source | Salvaged | 'own' | 'empty';

export const isBackup = (origin: Origin | undefined): origin is Source =>
  typeof origin === 'object' && 'createdMs' in origin;

export const isSalvaged = (origin: Origin | undefined): origin is Salvaged =>
  typeof origin === 'object' && !isBackup(origin);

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
  /** Those of their databases that were combined from several sources. */
  readonly combined: CombinedDatabase[] = [];
  readonly #deps: StagingDependencies;

  constructor(dependencies: StagingDependencies) {
    this.#deps = dependencies;
  }

  /** Builds the OM or the SCM of a new cluster. `log` may have the entries after its origin. */
  async addService(name: ServiceName, origin: Origin, log?: ReadableLog): Promise<Seeded> {
    const target = { name, folder: await this.#createFolder(name) };
    this.#deps.onProgress(`Copying the ${name.toUpperCase()}`);
    const flaws = isSalvaged(origin) && !isExact(origin) ? [...origin.flaws] : undefined;
    const missing = flaws?.flatMap(([key, flaw]) => (flaw === 'missing' ? key : []));
    const seeded = await this.#read(origin, name, (pages) =>
      seed(this.#deps.platform, target, pages, { log, missing }),
    );
    if (isSalvaged(origin)) this.combined.push(describeSalvaged(name, origin, seeded.dropped));
    return seeded;
  }

  /**
   * Builds a block index that is in no running pipeline, and agrees with the files on the disks.
   * With the folder of an `scm`, it also gets the blocks that its origin lacks, as far as the disks
   * and the logs of its pipelines describe them.
   */
  async addIndex(origin: Origin, disks: StoreDisks, scm?: string): Promise<void> {
    const { platform, signal, onProgress, warn } = this.#deps;
    const lost = scm === undefined ? undefined : await this.#lostRowsOf(origin, scm);
    if (isSalvaged(origin)) this.combined.push(describeSalvaged('datanode', origin));
    const staged = await this.#createFolder('datanode');
    const path = `${staged}/index`;
    const logs = { fs: platform.fileSystem, directory: this.#deps.directory.path, staged, warn };
    await this.#read(origin, 'datanode', (pages) => createFrom(platform, path, pages));
    const index = await openDatabase(platform, path, INDEX_FORMAT);
    const id = index.get(INDEX_ID, '') ?? disks.owner?.indexId;
    if (id !== index.get(INDEX_ID, '')) index.write((tx) => tx.put(INDEX_ID, '', id));
    const { missing, damaged } = await reconcileIndex({
      index,
      fs: platform.fileSystem,
      disks: disks.paths,
      lost,
      keepLog: scm === undefined ? undefined : (id) => copyPipelineLog(logs, id),
      onProgress(done, total) {
        signal.throwIfAborted();
        onProgress(`Compared ${done} of ${total} containers with the disks`);
      },
    }).finally(() => index.close());
    for (const [disk, error] of missing) {
      const why = error === undefined ? '' : `: ${error}`;
      const next = 'If it still exists, mount it and name it with --disk';
      warn(`the disk that was at ${disk} had containers, and is missing${why}. ${next}`);
    }
    for (const [path, problem] of damaged) {
      warn(`${path} ${problem}. Its blocks keep their rows. After the startup, run \`fsck\``);
    }
  }

  /** Whether the SCM in this folder knows a container that is erasure-coded. */
  async hasShards(scm: string): Promise<boolean> {
    return [...(await this.#provenancesIn(scm)).values()].some(({ shard }) => shard !== undefined);
  }

  async #provenancesIn(scm: string): ReturnType<typeof provenancesIn> {
    const { platform } = this.#deps;
    const database = await openDatabase(platform, `${scm}/db`, formatOf('scm', platform));
    return await provenancesIn(database).finally(() => database.close());
  }

  async #lostRowsOf(origin: Origin, scm: string) {
    const known = await this.#provenancesIn(scm);
    const keys = isSalvaged(origin) ? [...origin.flaws.keys()] : [];
    const gaps = isSalvaged(origin) ? origin.gaps : [];
    const ranges = [...keys.map((key) => [key, `${key}\0`] as const), ...gaps];
    return { provenanceOf: (id: number) => known.get(id), ranges };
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
    const useCounted = (pages: Pages): Promise<Result> =>
      use(async () => {
        onProgress(`Reading the ${name} from ${path}: ${count} rows`);
        const page = await pages();
        count += page.length;
        return page;
      });
    if (isSalvaged(origin)) return await useCounted(origin.read());
    return await withPages({ mirror: directory.mirror, signal }, path, name, useCounted);
  }
}
