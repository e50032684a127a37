import { NULL_LOGGER } from 'kontiki';
import { backoffMs, sleep } from '../../common/time.js';
import { DEFAULT_DATANODE_SETTINGS } from '../../datanode/index.js';
import { PlaceInUse } from '../../mirror/place.js';
import { Places } from '../../mirror/places.js';
import type { Platform } from '../platform.js';
import { NodeDirectory } from '../startup/node-file.js';
import type { RestoreRequest } from './restore-plan.js';

export type StoppedNode = Pick<RestoreRequest, 'directory' | 'disks' | 'from' | 'signal'>;

/**
 * A node that waits for drives locks its `--dir` during each attempt to start, and then pauses for
 * a second. A node that keeps a lock for this long is taken to be running.
 */
const LOCK_WAIT_MS = 10_000;

/** Opens whatever is left of the directory of a node that is stopped, or waits for drives. */
export async function openStopped(platform: Platform, node: StoppedNode): Promise<NodeDirectory> {
  const { runtime } = platform;
  const options = {
    platform,
    directory: node.directory,
    disks: node.disks ?? [],
    timeoutMs: DEFAULT_DATANODE_SETTINGS.diskTimeoutMs,
    logger: NULL_LOGGER,
    signal: node.signal,
    // The call that meets the failure rejects.
    onFailure: () => undefined,
    mayBeBroken: true,
    needsFolders: node.from === undefined,
  };
  const places = new Places(options);
  const endMs = runtime.clock.nowMs() + LOCK_WAIT_MS;
  for (let attempt = 0; ; attempt++) {
    const isLast = runtime.clock.nowMs() >= endMs;
    try {
      return await NodeDirectory.open({ ...options, places });
    } catch (error) {
      if (isLast || !(error instanceof PlaceInUse)) throw error;
    }
    await sleep(runtime, backoffMs(attempt), node.signal);
  }
}
