import { isWithin, Semaphore } from 'kontiki/internal';
import { codeOf, contentOf, writeFile } from '../../common/files.js';
import { loopSize } from '../../common/loop-size.js';
import { allFinished } from '../../common/tasks.js';
import {
  type BackupHeader,
  type BackupPage,
  encodeBackup,
  verifyBackup,
} from '../../db/backup-file.js';
import { checkComplete, readBackupHeader } from '../../db/checkpoint.js';
import { levelOf } from '../../db/levels.js';
import { messageOf, problemOf, StoreError } from '../../model/errors.js';
import { type Finding, finding } from '../../model/findings.js';
import { domainsAmong } from '../../rpc/api/drives.js';
import type { BackupKind } from '../../rpc/api/node-api.js';
import type { ScmClient } from '../../rpc/api/scm-api.js';
import type {
  BackupRequest,
  BackupStorage,
  CheckpointSource,
  OwnDatabase,
} from '../../rpc/role.js';
import type { Environment } from '../environment.js';
import { backupFolderOf, backupNameOf, listBackups, type StoredBackup } from './backup-names.js';
import { BackupRetention } from './backup-retention.js';
import { type Sources, writeCheckpoint } from './checkpoint-writer.js';
import type { Disk } from './disk.js';
import { assertMounted } from './disk-identity.js';
import type { Disks } from './disks.js';

const MIN_COPIES = 2;
/** An earlier release could not restore a checkpoint. */
const CHECKPOINT_LEVEL = 4;
const PAGE_ROWS = loopSize(4096, 7);

export interface DiskBackupsDependencies {
  readonly environment: Environment;
  readonly disks: Disks;
  readonly clusterId: string;
  readonly scm: ScmClient;
  /** How many drives the node's data survives the loss of. */
  parity(): number;
  readonly hasMetadata?: ((disk: string) => boolean) | undefined;
}

type Target = Pick<Disk, 'freeBytes' | 'isPrompt' | 'report'>;

/** One more disk than `parity`, each on a drive of its own if there are several (spec: O-97). */
export function chooseTargets<One extends Target>(
  disks: readonly One[],
  parity: number,
  savingOn: (disk: One) => number = () => 0,
): One[] {
  const nameOf = domainsAmong(disks.map(({ report }) => report));
  const withSpace = disks.filter(({ freeBytes }) => freeBytes > 0);
  // A backup may still fit into the reserve of a full disk.
  if (withSpace.length === 0) return disks.slice(0, 1);
  withSpace.sort(
    (a, b) =>
      Number(b.isPrompt) - Number(a.isPrompt) ||
      savingOn(b) - savingOn(a) ||
      b.freeBytes - a.freeBytes,
  );
  const names = withSpace.map(({ report }) => nameOf(report));
  const apart = withSpace.filter((_, n) => names.indexOf(names[n] as string) === n);
  return apart.slice(0, Math.max(MIN_COPIES, parity + 1));
}

/** The last backup of a kind that this process has stored on all its targets. */
interface LastBackup {
  readonly name: string;
  /** The revisions of its databases, and the text of its header without the time. */
  readonly state: readonly unknown[];
  /** By the path of each copy of it: the instances from which it has its tables. */
  readonly instances: ReadonlyMap<string, readonly object[]>;
  /** When the tables that it shares with earlier backups were last compared. */
  readonly comparedMs: number;
  /** The wall time at which it was last current. */
  currentMs: number;
}

/** Writes a backup to this path, which is then renamed. */
type Fill = (disk: Disk, unfinished: string) => Promise<void>;

const pathOn = (disk: Disk, name: string): string => `${backupFolderOf(disk.path)}/${name}`;

const backupsOn = (disk: Disk, backups: readonly StoredBackup[]): StoredBackup[] =>
  backups.filter(({ path }) => isWithin(path, backupFolderOf(disk.path)));

/** Keeps backups of the metadata beside the blocks, so that the disks alone can restore a store. */
export class DiskBackups implements BackupStorage {
  steps = 0;
  readonly #deps: DiskBackupsDependencies;
  readonly #order = new Semaphore(1);
  readonly #failures = new Map<BackupKind, string>();
  readonly #last = new Map<BackupKind, LastBackup>();
  readonly #retention: BackupRetention;

  constructor(dependencies: DiskBackupsDependencies) {
    this.#deps = dependencies;
    this.#retention = new BackupRetention(dependencies);
  }

  storeMetadata(request: BackupRequest, bytes: AsyncIterable<Uint8Array>): Promise<void> {
    return this.#inTurn('metadata', () => this.#store('metadata', request, bytes));
  }

