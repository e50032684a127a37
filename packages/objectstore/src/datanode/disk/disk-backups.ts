import { isWithin, Semaphore } from 'kontiki/internal';
import { codeOf, contentOf, writeFile } from '../../common/files.js';
import { logEvent } from '../../common/log-events.js';
import { loopSize } from '../../common/loop-size.js';
import { allFinished, Throttle } from '../../common/tasks.js';
import { type BackupPage, encodeBackup, verifyBackup } from '../../db/backup-file.js';
import { checkComplete, isCheckpoint, readBackupHeader } from '../../db/checkpoint.js';
import { levelOf } from '../../db/levels.js';
import { messageOf, problemOf, StoreError } from '../../model/errors.js';
import { type Finding, finding } from '../../model/findings.js';
import type { BackupKind } from '../../rpc/api/node-api.js';
import type { ScmClient } from '../../rpc/api/scm-api.js';
import type {
  BackupRequest,
  BackupStorage,
  CheckpointSource,
  LatestBackup,
  OwnDatabase,
} from '../../rpc/role.js';
import type { Environment } from '../environment.js';
import { BackupComparison, type Listing } from './backup-comparison.js';
import { laterBackupFinding, uncomparedBackupFinding } from './backup-findings.js';
import {
  backupFolderOf,
  backupNameOf,
  LATER,
  listBackups,
  type StoredBackup,
} from './backup-names.js';
import { chooseSource, chooseTargets } from './backup-placement.js';
import { BackupRetention } from './backup-retention.js';
import { BackupScrub } from './backup-scrub.js';
import { type Sources, writeCheckpoint } from './checkpoint-writer.js';
import type { Disk } from './disk.js';
import { assertMounted } from './disk-identity.js';
import type { Disks } from './disks.js';

/** An earlier release could not restore a checkpoint. */
const CHECKPOINT_LEVEL = 4;
const PAGE_ROWS = loopSize(4096, 7);
/** For each disk. */
const SCRUB_BYTES_PER_SECOND = 16 * 1024 * 1024;
/** No scrub begins sooner after startup, unless the interval is shorter. */
const FIRST_SCRUB_MS = 300_000;

export interface DiskBackupsDependencies {
  readonly environment: Environment;
  /** The datanode's folder in the metadata. */
  readonly directory: string;
  readonly disks: Disks;
  readonly clusterId: string;
  readonly scm: ScmClient;
  /** How many drives the node's data survives the loss of. */
  parity(): number;
  readonly hasMetadata?: ((disk: string) => boolean) | undefined;
}

/** The last backup of a kind that this process has stored on all its targets. */
interface LastBackup {
  readonly name: string;
  /** The revisions of its databases, and the text of its header without the time. */
  readonly state: readonly unknown[];
  /** By the path of each copy of it: the instances from which it has its tables. */
  readonly instances: ReadonlyMap<string, readonly object[]>;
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
  readonly #comparison: BackupComparison;
  readonly #scrubs = new Semaphore(1);

  constructor(dependencies: DiskBackupsDependencies) {
    this.#deps = dependencies;
    this.#retention = new BackupRetention(dependencies);
    this.#comparison = new BackupComparison(dependencies.environment, dependencies.directory);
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

  async latest(): Promise<LatestBackup | undefined> {
    const [latest] = (await this.#list()).filter((one) => this.#isOwn(one, 'metadata'));
    if (latest === undefined) return undefined;
    const { fs } = this.#deps.environment;
    const { createdMs, keyGeneration, copiedFrom } = await readBackupHeader(fs, latest.path);
    const last = this.#last.get('metadata');
    return {
      createdMs: last && latest.path.endsWith(last.name) ? last.currentMs : createdMs,
      keyGeneration,
      mayShareFiles: copiedFrom === undefined && (await isCheckpoint(fs, latest.path)),
    };
  }

  clearOfLater(readApplied: () => Promise<number>): Promise<boolean> {
    return this.#order.run(async () => {
      const appliedIndex = await readApplied();
      const { listing } = await this.#listEach();
      const outcome = await this.#comparison.compare(listing, appliedIndex);
      const isClear = outcome.later.length + outcome.uncompared.size === 0;
      if (isClear) await this.#comparison.commit(outcome);
      return isClear;
    });
  }

