import type { Logger, Runtime } from 'kontiki';
import type { ClusterClient } from '../../client/cluster-client.js';
import { Tasks } from '../../common/tasks.js';
import { FIRST_GUARDED_LEVEL } from '../../db/format.js';
import { RELEASE_LEVEL } from '../../db/levels.js';
import { isStoreError } from '../../model/errors.js';
import { S3_VOLUME } from '../../model/namespace.js';
import type { NodeDirectory } from './node-file.js';

export interface LevelWatchDependencies {
  readonly client: Pick<ClusterClient, 'om'>;
  readonly directory: Pick<NodeDirectory, 'formatVersion' | 'raiseFormat'>;
  readonly runtime: Runtime;
  readonly logger: Logger;
}

const CHECK_MS = 10_000;

/**
 * A node without the OM has no database whose version follows the store's level. So its
 * `node.json` does, and an earlier release refuses to serve as its gateway or its datanode
 * (spec: O-94a).
 */
export function watchLevel(deps: LevelWatchDependencies): { close(): Promise<void> } {
  const { client, directory, runtime, logger } = deps;
  const closer = new AbortController();
  const { signal } = closer;
  const check = async (): Promise<void> => {
    if (directory.formatVersion === RELEASE_LEVEL) return;
    // The next check asks again.
    const reply = await client.om
      .call('lookup', { volume: S3_VOLUME }, { signal })
      .catch((error) => (isStoreError(error, 'Unavailable') ? undefined : Promise.reject(error)));
    const level = Math.min(reply?.level ?? 1, RELEASE_LEVEL);
    if (level >= FIRST_GUARDED_LEVEL) await directory.raiseFormat(level);
  };
  const tasks = new Tasks(runtime, logger, signal);
  tasks.add('note the level of the store', check());
  tasks.every(CHECK_MS, 'note the level of the store', check);
  return {
    close() {
      closer.abort();
      return tasks.settled();
    },
  };
}
