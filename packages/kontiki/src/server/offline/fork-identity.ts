import type { Logger } from '../../common/logger.js';
import { allPeers, type RaftConfiguration } from '../../protocol/configuration.js';
import { IDENTITY_BYTES } from '../../protocol/identity.js';
import type { VirtualFileSystem } from '../../runtime/index.js';
import {
  IDENTITY_FILE,
  readIdentityFile,
  writeIdentityFile,
} from '../../storage/meta/group-identity-file.js';
import { removeFileDurably } from '../../storage/meta/raft-meta-conf.js';
import { votersOf } from '../identity/group-identity.js';
import { digestOf } from '../identity/verdict.js';

/**
 * Gives the group a new identity, because a forced configuration forks its history and the members
 * left behind must be refused. The identity is derived, not random, so that copies of one backup
 * restored with the same peers agree on it.
 */
export async function forkIdentity(
  currentDirectory: string,
  configuration: RaftConfiguration,
  term: number,
  { fs, logger }: { readonly fs: VirtualFileSystem; readonly logger: Logger },
): Promise<void> {
  const old = await readIdentityFile(fs, currentDirectory);
  if (old === undefined || (!old.isEstablished && old.foundedTerm === 0)) {
    // The new members will agree on a random identity.
    await removeFileDurably(fs, currentDirectory, IDENTITY_FILE);
    return;
  }
  // Repeating a recovery before the server has run is idempotent.
  const from = old.recovery?.term === term ? old.recovery.from : old.id;
  const identity = {
    id: digestOf(allPeers(configuration), from).slice(0, 2 * IDENTITY_BYTES),
    ballot: term,
    foundedTerm: 0,
    founders: '',
    isRooted: false,
    isEstablished: true,
    voters: votersOf(configuration),
    recovery: { from, term },
  };
  await writeIdentityFile(fs, currentDirectory, identity, logger);
}
