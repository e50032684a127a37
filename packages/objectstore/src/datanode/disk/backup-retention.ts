/** Decides which backups a new one replaces. */
import { dirname } from 'kontiki/internal';
import { isStoreError, messageOf } from '../../model/errors.js';
import type { ScmClient } from '../../rpc/api/scm-api.js';
import type { Environment } from '../environment.js';
import { LATER, type StoredBackup } from './backup-names.js';

/** Of each kind a node keeps the latest few backups, each on a few of its disks. */
const KEPT_BACKUPS = 3;
const SCM_TIMEOUT_MS = 5000;

interface Dependencies {
  readonly environment: Environment;
  readonly scm: ScmClient;
}

export class BackupRetention {
  readonly #deps: Dependencies;
  /**
   * The latest freeze that this process has met, and the number of its last backup at that time.
   * After a restart it keeps all that it finds, which errs on the safe side.
   */
  #freeze: { readonly id: number; readonly lastNumber: number } | undefined;

  constructor(dependencies: Dependencies) {
    this.#deps = dependencies;
  }

  /**
   * Takes the `later` backups, which have come further than the OM, out of the rotation. The
   * metadata was then put back from an older copy, and only those backups have the later keys. The
   * block indexes that were backed up after them have those keys' blocks, and are kept too (spec:
   * O-30d). Both lists begin with the newest.
   */
  async keepLater(backups: StoredBackup[], later: StoredBackup[]): Promise<void> {
    const { fs, logger } = this.#deps.environment;
    const firstNumber = later.at(-1)?.number ?? Number.POSITIVE_INFINITY;
    const indexes = backups.filter(({ kind, number }) => kind === 'index' && number > firstNumber);
    // The indexes go first, because after a crash only the metadata shows that they are later.
    for (const { path, kind } of [...indexes, ...later]) {
      await fs.rename(path, path + LATER);
      await fs.syncDirectory(dirname(path));
      if (kind === 'index') continue;
      const what = `the metadata is older than its backup, which is kept as ${path}${LATER}`;
      const next =
        'If keys are missing, name it with `restore --from`. Otherwise you may delete it';
      logger.log('error', `${what}. ${next}`);
    }
  }

  /**
   * Ask once the backup with this number has its name. `earlier` begins with the newest. The
   * `uncompared` backups of the metadata stay, each with the next block index (spec: O-30e).
   */
  async outdated(
    earlier: readonly StoredBackup[],
    number: number,
    uncompared: readonly StoredBackup[],
  ): Promise<StoredBackup[]> {
    const numbers = [...new Set(earlier.map((one) => one.number))];
    const held = uncompared.map((backup) =>
      earlier[0]?.kind === 'index' ? numbers.findLast((one) => one > backup.number) : backup.number,
    );
    const kept = [...numbers.slice(0, KEPT_BACKUPS - 1), ...held];
    const older = earlier.filter((one) => !kept.includes(one.number));
    return older.length === 0 ? [] : await this.#withoutFrozen(older, number);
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
}
