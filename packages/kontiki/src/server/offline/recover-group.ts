import type { Logger } from '../../common/logger.js';
import { createConfiguration, type RaftConfiguration } from '../../protocol/configuration.js';
import { type RaftPeer, RaftPeerRole } from '../../protocol/peer.js';
import { copyFile } from '../../storage/copy-file.js';
import { StorageCorruptedError } from '../../storage/errors.js';
import { OTHER_HISTORY_FILE } from '../../storage/meta/lineage-file.js';
import {
  CONFIGURATION_FILE,
  FETCHING_FILE,
  removeFileDurably,
  SNAPSHOT_CONFIGURATION_FILE,
  writeConfigurationFile,
  writeRecovery,
} from '../../storage/meta/raft-meta-conf.js';
import { join } from '../../storage/paths.js';
import { forkIdentity } from './fork-identity.js';
import { type InspectOptions, inspectForRecovery, type StorageReport } from './inspect-storage.js';
import { whileLocked } from './locked.js';

export interface RecoverOptions extends InspectOptions {
  readonly logger: Logger;
  /** A timestamp for the file name of the old configuration's backup. */
  readonly nowText: string;
}

export interface RecoveredGroup {
  readonly configuration: RaftConfiguration;
  readonly before: StorageReport;
  /** The path of the old configuration's backup; undefined if there was no file. */
  readonly copy: string | undefined;
}

/**
 * Forces a new configuration on a group that has lost its quorum, in the directory of a surviving
 * member. Run it on the member with the latest entry and make that the only member: others could
 * outvote it, unless they have copies of the same directory. Entries that only other members had
 * are lost. The group gets a new identity, so that members with their old directories are refused.
 *
 * The forced configuration overrides those in the log until a leader of a later term has logged one
 * (spec: storage 3). Rejects with StorageLockedError if a server is running, and
 * StorageCorruptedError if a server could not start from the directory.
 */
export function recoverGroup(
  rootDirectory: string,
  peers: readonly RaftPeer[],
  options: RecoverOptions,
): Promise<RecoveredGroup> {
  const { fs, logger, nowText } = options;
  return whileLocked(fs, rootDirectory, 'kontiki storage recover', async () => {
    const before = await inspectForRecovery(rootDirectory, options);
    if (!before.canStart) {
      const [why = 'it is corrupt'] = before.problems;
      throw new StorageCorruptedError(rootDirectory, undefined, why);
    }
    const isListener = (peer: RaftPeer) => peer.startupRole === RaftPeerRole.LISTENER;
    const voters = peers.filter((peer) => !isListener(peer));
    const sides = { voters, listeners: peers.filter(isListener) };
    const ends = before.segments.map(({ last }) => last?.index ?? -1);
    const index = Math.max(before.configuration?.index ?? -1, ...ends) + 1;
    const configuration = createConfiguration(sides, undefined, index);
    // The log may contain entries of a term that the server has not yet persisted in its metadata.
    const terms = before.segments.map(({ last }) => last?.term ?? 0);
    const term = Math.max(1, before.metadata?.term ?? 0, ...terms);
    const current = join(rootDirectory, 'current');
    const old = join(current, CONFIGURATION_FILE);
    const copy = `${old}.before-${nowText}`;
    const hadFile = await fs.exists(old);
    if (hadFile) await copyFile(fs, old, copy);
    for (const name of [SNAPSHOT_CONFIGURATION_FILE, FETCHING_FILE])
      await removeFileDurably(fs, current, name);
    await forkIdentity(current, configuration, term, options);
    await writeRecovery(fs, current, { term, index }, logger);
    await writeConfigurationFile(fs, current, configuration, logger);
    // The operator has chosen this member's history, and the new identity keeps the other out.
    await removeFileDurably(fs, current, OTHER_HISTORY_FILE);
    return { configuration, before, copy: hadFile ? copy : undefined };
  });
}
