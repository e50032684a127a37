import { Semaphore } from 'kontiki/internal';
import { codeOf, contentOf, writeFile } from '../../common/files.js';
import { loopSize } from '../../common/loop-size.js';
import { allFinished } from '../../common/tasks.js';
import {
  type BackupHeader,
  type BackupPage,
  BackupReader,
  encodeBackup,
  verifyBackup,
} from '../../db/backup-file.js';
import { isStoreError, messageOf, StoreError } from '../../model/errors.js';
import { type Finding, finding } from '../../model/findings.js';
import { domainsAmong } from '../../rpc/api/drives.js';
import type { BackupKind } from '../../rpc/api/node-api.js';
import type { ScmClient } from '../../rpc/api/scm-api.js';
import type { BackupStorage } from '../../rpc/role.js';
import type { Environment } from '../environment.js';
import { backupFolderOf, backupNameOf, listBackups, type StoredBackup } from './backup-names.js';
import type { Disk } from './disk.js';
import { assertMounted } from './disk-identity.js';
import type { Disks } from './disks.js';

/** Of each kind a node keeps the latest few backups, each on a few of its disks. */
const KEPT_BACKUPS = 3;
const MIN_COPIES = 2;
const SCM_TIMEOUT_MS = 5000;
const PAGE_ROWS = loopSize(4096, 7);

export interface DiskBackupsDependencies {
  readonly environment: Environment;
  readonly disks: Disks;
  readonly clusterId: string;
  readonly scm: ScmClient;
  /** How many drives the node's data survives the loss of. */
  parity(): number;
}

type Target = Pick<Disk, 'freeBytes' | 'isPrompt' | 'report'>;

/** One more disk than `parity`, each on a drive of its own if there are several (spec: O-97). */
export function chooseTargets<One extends Target>(disks: readonly One[], parity: number): One[] {
  const nameOf = domainsAmong(disks.map(({ report }) => report));
  const withSpace = disks.filter(({ freeBytes }) => freeBytes > 0);
  // A backup may still fit into the reserve of a full disk.
  if (withSpace.length === 0) return disks.slice(0, 1);
  withSpace.sort((a, b) => Number(b.isPrompt) - Number(a.isPrompt) || b.freeBytes - a.freeBytes);
  const names = withSpace.map(({ report }) => nameOf(report));
  const apart = withSpace.filter((_, n) => names.indexOf(names[n] as string) === n);
  return apart.slice(0, Math.max(MIN_COPIES, parity + 1));
}

/** Keeps backups of the metadata beside the blocks, so that the disks alone can restore a store. */
export class DiskBackups implements BackupStorage {
  readonly #deps: DiskBackupsDependencies;
  readonly #order = new Semaphore(1);
  readonly #failures = new Map<BackupKind, string>();
  /**
   * The latest freeze that this process has met, and the number of its last backup at that time.
   * After a restart it keeps all that it finds, which errs on the safe side.
   */
  #freeze: { readonly id: number; readonly lastNumber: number } | undefined;

  constructor(dependencies: DiskBackupsDependencies) {
    this.#deps = dependencies;
  }

  storeMetadata(bytes: AsyncIterable<Uint8Array>): Promise<void> {
    return this.#inTurn('metadata', bytes);
  }

  storeIndex(header: Omit<BackupHeader, 'databases'>): Promise<void> {
    return this.#inTurn(
      'index',
      encodeBackup({ ...header, databases: ['datanode'] }, this.#rows()),
    );
  }

  forgetMetadataFailure(): void {
    this.#failures.delete('metadata');
  }