  async keepLater(readApplied: () => Promise<number>): Promise<void> {
    await this.#order.run(async () => await this.#keepLater(await readApplied()));
  }

  /** Lists the disks each time, since an operator ends these findings by moving files away. */
  async laterFindings(address: string): Promise<Finding[]> {
    const later = (await this.#list(LATER)).filter(({ kind }) => kind === 'metadata');
    return [
      ...later.map(({ path }) => laterBackupFinding(address, path)),
      ...(await this.#uncompared()).map(({ path }) => uncomparedBackupFinding(address, path)),
    ];
  }

  /** Scrubs follow the calendar. By uptime, a node that restarts often would never run one. */
  scheduleScrubs(): void {
    const { tasks, runtime, settings } = this.#deps.environment;
    const intervalMs = settings.scrubIntervalMs;
    const leftMs = intervalMs - (Math.floor(runtime.clock.wallTimeMs()) % intervalMs);
    const firstMs = Math.max(leftMs, Math.min(intervalMs, FIRST_SCRUB_MS));
    tasks.every(intervalMs, 'verify the backups', () => this.#scrub(), firstMs);
  }

  requestScrub(): void {
    this.#deps.environment.tasks.add('verify the backups', this.#scrub());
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

  #list(suffix?: string): Promise<StoredBackup[]> {
    const { environment, disks } = this.#deps;
    const paths = disks.working.map(({ path }) => path);
    return listBackups(environment.fs, paths, suffix);
  }

  /** The backups of this cluster. One disk's error does not hide those of the others. */
  async #listEach(): Promise<{ listing: Listing; errors: unknown[] }> {
    const { environment, disks } = this.#deps;
    const listing = new Map<string, StoredBackup[]>();
    const errors: unknown[] = [];
    for (const { id, path } of disks.working) {
      try {
        const all = await listBackups(environment.fs, [path]);
        listing.set(
          id,
          all.filter((one) => this.#isOwn(one, one.kind)),
        );
      } catch (error) {
        errors.push(error);
      }
    }
    return { listing, errors };
  }

  async #uncompared(): Promise<StoredBackup[]> {
    const { listing, errors } = await this.#listEach();
    if (errors.length > 0) throw errors[0];
    return await this.#comparison.uncomparedIn(listing);
  }

  /** Resolves to the disks that it has compared. Rejects if a working disk cannot be listed. */
  async #keepLater(appliedIndex: number): Promise<Listing> {
    const { listing, errors } = await this.#listEach();
    const outcome = await this.#comparison.compare(listing, appliedIndex);
    await this.#comparison.commit(outcome);
    const all = [...listing.values()].flat().sort((a, b) => b.number - a.number);
    await this.#retention.keepLater(all, outcome.later);
    if (errors.length > 0) throw errors[0];
    return listing;
  }

  #isOwn({ kind, cluster }: StoredBackup, wanted: BackupKind): boolean {
    return kind === wanted && this.#deps.clusterId.startsWith(cluster);
  }

