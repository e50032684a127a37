import type { Logger } from '../../common/logger.js';
import { createConfiguration, type RaftConfiguration } from '../../protocol/configuration.js';
import { type RaftPeer, RaftPeerRole } from '../../protocol/peer.js';
import { copyFile } from '../../storage/copy-file.js';
import { StorageCorruptedError } from '../../storage/errors.js';
import {
  CONFIGURATION_FILE,
  FETCHING_FILE,
  removeFileDurably,
  SNAPSHOT_CONFIGURATION_FILE,
  writeConfigurationFile,
  writeRecovery,
} from '../../storage/meta/raft-meta-conf.js';
import { joinPath } from '../../storage/paths.js';
import { forkIdentity } from './fork-identity.js';
import { type InspectOptions, inspectStorage, type StorageReport } from './inspect-storage.js';
import { whileLocked } from './locked.js';

export interface RecoverOptions extends InspectOptions {
  readonly logger: Logger;
  /** Goes into the name of the copy of the old configuration. */
  readonly nowText: string;
}

export interface RecoveredGroup {
  readonly configuration: RaftConfiguration;
  readonly before: StorageReport;
  /** The old configuration; undefined when there was no file. */
  readonly copy: string | undefined;
}

/**
 * Gives a group that has lost its majority other members, in the directory of one that is left.
 * Do it at the one that has the latest entry, as the only member: others could outvote it, unless
 * they have copies of the same directory. What only others had is gone, and the group gets
 * another identity, so that members with their old directories are refused.
 *
 * The configuration is marked as one that counts more than those of the log, until a leader of a
 * later term has written one there (spec: storage 3). Rejects with StorageLockedError when a server
 * runs, StorageCorruptedError when it could not start with what is there.
 */
export function recoverGroup(
  rootDirectory: string,
  peers: readonly RaftPeer[],
  options: RecoverOptions,
): Promise<RecoveredGroup> {
  const { fs, logger, nowText } = options;
  return whileLocked(fs, rootDirectory, 'kontiki storage recover', async () => {
    const before = await inspectStorage(rootDirectory, options);
    if (!before.canStart) {
      const [why = 'it is damaged'] = before.problems;
      throw new StorageCorruptedError(rootDirectory, undefined, why);
    }
    const isListener = (peer: RaftPeer) => peer.startupRole === RaftPeerRole.LISTENER;
    const voters = peers.filter((peer) => !isListener(peer));
    const sides = { voters, listeners: peers.filter(isListener) };
    const ends = before.segments.map(({ last }) => last?.index ?? -1);
    const index = Math.max(before.configuration?.index ?? -1, ...ends) + 1;
    const configuration = createConfiguration(sides, undefined, index);
    // Their entries may be of a term that a server has written, but not come to know as its own.
    const terms = before.segments.map(({ last }) => last?.term ?? 0);
    const term = Math.max(1, before.metadata?.term ?? 0, ...terms);
    const current = joinPath(rootDirectory, 'current');
    const old = joinPath(current, CONFIGURATION_FILE);
    const copy = `${old}.before-${nowText}`;
    const hadFile = await fs.exists(old);
    if (hadFile) await copyFile(fs, old, copy);
    for (const name of [SNAPSHOT_CONFIGURATION_FILE, FETCHING_FILE])
      await removeFileDurably(fs, current, name);
    await forkIdentity(current, configuration, term, options);
    await writeRecovery(fs, current, { term, index }, logger);
    await writeConfigurationFile(fs, current, configuration, logger);
    return { configuration, before, copy: hadFile ? copy : undefined };
  });
}
