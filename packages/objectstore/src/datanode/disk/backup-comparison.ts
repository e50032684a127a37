/**
 * Finds the backups that have come further than the OM (spec: O-30d, O-30e).
 *
 * Clients soon push the OM past such a backup, so a backup from before a startup is compared with
 * the entry that the OM had applied at that startup. If a read error prevents the comparison, a
 * note keeps that entry, across restarts, until the backup can be read or is deleted.
 */
import { readBackupHeader } from '../../db/checkpoint.js';
import { problemOf } from '../../model/errors.js';
import type { Environment } from '../environment.js';
import { DISKS } from '../storage/rows.js';
import type { StoredBackup } from './backup-names.js';
import { type Notes, readNotes, writeNotes } from './uncompared-backups.js';

/** The cluster's backups on each disk that could be listed, by the id of that disk. */
export type Listing = ReadonlyMap<string, readonly StoredBackup[]>;

/** One copy of a backup of the metadata. */
interface Copy {
  readonly backup: StoredBackup;
  readonly key: string;
  /** The entry with which it is compared. */
  readonly bound: number;
  /** Whether `bound` is from a startup, so that the copy must stay until it is compared. */
  readonly isAwaited: boolean;
  /** Undefined if its header cannot be read. */
  readonly isLater: boolean | undefined;
}

export interface Outcome {
  readonly later: StoredBackup[];
  /** The comparisons that are left. */
  readonly uncompared: Notes;
}

const keyOf = (diskId: string, { number }: StoredBackup): string => `${diskId}_${number}`;

/** Another copy speaks for an unreadable one, and so does a newer backup that is not later. */
function verdictOn(copy: Copy, all: readonly Copy[]): boolean | undefined {
  if (copy.isLater !== undefined) return copy.isLater;
  const { number } = copy.backup;
  const peers = all.filter((one) => one.bound === copy.bound && one.isAwaited === copy.isAwaited);
  if (peers.some((one) => one.isLater && one.backup.number === number)) return true;
  const isCleared = peers.some((one) => one.isLater === false && one.backup.number >= number);
  return isCleared ? false : undefined;
}

export class BackupComparison {
  readonly #environment: Environment;
  readonly #folder: string;
  /** Undefined until this process has made its first comparison. */
  #uncompared: Notes | undefined;

  /** `directory` is that of the datanode. */
  constructor(environment: Environment, directory: string) {
    this.#environment = environment;
    this.#folder = `${directory}/uncompared-backups`;
  }

  /** Changes nothing. The caller passes the outcome to `commit`. */
  async compare(listing: Listing, appliedIndex: number): Promise<Outcome> {
    const before = this.#uncompared ?? (await this.#atStartup(appliedIndex));
    const copies: Copy[] = [];
    for (const [diskId, backups] of listing) {
      for (const backup of backups.filter(({ kind }) => kind === 'metadata')) {
        const key = keyOf(diskId, backup);
        const awaited = before.get(key) ?? before.get(diskId);
        const bound = Math.min(awaited ?? appliedIndex, appliedIndex);
        const isLater = await this.#isLater(backup, bound);
        copies.push({ backup, key, bound, isAwaited: awaited !== undefined, isLater });
      }
    }
    const uncompared = new Map(
      [...before].filter(([key]) => !listing.has(key.split('_')[0] as string)),
    );
    const later: StoredBackup[] = [];
    for (const copy of copies) {
      const verdict = verdictOn(copy, copies);
      if (verdict === true) later.push(copy.backup);
      // A later backup needs its note until it is renamed, which may fail.
      if (verdict !== false && copy.isAwaited) uncompared.set(copy.key, copy.bound);
    }
    return { later: later.sort((a, b) => b.number - a.number), uncompared };
  }

  async commit({ uncompared }: Outcome): Promise<void> {
    this.#uncompared = uncompared;
    await writeNotes(this.#environment.fs, this.#folder, uncompared);
  }

  /** The backups of the metadata that may be later, and are still in the rotation. */
  async uncomparedIn(listing: Listing): Promise<StoredBackup[]> {
    const notes = this.#uncompared ?? (await readNotes(this.#environment.fs, this.#folder));
    return [...listing].flatMap(([diskId, backups]) =>
      backups.filter((one) => one.kind === 'metadata' && notes.has(keyOf(diskId, one))),
    );
  }

  /** Every disk awaits a comparison. What an earlier startup has left keeps its lower entry. */
  async #atStartup(appliedIndex: number): Promise<Notes> {
    const { index, fs } = this.#environment;
    const disks = (await index.all(DISKS)).map(([id]) => [id, appliedIndex] as const);
    return new Map([...disks, ...(await readNotes(fs, this.#folder))]);
  }

  async #isLater({ path }: StoredBackup, bound: number): Promise<boolean | undefined> {
    const { fs, logger } = this.#environment;
    try {
      const header = await readBackupHeader(fs, path);
      return (header.appliedIndex ?? -1) > bound;
    } catch (error) {
      logger.log('info', `${path} cannot be compared with the metadata: ${problemOf(error)}`);
      return undefined;
    }
  }
}
