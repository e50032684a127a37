import type { Runtime } from '../../common/runtime.js';
import type { VirtualFileSystem } from '../../runtime/index.js';
import { type StoredIdentity, writeIdentityFile } from '../../storage/meta/group-identity-file.js';
import { GroupIdentity } from './group-identity.js';
import { IdentityGuard, type IdentityGuardDependencies } from './identity-guard.js';

export interface OpenIdentityOptions extends Omit<IdentityGuardDependencies, 'clock' | 'nowMs'> {
  readonly runtime: Runtime;
  readonly fileSystem: VirtualFileSystem;
  /** Where the identity is kept; undefined for a log in memory, whose history ends with it. */
  readonly directory: string | undefined;
  readonly stored: StoredIdentity | undefined;
  fail(error: Error): void;
}

/** The identity of a division, behind its guard. */
export function openIdentity(options: OpenIdentityOptions): IdentityGuard {
  const { engine, logger, runtime, fileSystem, directory, fail } = options;
  const write = async (identity: StoredIdentity): Promise<void> => {
    if (directory !== undefined) await writeIdentityFile(fileSystem, directory, identity, logger);
  };
  const { random, clock } = runtime;
  const identity = new GroupIdentity({ engine, logger, random, write, fail }, options.stored);
  return new IdentityGuard(identity, { ...options, clock, nowMs: () => clock.nowMs() });
}
