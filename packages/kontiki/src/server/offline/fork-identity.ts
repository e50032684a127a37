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
 * A forced configuration forks the history, so the group gets another identity, and the members
 * that were left behind are refused. It is derived, not random: the copies of one backup that are
 * restored with the same peers must agree on it.
 */
export async function forkIdentity(
  currentDirectory: string,
  configuration: RaftConfiguration,
  term: number,
  { fs, logger }: { readonly fs: VirtualFileSystem; readonly logger: Logger },
): Promise<void> {
  const old = await readIdentityFile(fs, currentDirectory);
  if (old === undefined || (!old.isEstablished && old.foundedTerm === 0)) {
    // The new members agree on a random one.
    await removeFileDurably(fs, currentDirectory, IDENTITY_FILE);
    return;
  }
  // A recovery that is repeated before a server has run gives what a single one would.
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