  storeIndex(request: BackupRequest): Promise<void> {
    const bytes = encodeBackup({ ...request.header, databases: ['datanode'] }, this.#rows());
    return this.#inTurn('index', () => this.#store('index', request, bytes));
  }

  forgetMetadataFailure(): void {
    this.#failures.delete('metadata');
  }

  async latest(): Promise<BackupHeader | undefined> {
    const [latest] = (await this.#list()).filter((one) => this.#isOwn(one, 'metadata'));
    if (latest === undefined) return undefined;
    const header = await readBackupHeader(this.#deps.environment.fs, latest.path);
    const last = this.#last.get('metadata');
    return last && latest.path.endsWith(last.name)
      ? { ...header, createdMs: last.currentMs }
      : header;
  }

  /** The backups from before a restore. They stay until an operator gives them up. */
  async former(): Promise<string[]> {
    const all = await this.#list();
    return all.filter((one) => !this.#isOwn(one, one.kind)).map(({ path }) => path);
  }

  findings(address: string): Finding[] {
    const next = 'Free space on its disks or repair them, and run `kontiki-objectstore backup`';
    return [...this.#failures].map(([backup, why]) => {
      const what = `${address} could not store the last backup of its ${backup}: ${why}`;
      return finding('BackupFailed', { node: address, backup }, what, next);
    });
  }

  #list(): Promise<StoredBackup[]> {
    const { environment, disks } = this.#deps;
    const paths = disks.working.map(({ path }) => path);
    return listBackups(environment.fs, paths);
  }

  #isOwn({ kind, cluster }: StoredBackup, wanted: BackupKind): boolean {
    return kind === wanted && this.#deps.clusterId.startsWith(cluster);
  }

  async *#rows(): AsyncGenerator<BackupPage, void> {
    const records = this.#deps.environment.index.records();
    try {
      for (let rows = await records.next(PAGE_ROWS); rows.length > 0; ) {
        yield { database: 'datanode', rows };
        rows = await records.next(PAGE_ROWS);
      }
    } finally {
      await records.close();
    }
  }

