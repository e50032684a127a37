import { NULL_LOGGER } from 'kontiki';
import { DEFAULT_DATANODE_SETTINGS } from '../../datanode/index.js';
import type { Platform } from '../platform.js';
import { NodeDirectory } from '../startup/node-file.js';
import type { RestoreRequest } from './restore-plan.js';

export type StoppedNode = Pick<RestoreRequest, 'directory' | 'disks' | 'from' | 'signal'>;

/** Opens whatever is left of the directory of a node that is stopped, or waits for drives. */
export function openStopped(platform: Platform, node: StoppedNode): Promise<NodeDirectory> {
  return NodeDirectory.open({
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
  });
}
