import { messageOf } from '../../common/errors.js';
import type { Runtime } from '../../common/runtime.js';
import type { VirtualFileSystem } from '../../runtime/index.js';
import { type StoredIdentity, writeIdentityFile } from '../../storage/meta/group-identity-file.js';
import {
  otherHistoryError,
  type StoredLineage,
  writeLineageFile,
  writeOtherHistoryFile,
} from '../../storage/meta/lineage-file.js';
import { GroupIdentity } from './group-identity.js';
import { IdentityGuard, type IdentityGuardDependencies } from './identity-guard.js';
import { IdentityStore } from './identity-store.js';
import { OwnLineage } from './own-lineage.js';

type GuardOptions = Omit<IdentityGuardDependencies, 'clock' | 'nowMs' | 'stop' | 'written'>;

export interface OpenIdentityOptions extends GuardOptions {
  readonly runtime: Runtime;
  readonly fileSystem: VirtualFileSystem;
  /** Where the identity is kept; undefined for a log in memory, whose history ends with it. */
  readonly directory: string | undefined;
  readonly stored: StoredIdentity | undefined;
  readonly storedLineage: StoredLineage | undefined;
  /** The log has metadata entries, which record the commit index. */
  readonly logsCommits: boolean;
  fail(error: Error): void;
}

/** The identity and the lineage of a division, behind their guard. */
export function openIdentity(options: OpenIdentityOptions): IdentityGuard {
  const { engine, logger, runtime, fileSystem, directory, fail, logsCommits } = options;
  const write = async (identity: StoredIdentity): Promise<void> => {
    if (directory !== undefined) await writeIdentityFile(fileSystem, directory, identity, logger);
  };
  const { random, clock } = runtime;
  const identity = new GroupIdentity({ engine, logger, random, write, fail }, options.stored);
  const lineages = new IdentityStore<StoredLineage>({
    // The file only adds evidence, and the next write repeats all of it, so the member goes on.
    write: async (lineage) => {
      if (directory === undefined) return;
      await writeLineageFile(fileSystem, directory, lineage, logger).catch((error: unknown) => {
        logger.log('warn', `the lineage of the log was not saved: ${messageOf(error)}`, { error });
      });
    },
    onDurable: () => undefined,
    fail,
  });
  const save = (lineage: StoredLineage) => lineages.save(lineage);
  const lineage = new OwnLineage(
    { engine, random, clock, logsCommits, save },
    options.storedLineage,
  );
  let recorded: Promise<void> | undefined;
  const record = async (reason: string): Promise<void> => {
    if (directory === undefined) return;
    await writeOtherHistoryFile(fileSystem, directory, reason, logger).catch((error: unknown) => {
      const text = 'after a restart, this member runs until it meets the leader again';
      logger.log('error', `the other history was not recorded: ${messageOf(error)}; ${text}`);
    });
  };
  return new IdentityGuard(identity, lineage, {
    ...options,
    clock,
    nowMs: () => clock.nowMs(),
    stop: (reason) => {
      recorded ??= record(reason);
      fail(otherHistoryError(reason));
    },
    written: async () => {
      await Promise.all([recorded, lineages.close()]);
    },
  });
}
