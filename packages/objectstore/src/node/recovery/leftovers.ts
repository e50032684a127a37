/** Lists all that a stopped node has of its databases: in any copy, and in any backup. */
import { join } from 'kontiki/internal';
import { namesIn } from '../../common/files.js';
import { listBackups } from '../../datanode/index.js';
import type { DatabaseName } from '../../db/backup-file.js';
import { isCheckpoint } from '../../db/checkpoint.js';
import { levelEngine } from '../../db/engine/level/level-engine.js';
import { groupIdOf } from '../../db/raft-member.js';
import { isMarked, namesOfCorrupt } from '../../db/rebuild.js';
import { salvageBackupFile } from '../../db/salvage/damaged-backup-file.js';
import { DamagedDatabase } from '../../db/salvage/damaged-database.js';
import { DamagedFiles, isUnreadable } from '../../db/salvage/damaged-files.js';
import type { DatabaseFiles } from '../../db/salvage/layers.js';
import type { Mirror } from '../../mirror/mirror.js';
import { DIVERGED_FILE } from '../../mirror/place.js';
import { messageOf } from '../../model/errors.js';
import { type ClusterDescription, lineageOf } from '../../rpc/api/node-api.js';
import type { Platform } from '../platform.js';
import type { ServiceName } from '../startup/membership.js';
import { type ReadableLog, readLog } from './readable-log.js';

export interface LeftoversContext {
  /** The machine's own, on which each copy has its own path. */
  readonly platform: Platform;
  readonly mirror: Mirror;
  readonly cluster: ClusterDescription;
  readonly disks: readonly string[];
}

/** One state of a database. */
export interface Leftover {
  /** The folder of the database, or the backup. */
  readonly path: string;
  readonly database: DamagedDatabase;
  /** It is the database of a current copy. */
  readonly isCurrent: boolean;
  /** False for a backup of a former cluster, whose positions are those of another log. */
  readonly isOfCluster: boolean;
}

export const folderOf = (name: DatabaseName): string =>
  name === 'datanode' ? 'datanode/index' : `${name}/db`;

export class Leftovers {
  /** Collects what is wrong with each file that has been read. */
  readonly files: DamagedFiles;
  readonly #context: LeftoversContext;
  #copies: Promise<string[]> | undefined;

  constructor(context: LeftoversContext) {
    this.#context = context;
    this.files = new DamagedFiles(context.platform.fileSystem);
  }

  async log(name: ServiceName): Promise<ReadableLog> {
    const { mirror } = this.#context;
    const paths = (await this.#listCopies()).map((copy) => this.#logIn(copy, name));
    const copies = { files: this.files, paths };
    return await readLog(mirror.fileSystem, this.#logIn(mirror.root, name), copies);
  }

  /** Those in the current copies come first, and the newest backup before the others. */
  async of(name: DatabaseName): Promise<Leftover[]> {
    const { platform, mirror, cluster, disks } = this.#context;
    const { fileSystem: fs, copyEngine: engine = levelEngine } = platform;
    const found: Leftover[] = [];
    const current = mirror.copies.members.map(({ path }) => join(path, folderOf(name)));
    const add = (path: string, isOfCluster: boolean, read: () => Promise<DatabaseFiles | false>) =>
      this.#unlessUnreadable(path, async () => {
        const files = await read();
        const states = files ? await DamagedDatabase.statesOf(files) : [];
        const isCurrent = current.includes(path);
        found.push(...states.map((database) => ({ path, database, isCurrent, isOfCluster })));
      });
    const folders = (await this.#listCopies()).map((copy) => join(copy, folderOf(name)));
    // A repair may have been interrupted after it had renamed the damaged database.
    for (const path of [...folders, ...folders.flatMap(namesOfCorrupt)]) {
      // The rows of a marked one may be wrong although they pass all their checksums.
      const isUsable = async () => (await fs.exists(path)) && !(await isMarked(fs, path));
      await add(path, true, async () => (await isUsable()) && engine.salvage(path, this.files));
    }
    for (const { path, kind, cluster: start } of await listBackups(fs, disks)) {
      const isOfStore = lineageOf(cluster).some((id) => id.startsWith(start));
      if (!isOfStore || (kind === 'index') !== (name === 'datanode')) continue;
      await add(path, name === 'datanode' || cluster.id.startsWith(start), async () =>
        (await isCheckpoint(fs, path))
          ? engine.salvage(`${path}/${name}`, this.files)
          : salvageBackupFile(path, name, this.files),
      );
    }
    return found;
  }

  #logIn(copy: string, name: ServiceName): string {
    return `${copy}/${name}/raft/${groupIdOf(name, this.#context.cluster.id).uuid}`;
  }

  #listCopies(): Promise<string[]> {
    this.#copies ??= this.#findCopies();
    return this.#copies;
  }

  /** The current copies, and those that were dropped or set aside in the same history. */
  async #findCopies(): Promise<string[]> {
    const { platform, mirror, cluster } = this.#context;
    const { fileSystem: fs } = platform;
    const copies = new Set(mirror.copies.members.map(({ path }) => path));
    const diverged = (await mirror.formerCopies()).filter((one) => one.isDiverged);
    const consider = async (path: string): Promise<void> => {
      const isDiverged =
        diverged.some((one) => one.path === path) || (await fs.exists(`${path}/${DIVERGED_FILE}`));
      const isOwn =
        (await mirror.identify({ fs, path }))?.clusterId === cluster.id ||
        (await fs.exists(this.#logIn(path, 'om')));
      if (isOwn && !isDiverged) copies.add(path);
    };
    for (const { path, drive } of mirror.places.all) {
      if (drive.pace === 'hung') continue;
      await this.#unlessUnreadable(path, async () => {
        const former = (await namesIn(fs, path)).filter((name) => name.startsWith('copy.'));
        for (const one of [path, ...former.map((name) => `${path}/${name}`)]) await consider(one);
      });
    }
    return [...copies];
  }

  async #unlessUnreadable(path: string, read: () => Promise<void>): Promise<void> {
    await read().catch((error) => {
      if (!isUnreadable(error)) throw error;
      this.files.note(path, `cannot be read (${messageOf(error)})`);
    });
  }
}
