import { StoreError } from '../model/errors.js';
import type { DatanodeRole } from '../rpc/role.js';
import { Datanode, type DatanodeContext } from './datanode.js';
import { type DatanodeSettings, DEFAULT_DATANODE_SETTINGS } from './settings.js';

export type { DatanodeContext } from './datanode.js';
export { type DiskIdentity, isEmptyDisk, readDiskIdentity } from './disk/disk-identity.js';
export { DATANODE_METRICS } from './metrics.js';
export { type DatanodeSettings, DEFAULT_DATANODE_SETTINGS } from './settings.js';

/** These may be 0. */
const OPTIONAL_AMOUNTS = new Set([
  'diskReserveBytes',
  'followerCacheBytes',
  'compactionDelayMs',
  'portThreads',
]);
const MAX_PORT_THREADS = 16;

function settingsOf(given: Partial<DatanodeSettings> | undefined): DatanodeSettings {
  const settings = { ...DEFAULT_DATANODE_SETTINGS, ...given };
  for (const [name, usual] of Object.entries(DEFAULT_DATANODE_SETTINGS)) {
    const value = settings[name as keyof DatanodeSettings];
    const least = OPTIONAL_AMOUNTS.has(name) ? 0 : 1;
    if (typeof value === typeof usual && (typeof value === 'boolean' || value >= least)) continue;
    const wanted = typeof usual === 'boolean' ? 'true or false' : `a number of at least ${least}`;
    const text = `the datanode setting ${name} must be ${wanted}, not ${value}`;
    throw new StoreError('InvalidConfiguration', text);
  }
  const { portThreads } = settings;
  if (!Number.isInteger(portThreads) || portThreads > MAX_PORT_THREADS) {
    const wanted = `a whole number from 0 to ${MAX_PORT_THREADS}`;
    const text = `the datanode setting portThreads must be ${wanted}, not ${portThreads}`;
    throw new StoreError('InvalidConfiguration', text);
  }
  return settings;
}

/** Starts a datanode. It does not wait for the SCM. */
export async function startDatanode(context: DatanodeContext): Promise<DatanodeRole> {
  if (context.disks.length === 0 && context.defaultDisk === undefined) {
    throw new StoreError('InvalidConfiguration', 'a datanode needs at least one data directory');
  }
  const settings = settingsOf(context.settings);
  return Datanode.start(context, settings);
}
export { LATER, listBackups } from './disk/backup-names.js';
export { reconcileIndex } from './start/index-restore.js';
export { INDEX_FORMAT, INDEX_ID, INDEX_RESIDENT } from './storage/rows.js';
export type { ChecksumPlatform } from './threads/checksum-jobs.js';
