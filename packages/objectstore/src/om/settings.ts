import { StoreError } from '../model/errors.js';
import { DAY_MS } from '../model/lifecycle.js';

/** The settings of the OM, the role that holds the volumes, buckets and keys. */
export interface OmSettings {
  /** How long an open key lasts without a renewal. */
  readonly openKeyMs: number;
  /** The same for Ozone's clients, which cannot renew. */
  readonly longLivedOpenKeyMs: number;
  /** How long a lease of block ids lasts. */
  readonly leaseMs: number;
  /** How long the blocks of a deleted or overwritten key stay readable. */
  readonly deletionGraceMs: number;
  /** The pause between two rounds of expiry and block deletion. */
  readonly maintenanceIntervalMs: number;
  /** The rows that one log entry of background work examines. */
  readonly maintenanceStepRows: number;
  /** The pause between two lifecycle sweeps; at most half of `dayMs` is used. */
  readonly lifecycleIntervalMs: number;
  /** The length of a day in lifecycle rules. */
  readonly dayMs: number;
  /** Clocks that differ by no more than this agree. `status` names one that is further off. */
  readonly clockToleranceMs: number;
  /** The only member of an OM holds back deletion when its clock jumps by more than this. */
  readonly clockJumpMs: number;
  /** The smallest size of each part of a multipart upload but the last. */
  readonly minPartBytes: number;
  /** How many block ids are reserved from the SCM at a time. */
  readonly blockIdStock: number;
  /** How long the SCM's list of writable containers is reused. */
  readonly containerCacheMs: number;
  /** How long a call to the SCM may take. */
  readonly scmTimeoutMs: number;
  /** How often, at most, the members compare their state. Give all members the same value. */
  readonly digestIntervalMs?: number;
  /** How often the metadata is backed up to the disks of the datanodes; 0 turns that off. */
  readonly backupIntervalMs?: number;
  /** How long the bytes of tiny objects gather in the OM before they are moved to blocks. */
  readonly inlineDelayMs?: number;
  /** While the OM holds this many such bytes, tiny objects are written to blocks at once. */
  readonly maxInlineBytes?: number;
  /** How long after its writer's last call the lease of a synced file cannot be recovered. */
  readonly leaseSoftLimitMs?: number;
  /** How long a checkpoint stays in the trash of Ozone's clients; with 0 it stays for ever. */
  readonly trashIntervalMs?: number;
  /** How long deleted files gather before they become a checkpoint; 0 means the trash interval. */
  readonly trashCheckpointMs?: number;
  /** How long a multipart upload stays without a new part; 0 is for ever. See also `server`. */
  readonly abandonedUploadMs?: number;
  /** How long the service accounts of a provider's user work after that user's last sign-in. */
  readonly signInKeysMs?: number;
}

export const DEFAULT_OM_SETTINGS: Required<OmSettings> = {
  openKeyMs: 10 * 60_000,
  longLivedOpenKeyMs: 7 * DAY_MS,
  leaseMs: 5 * 60_000,
  deletionGraceMs: 15 * 60_000,
  maintenanceIntervalMs: 1000,
  maintenanceStepRows: 1000,
  lifecycleIntervalMs: 60 * 60_000,
  dayMs: DAY_MS,
  clockToleranceMs: 10_000,
  clockJumpMs: 15 * 60_000,
  minPartBytes: 5 * 1024 * 1024,
  blockIdStock: 10_000,
  containerCacheMs: 1000,
  scmTimeoutMs: 5000,
  digestIntervalMs: 60 * 60_000,
  backupIntervalMs: 15 * 60_000,
  inlineDelayMs: 200,
  maxInlineBytes: 16 * 1024 * 1024,
  leaseSoftLimitMs: 60_000,
  trashIntervalMs: 0,
  trashCheckpointMs: 0,
  abandonedUploadMs: 0,
  signInKeysMs: 30 * 86_400_000,
};

const MAY_BE_ZERO = new Set([
  'deletionGraceMs',
  'minPartBytes',
  'containerCacheMs',
  'backupIntervalMs',
  'maxInlineBytes',
  'leaseSoftLimitMs',
  'trashIntervalMs',
  'trashCheckpointMs',
  'abandonedUploadMs',
]);

/** Fills in the defaults. Fails with `InvalidConfiguration`. */
export function omSettings(given: Partial<OmSettings> = {}): OmSettings {
  const settings = { ...DEFAULT_OM_SETTINGS, ...given };
  for (const [name, value] of Object.entries(settings)) {
    const least = MAY_BE_ZERO.has(name) ? 0 : 1;
    if (!Number.isSafeInteger(value) || value < least) {
      const message = `the OM setting ${name} is ${value}: give a whole number from ${least}`;
      throw new StoreError('InvalidConfiguration', message);
    }
  }
  return settings;
}
