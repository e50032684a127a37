import type { Logger, Runtime } from 'kontiki';
import type { ClusterClient } from '../../client/cluster-client.js';
import { Tasks } from '../../common/tasks.js';
import { within } from '../../common/time.js';
import { FIRST_GUARDED_LEVEL } from '../../db/format.js';
import { RELEASE_LEVEL } from '../../db/levels.js';
import { isStoreError } from '../../model/errors.js';
import { S3_VOLUME } from '../../model/namespace.js';
import type { DatanodeRole } from '../../rpc/role.js';
import type { NodeDirectory } from './node-file.js';

export interface LevelWatchDependencies {
  readonly client: Pick<ClusterClient, 'om'>;
  /** Undefined on a node with the OM. */
  readonly directory: Pick<NodeDirectory, 'formatVersion' | 'raiseFormat'> | undefined;
  readonly datanode: Pick<DatanodeRole, 'level' | 'raiseLevel'> | undefined;
  readonly runtime: Runtime;
  readonly logger: Logger;
}

export interface LevelWatch {
  /** Asks the OM now, and waits a little for its reply. */
  hurry(): Promise<void>;
  close(): Promise<void>;
}

const CHECK_MS = 10_000;
const WAIT_MS = 1000;

/**
 * A node without the OM has no database whose version follows the store's level. So its
 * `node.json` does, and an earlier release refuses to serve as its gateway or its datanode
 * (spec: O-94a). The datanode of any node learns the level here too (spec: O-94b).
 */
export function watchLevel(deps: LevelWatchDependencies): LevelWatch {
  const { client, directory, datanode, runtime, logger } = deps;
  const closer = new AbortController();
  const { signal } = closer;
  const check = async (): Promise<void> => {
    const known = [directory?.formatVersion, datanode?.level];
    if (known.every((level) => level === undefined || level === RELEASE_LEVEL)) return;
    // The next check asks again.
    const reply = await client.om
      .call('lookup', { volume: S3_VOLUME }, { signal })
      .catch((error) => (isStoreError(error, 'Unavailable') ? undefined : Promise.reject(error)));
    const level = Math.min(reply?.level ?? 1, RELEASE_LEVEL);
    if (level >= FIRST_GUARDED_LEVEL) await directory?.raiseFormat(level);
    datanode?.raiseLevel(level);
  };
  const tasks = new Tasks(runtime, logger, signal);
  tasks.add('note the level of the store', check());
  tasks.every(CHECK_MS, 'note the level of the store', check);
  return {
    async hurry() {
      tasks.add('note the level of the store', check());
      await within(runtime, WAIT_MS, tasks.settled());
    },
    close() {
      closer.abort();
      return tasks.settled();
    },
  };
}