  #scrub(): Promise<void> {
    const { working } = this.#deps.disks;
    return this.#scrubs.run(() => allFinished(working.map((disk) => this.#scrubDisk(disk))));
  }

  async #scrubDisk(disk: Disk): Promise<void> {
    const { fs, runtime, scheduler, signal, logger } = this.#deps.environment;
    const task = scheduler.task('metadata-scrub');
    const budget = task.budget('routine', new Throttle(runtime, SCRUB_BYTES_PER_SECOND));
    const scrub = new BackupScrub(fs, (bytes) => budget.take(bytes, signal));
    const report = async ({ path, kind }: StoredBackup, error: unknown): Promise<void> => {
      // A round may have replaced it meanwhile.
      if (signal.aborted || !(await fs.exists(path))) return;
      this.#last.delete(kind);
      const next = 'The next round writes a backup that shares no damaged file. Check that disk';
      const text = `the scrub has found damage in ${path}: ${problemOf(error)}. ${next}`;
      logger.log('error', text, logEvent({ code: 'backup-damaged' }));
    };
    const own = (await listBackups(fs, [disk.path])).filter((one) => this.#isOwn(one, one.kind));
    await task.each(own, (one) =>
      scrub.verify(one.path).catch((error) => this.#order.run(() => report(one, error))),
    );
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
    const { index, fs } = environment;
    const { header, own = [] } = request;
    const level = levelOf(index);
    await index.flush();
    const state: unknown[] = [JSON.stringify({ ...header, createdMs: 0 })];
    for (const database of own) state.push(await database.settle());
    const { appliedIndex } = own[0] ?? {};
    const compared = appliedIndex === undefined ? undefined : await this.#keepLater(appliedIndex);
    const all = await this.#list();
    // A disk that has returned since the comparison must neither get a backup nor lose one.
    const usable = disks.lasting.filter(({ id }) => compared?.has(id) ?? true);
    const earlier = all.filter((one) => this.#isOwn(one, kind));
    const uncompared = await this.#uncompared();
    // A disk with the last backup needs only the changes. The next best has no live metadata.
    const preferenceFor = (disk: Disk): number =>
      backupsOn(disk, earlier)[0]?.number ?? (hasMetadata?.(disk.path) ? -1 : 0);
    const targets = chooseTargets(usable, this.#deps.parity(), preferenceFor);
    if (targets.length === 0) throw new Error('no disk works');

    const last = this.#last.get(kind);
    const isCurrent =
      own.length > 0 &&
      state.every((part, n) => part === last?.state[n]) &&
      targets.every((disk) => backupsOn(disk, earlier)[0]?.path.endsWith(`/${last?.name}`));
    if (last && isCurrent && request.isOptional && (await this.#isComplete(last.name, targets))) {
      last.currentMs = header.createdMs;
      return;
    }

    const [kept] = await this.#list(LATER);
    const number = Math.max(all[0]?.number ?? 0, kept?.number ?? 0) + 1;
    const name = backupNameOf(number, kind, clusterId);
    const sources =
      level >= CHECKPOINT_LEVEL ? await this.#takeCheckpoints(own, targets, earlier) : undefined;
    const instances = new Map<string, object[]>();
    const fill: Fill = (disk, folder) => {
      const [first] = targets as [Disk];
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
      const target = { fs, folder, previous, known, beforeWrite };
      const taken = [...sources.values()];
      instances.set(
        pathOn(disk, name),
        taken.map(({ instance }) => instance),
      );
      const content = { databases: [...sources.keys()], copiedFrom: taken[0]?.copy.path };
      return writeCheckpoint(target, { ...header, ...content, appliedIndex }, sources);
    };
    this.#last.delete(kind);
    const findOutdated = () => this.#retention.outdated(earlier, number, uncompared);
    await this.#replace(targets, name, fill, findOutdated);
    this.#last.set(kind, { name, state, instances, currentMs: header.createdMs });
  }

  /** Undefined unless each database has a checkpoint. All disks get the same files. */
  async #takeCheckpoints(
    own: readonly OwnDatabase[],
    targets: readonly Disk[],
    [previous]: readonly StoredBackup[],
  ): Promise<Sources | undefined> {
    const { fs } = this.#deps.environment;
    // Without that header, the round may only copy more than it had to.
    const header = previous && (await readBackupHeader(fs, previous.path).catch(() => undefined));
    const devices = targets.map(({ report }) => report.device);
    const sources = new Map<OwnDatabase['name'], CheckpointSource>();
    for (const database of own) {
      // Each is later than the one before: see `metadataBackup`.
      if (sources.size > 0) await database.settle();
      const source = chooseSource(await database.checkpoint(), devices, header?.copiedFrom);
      if (source === undefined) return undefined;
      sources.set(database.name, source);
    }
    return sources.size > 0 ? sources : undefined;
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
