import { Semaphore } from 'kontiki/internal';
import { codeOf, contentOf, writeFile } from '../../common/files.js';
import {
  type BackupHeader,
  type BackupPage,
  BackupReader,
  encodeBackup,
  verifyBackup,
} from '../../db/backup-file.js';
import { messageOf, StoreError } from '../../model/errors.js';
import { type Finding, finding } from '../../model/findings.js';
import type { BackupKind } from '../../rpc/api/node-api.js';
import type { BackupStorage } from '../../rpc/role.js';
import type { Environment } from '../environment.js';
import { backupFolderOf, backupNameOf, listBackups, type StoredBackup } from './backup-names.js';
import type { Disk } from './disk.js';
import { assertMounted } from './disk-identity.js';
import type { Disks } from './disks.js';

/** Of each kind a node keeps the latest few backups, each on a few of its disks. */
const KEPT_BACKUPS = 3;
const MAX_DISKS = 2;
const PAGE_ROWS = 4096;

export interface DiskBackupsDependencies {
  readonly environment: Environment;
  readonly disks: Disks;
  readonly clusterId: string;
}

/** Keeps backups of the metadata beside the blocks, so that the disks alone can restore a store. */
export class DiskBackups implements BackupStorage {
  readonly #deps: DiskBackupsDependencies;
  readonly #order = new Semaphore(1);
  readonly #failures = new Map<BackupKind, string>();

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

  async latestMs(): Promise<number | undefined> {
    const [latest] = (await this.#list()).filter((one) => this.#isOwn(one, 'metadata'));
    if (latest === undefined) return undefined;
    await using reader = await BackupReader.open(this.#deps.environment.fs, latest.path);
    return (await reader.header()).createdMs;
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
    const name = backupNameOf((earlier[0]?.number ?? 0) + 1, kind, clusterId);
    const [first, ...others] = disks.lasting
      .sort((a, b) => b.freeBytes - a.freeBytes)
      .slice(0, MAX_DISKS);
    if (first === undefined) throw new Error('no disk works');
    const own = earlier.filter((one) => this.#isOwn(one, kind));
    const kept = [...new Set(own.map(({ number }) => number))].slice(0, KEPT_BACKUPS - 1);
    const outdated = own.filter(({ number }) => !kept.includes(number));
    const path = await this.#write(first, name, bytes);
    await this.#prune(first, outdated);
    for (const disk of others.filter(({ freeBytes }) => freeBytes > 0)) {
      await this.#write(disk, name, contentOf(environment.fs, path));
      await this.#prune(disk, outdated);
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
