import type { Logger } from '../../common/logger.js';
import { createConfiguration } from '../../protocol/configuration.js';
import { IDENTITY_BYTES } from '../../protocol/identity.js';
import { type RaftPeer, RaftPeerRole } from '../../protocol/peer.js';
import type { TermIndex } from '../../protocol/term-index.js';
import { nodeRuntime } from '../../runtime/node-runtime.js';
import type { VirtualFileSystem } from '../../runtime/vfs/types.js';
import { DURABLE_STATE } from '../../statemachine/state-directory.js';
import { StorageExistsError } from '../../storage/errors.js';
import { openStorage } from '../../storage/index.js';
import { writeDatabasePosition } from '../../storage/meta/database-position-file.js';
import { writeIdentityFile } from '../../storage/meta/group-identity-file.js';
import { basename, dirname, join } from '../../storage/paths.js';
import { votersOf } from '../identity/group-identity.js';
import { digestOf } from '../identity/verdict.js';

/** The log begins after it, so a member that joins later gets a copy of the state. */
const POSITION: TermIndex = { term: 1, index: 1 };

/**
 * Creates the storage root of a member of a new group, whose durable state exists already. `write`
 * fills a directory with that state, durably and at the given position, and returns its digest. The
 * group's identity follows from the digest and the peers, so members with other states refuse each
 * other. The root appears by one rename. Rejects with StorageExistsError.
 */
export async function createFromState(
  rootDirectory: string,
  peers: readonly RaftPeer[],
  { fs, logger }: { readonly fs: VirtualFileSystem; readonly logger: Logger },
  write: (directory: string, position: TermIndex) => Promise<string>,
): Promise<void> {
  if (await fs.exists(rootDirectory))
    throw new StorageExistsError(`${rootDirectory} exists already: import only into a new group`);
  const isListener = (peer: RaftPeer) => peer.startupRole === RaftPeerRole.LISTENER;
  const voters = peers.filter((peer) => !isListener(peer));
  const sides = { voters, listeners: peers.filter(isListener) };
  const configuration = createConfiguration(sides, undefined, POSITION.index);
  const volume = `${rootDirectory}.partial`;
  await fs.removeTree(volume);
  try {
    const storage = await openStorage({
      volumes: [volume],
      groupUuid: basename(rootDirectory),
      startupOption: 'FORMAT',
      freeSpaceMinBytes: 0,
      runtime: nodeRuntime(),
      fs,
      logger,
    });
    try {
      const directory = join(storage.stateMachineDirectory, DURABLE_STATE);
      await fs.mkdir(directory, { recursive: true });
      const digest = await write(directory, POSITION);
      for (const path of [directory, storage.stateMachineDirectory, storage.rootDirectory])
        await fs.syncDirectory(path);
      await storage.persistMetadata({ term: POSITION.term, votedFor: undefined });
      await storage.persistConfiguration(configuration);
      await writeDatabasePosition(fs, storage.currentDirectory, POSITION, logger);
      await storage.markDatabase?.();
      const identity = {
        id: digestOf(peers, digest).slice(0, 2 * IDENTITY_BYTES),
        ballot: POSITION.term,
        foundedTerm: 0,
        founders: '',
        isRooted: false,
        isEstablished: true,
        voters: votersOf(configuration),
      };
      await writeIdentityFile(fs, storage.currentDirectory, identity, logger);
    } finally {
      await storage.close();
    }
    await fs.rename(storage.rootDirectory, rootDirectory);
    await fs.syncDirectory(dirname(rootDirectory));
  } finally {
    await fs.removeTree(volume);
  }
}