  #inTurn(kind: BackupKind, store: () => Promise<void>): Promise<void> {
    const stored = this.#order.run(store).then(
      () => void this.#failures.delete(kind),
      (cause) => {
        // A leader that changes during the copy is no problem of this node.
        const isOwn = codeOf(cause) !== 'KONTIKI_STORE_UNAVAILABLE';
        if (isOwn) this.#failures.set(kind, messageOf(cause));
        throw new StoreError('Unavailable', messageOf(cause), { cause });
      },
    );
    // The caller gets the error.
    this.#deps.environment.tasks.add('store a backup', Promise.allSettled([stored]));
    return stored;
  }

  async #store(
    kind: BackupKind,
    request: BackupRequest,
    bytes: AsyncIterable<Uint8Array>,
  ): Promise<void> {
    const { environment, disks, clusterId, hasMetadata } = this.#deps;
    const { index, runtime, settings, fs } = environment;
    const { header, own = [] } = request;
    const level = levelOf(index);
    await index.flush();
    const all = await this.#list();
    const earlier = all.filter((one) => this.#isOwn(one, kind));
    const savingOn = (disk: Disk): number =>
      hasMetadata?.(disk.path)
        ? Number.MAX_SAFE_INTEGER
        : (backupsOn(disk, earlier)[0]?.number ?? 0);
    const targets = chooseTargets(disks.lasting, this.#deps.parity(), savingOn);
    if (targets.length === 0) throw new Error('no disk works');

    // What backups share could become corrupt unseen, so it is trusted for no longer than a block.
    const nowMs = runtime.clock.nowMs();
    const last = [this.#last.get(kind)].find(
      (one) => one && nowMs - one.comparedMs < settings.scrubIntervalMs,
    );
    const state: unknown[] = [JSON.stringify({ ...header, createdMs: 0 })];
    for (const database of own) state.push(await database.settle());
    const isCurrent =
      own.length > 0 &&
      state.every((part, n) => part === last?.state[n]) &&
      targets.every((disk) => backupsOn(disk, earlier)[0]?.path.endsWith(`/${last?.name}`));
    if (last && isCurrent && request.isOptional && (await this.#isComplete(last.name, targets))) {
      last.currentMs = header.createdMs;
      return;
    }

    const number = (all[0]?.number ?? 0) + 1;
    const name = backupNameOf(number, kind, clusterId);
    const sourcesFor = level >= CHECKPOINT_LEVEL ? await checkpointsOf(own) : undefined;
    const instances = new Map<string, object[]>();
    const fill: Fill = (disk, folder) => {
      const [first] = targets as [Disk];
      const sources = sourcesFor?.(disk);
      if (sources === undefined) {
        return this.#writeRows(
          disk,
          folder,
          disk === first ? bytes : contentOf(fs, pathOn(first, name)),
        );
      }
      const previous = backupsOn(disk, earlier)[0]?.path;
      const known = last?.instances.get(previous ?? '') ?? [];
      const beforeWrite = (count: number): void => this.#beforeWrite(disk, count);
      const target = { fs, diskPath: disk.path, folder, previous, known, beforeWrite };
      instances.set(
        pathOn(disk, name),
        [...sources.values()].map(({ instance }) => instance),
      );
      return writeCheckpoint(target, { ...header, databases: [...sources.keys()] }, sources);
    };
    this.#last.delete(kind);
    await this.#replace(targets, name, fill, () => this.#retention.outdated(earlier, number));
    const comparedMs = last?.comparedMs ?? nowMs;
    this.#last.set(kind, { name, state, instances, comparedMs, currentMs: header.createdMs });
  }

  async #isComplete(name: string, disks: readonly Disk[]): Promise<boolean> {
    const { fs, logger } = this.#deps.environment;
    try {
      for (const disk of disks) await checkComplete(fs, pathOn(disk, name));
      return true;
    } catch (error) {
      logger.log('warn', `the last backup is written again: ${problemOf(error)}`);
      return false;
    }
  }

  /** A disk keeps its backups until the new one is durable and verified on it (spec: O-30). */
  async #replace(
    [first, ...others]: readonly Disk[],
    name: string,
    fill: Fill,
    findOutdated: () => Promise<StoredBackup[]>,
  ): Promise<void> {
    await this.#write(first as Disk, name, fill);
    const outdated = await findOutdated();
    await this.#prune(first as Disk, outdated);
    // A disk that fails must not cost the other disks their copies.
    await allFinished(
      others.map(async (disk) => {
        await this.#write(disk, name, fill);
        await this.#prune(disk, outdated);
      }),
    );
  }

  async #prune(disk: Disk, outdated: readonly StoredBackup[]): Promise<void> {
    for (const { path } of backupsOn(disk, outdated))
      await this.#deps.environment.fs.removeTree(path);
  }

  async #write(disk: Disk, name: string, fill: Fill): Promise<void> {
    const { fs } = this.#deps.environment;
    await assertMounted(fs, disk);
    const folder = backupFolderOf(disk.path);
    // The metadata has the secrets of the access keys.
    if (!(await fs.exists(folder))) await fs.mkdir(folder, { recursive: false, mode: 0o700 });
    await fs.syncDirectory(disk.path);
    const unfinished = `${folder}/unfinished`;
    await fs.removeTree(unfinished);
    try {
      await fill(disk, unfinished);
      await fs.rename(unfinished, pathOn(disk, name));
      await fs.syncDirectory(folder);
    } finally {
      await fs.removeTree(unfinished);
    }
  }

  async #writeRows(disk: Disk, path: string, bytes: AsyncIterable<Uint8Array>): Promise<void> {
    const { fs } = this.#deps.environment;
    await writeFile(fs, path, async (append) => {
      for await (const part of bytes) {
        this.#beforeWrite(disk, part.length);
        await append(part);
      }
    });
    await verifyBackup(fs, path, () => this.#beforeWrite(disk, 0));
  }

  #beforeWrite(disk: Disk, bytes: number): void {
    this.#deps.environment.signal.throwIfAborted();
    this.steps++;
    if (bytes > 0) disk.take(bytes);
  }
}

/** The result gives each disk its nearest sources. Undefined unless each database has one. */
async function checkpointsOf(
  own: readonly OwnDatabase[],
): Promise<((disk: Disk) => Sources) | undefined> {
  const taken: [OwnDatabase['name'], CheckpointSource[]][] = [];
  for (const database of own) {
    // Each is later than the one before: see `metadataBackup`.
    if (taken.length > 0) await database.settle();
    taken.push([database.name, await database.checkpoint()]);
  }
  if (taken.length === 0 || taken.some(([, sources]) => sources.length === 0)) return undefined;
  const nearest = (sources: CheckpointSource[], { path }: Disk): CheckpointSource =>
    sources.find(({ sharesWith }) => sharesWith === path) ?? (sources[0] as CheckpointSource);
  return (disk) => new Map(taken.map(([name, sources]) => [name, nearest(sources, disk)]));
}