  async latest(): Promise<BackupHeader | undefined> {
    const [latest] = (await this.#list()).filter((one) => this.#isOwn(one, 'metadata'));
    if (latest === undefined) return undefined;
    await using reader = await BackupReader.open(this.#deps.environment.fs, latest.path);
    return await reader.header();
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
    const { index } = this.#deps.environment;
    await index.flush();
    const records = index.records();
    try {
      for (let rows = await records.next(PAGE_ROWS); rows.length > 0; ) {
        yield { database: 'datanode', rows };
        rows = await records.next(PAGE_ROWS);
      }
    } finally {
      await records.close();
    }
  }

  #inTurn(kind: BackupKind, bytes: AsyncIterable<Uint8Array>): Promise<void> {
    const stored = this.#order
      .run(() => this.#store(kind, bytes))
      .then(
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

  /** A disk keeps its backups until the new one is durable and verified on it (spec: O-30). */
  async #store(kind: BackupKind, bytes: AsyncIterable<Uint8Array>): Promise<void> {
    const { environment, disks, clusterId } = this.#deps;
    const earlier = await this.#list();
    const number = (earlier[0]?.number ?? 0) + 1;
    const name = backupNameOf(number, kind, clusterId);
    const [first, ...others] = chooseTargets(disks.lasting, this.#deps.parity());
    if (first === undefined) throw new Error('no disk works');
    const own = earlier.filter((one) => this.#isOwn(one, kind));
    const kept = [...new Set(own.map((one) => one.number))].slice(0, KEPT_BACKUPS - 1);
    const path = await this.#write(first, name, bytes);
    const older = own.filter((one) => !kept.includes(one.number));
    const outdated = older.length === 0 ? [] : await this.#withoutFrozen(older, number);
    await this.#prune(first, outdated);
    // A disk that fails must not cost the other disks their copies.
    await allFinished(
      others.map(async (disk) => {
        await this.#write(disk, name, contentOf(environment.fs, path));
        await this.#prune(disk, outdated);
      }),
    );
  }

  /**
   * A freeze keeps the blocks of deleted keys, which only the backups from before it name. Those
   * stay until it ends, while later ones are replaced as usual, so that a long freeze does not fill
   * the disks with them (spec: O-97a). The SCM is asked, since a heartbeat may be out of date.
   */
  async #withoutFrozen(backups: StoredBackup[], lastNumber: number): Promise<StoredBackup[]> {
    const id = await this.#freezeId().catch((error) => {
      if (!isStoreError(error)) throw error;
      const text = `no backup is removed, as the store may be frozen: ${messageOf(error)}`;
      this.#deps.environment.logger.log('info', text);
      return 'unknown' as const;
    });
    if (id === 'unknown') return [];
    if (id !== this.#freeze?.id) this.#freeze = id === undefined ? undefined : { id, lastNumber };
    return backups.filter(({ number }) => number > (this.#freeze?.lastNumber ?? 0));
  }

  async #freezeId(): Promise<number | undefined> {
    const { scm, environment } = this.#deps;
    const options = { timeoutMs: SCM_TIMEOUT_MS, signal: environment.signal };
    try {
      return (await scm.call('getFreeze', {}, options)).freezeId;
    } catch (error) {
      if (!isStoreError(error, 'NotSupported')) throw error;
      // Release 0.2.0 does not number its freezes.
      return (await scm.call('getStatus', {}, options)).isFrozen ? 0 : undefined;
    }
  }

  async #prune(disk: Disk, outdated: readonly StoredBackup[]): Promise<void> {
    const folder = `${backupFolderOf(disk.path)}/`;
    for (const { path } of outdated) {
      if (path.startsWith(folder)) await this.#deps.environment.files.remove(path);
    }
  }

  async #write(disk: Disk, name: string, bytes: AsyncIterable<Uint8Array>): Promise<string> {
    const { fs, files, signal } = this.#deps.environment;
    await assertMounted(fs, disk);
    const folder = backupFolderOf(disk.path);
    // The metadata has the secrets of the access keys.
    if (!(await fs.exists(folder))) await fs.mkdir(folder, { recursive: false, mode: 0o700 });
    await fs.syncDirectory(disk.path);
    const unfinished = `${folder}/unfinished`;
    const path = `${folder}/${name}`;
    try {
      await writeFile(fs, unfinished, async (append) => {
        for await (const part of bytes) {
          signal.throwIfAborted();
          disk.take(part.length);
          await append(part);
        }
      });
      await verifyBackup(fs, unfinished);
      await fs.rename(unfinished, path);
      await fs.syncDirectory(folder);
      return path;
    } finally {
      await files.remove(unfinished);
    }
  }
}
