import { messageOf } from '../../common/errors.js';
import type { Logger } from '../../common/logger.js';
import type { Runtime, Timer } from '../../common/runtime.js';
import { SparseWarnings } from '../../common/sparse-warnings.js';
import type { VirtualFileSystem } from '../../runtime/index.js';
import { DURABLE_STATE } from '../../statemachine/state-directory.js';
import type { StateMachine } from '../../statemachine/types.js';
import { putFile } from '../../storage/atomic-file.js';
import { basename, join } from '../../storage/paths.js';
import {
  type BackupReply,
  POLL_MS,
  REQUEST_NAME,
  replyName,
  SILENT_POLLS,
} from '../../storage/snapshot/backup-request.js';
import type { RaftStorage } from '../../storage/types.js';
import type { LogPurger } from './log-purger.js';
import type { SnapshotSource } from './snapshot-source.js';

/** What `BackupCopies` uses of its division. */
export interface BackupCopiesDependencies {
  readonly fileSystem: VirtualFileSystem;
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly stateMachine: StateMachine;
  readonly storage: Pick<RaftStorage, 'stateMachineDirectory' | 'temporaryDirectory'>;
}

interface Backup {
  readonly files: AbortController;
  readonly releaseLog: () => void;
  /** Set when the copy has ended, until it is in its file. */
  reply: BackupReply | undefined;
  silentPolls: number;
}

/** Copies a durable state for online backups. `backup-request.ts` describes the protocol. */
export class BackupCopies {
  readonly #deps: BackupCopiesDependencies;
  readonly #source: Pick<SnapshotSource, 'open'>;
  readonly #purger: Pick<LogPurger, 'hold'>;
  readonly #warnings: SparseWarnings;
  readonly #backups = new Map<string, Backup>();
  #polling: Promise<void> | undefined;
  #timer: Timer | undefined;
  #isEnded = false;

  constructor(
    deps: BackupCopiesDependencies,
    source: Pick<SnapshotSource, 'open'>,
    purger: Pick<LogPurger, 'hold'>,
  ) {
    this.#deps = deps;
    this.#source = source;
    this.#purger = purger;
    this.#warnings = new SparseWarnings(deps.logger, deps.runtime.clock);
  }

  start(): void {
    const { fileSystem, stateMachine, storage } = this.#deps;
    if (stateMachine.durableApi === undefined) return;
    this.#run(async () => {
      // A state that lies outside the storage directory is no part of a backup.
      if (await fileSystem.exists(join(storage.stateMachineDirectory, DURABLE_STATE)))
        await this.#poll();
      else this.#isEnded = true;
    });
  }

  async close(): Promise<void> {
    this.#isEnded = true;
    this.#timer?.cancel();
    await this.#polling;
    for (const { files } of this.#backups.values()) files.abort();
  }

  #run(step: () => Promise<void>): void {
    this.#polling = step()
      .catch((error) => this.#warnings.warn(`cannot serve online backups: ${messageOf(error)}`))
      .then(() => {
        const next = (): void => this.#run(() => this.#poll());
        if (!this.#isEnded) this.#timer = this.#deps.runtime.timers.schedule(POLL_MS, next, true);
      });
  }

  async #poll(): Promise<void> {
    const { fileSystem, logger } = this.#deps;
    const directory = this.#deps.storage.temporaryDirectory;
    for (const [id, backup] of this.#backups) {
      if (++backup.silentPolls > SILENT_POLLS) {
        this.#backups.delete(id);
        backup.files.abort();
        backup.releaseLog();
        await fileSystem.removeTree(join(directory, replyName(id)));
      } else if (backup.reply !== undefined) {
        const content = Buffer.from(JSON.stringify(backup.reply));
        await putFile(fileSystem, directory, replyName(id), content, logger);
        backup.reply = undefined;
      }
    }
    if (!(await fileSystem.exists(directory)))
      await fileSystem.mkdir(directory, { recursive: false });
    for (const { name } of await fileSystem.list(directory)) {
      const id = REQUEST_NAME.exec(name)?.[1];
      if (id === undefined || this.#isEnded) continue;
      (this.#backups.get(id) ?? this.#begin(id)).silentPolls = 0;
      await fileSystem.removeTree(join(directory, name));
    }
  }

  #begin(id: string): Backup {
    const files = new AbortController();
    const releaseLog = this.#purger.hold();
    const backup: Backup = { files, releaseLog, reply: undefined, silentPolls: 0 };
    this.#backups.set(id, backup);
    this.#deps.logger.log('info', 'copying the state for a backup');
    this.#source.open(files.signal, true).then(
      ({ directory }) => {
        backup.reply = { name: basename(directory) };
      },
      (error) => {
        // The part that was written may have filled the disk.
        files.abort();
        backup.reply = { error: messageOf(error) };
      },
    );
    return backup;
  }
}
