import { StoreError } from '../model/errors.js';
import { DAY_MS } from '../model/lifecycle.js';

/** The settings of the OM, the role that holds the volumes, buckets and keys. */
export interface OmSettings {
  /** How long an unfinished upload keeps its blocks after its client has last renewed it. */
  readonly openKeyMs: number;
  /**
   * How long an unfinished upload of one of Ozone's clients keeps its blocks. Those clients cannot
   * renew an upload.
   */
  readonly longLivedOpenKeyMs: number;
  /** How long a lease lasts. A lease is a range of block ids that the OM lends to a writer. */
  readonly leaseMs: number;
  /** How long the blocks of a deleted or overwritten key stay readable. */
  readonly deletionGraceMs: number;
  /** The pause between two rounds of expiry and block deletion. */
  readonly maintenanceIntervalMs: number;
  /** The number of rows that one log entry of background work examines. */
  readonly maintenanceStepRows: number;
  /** The pause between two lifecycle sweeps. A value above half of `dayMs` counts as that half. */
  readonly lifecycleIntervalMs: number;
  /** The length of a day in lifecycle rules. */
  readonly dayMs: number;
  /**
   * The largest difference at which two clocks count as agreeing. `status` reports a clock that is
   * further off.
   */
  readonly clockToleranceMs: number;
  /**
   * The largest jump of its clock that the only member of an OM accepts. After a larger jump, it
   * pauses deletion and expiry.
   */
  readonly clockJumpMs: number;
  /** The smallest size of each part of a multipart upload but the last. */
  readonly minPartBytes: number;
  /** How many block ids are reserved from the SCM at a time. */
  readonly blockIdStock: number;
  /** How long the SCM's list of writable containers is reused. */
  readonly containerCacheMs: number;
  /** How long a call to the SCM may take. */
  readonly scmTimeoutMs: number;
  /**
   * How often, at most, the members of the OM compare their state. Give all members the same value.
   */
  readonly digestIntervalMs?: number;
  /**
   * How often the metadata is backed up to the disks of the datanodes. 0 turns these backups off.
   */
  readonly backupIntervalMs?: number;
  /** How long the bytes of tiny objects wait in the OM before they are moved to blocks. */
  readonly inlineDelayMs?: number;
  /**
   * The most bytes of tiny objects that wait in the OM. Beyond that, tiny objects are written
   * directly to blocks.
   */
  readonly maxInlineBytes?: number;
  /**
   * How long after a writer's last call another client must wait to recover the lease of that
   * writer's synced file.
   */
  readonly leaseSoftLimitMs?: number;
  /** How long a checkpoint stays in the trash of Ozone's clients. With 0, it stays forever. */
  readonly trashIntervalMs?: number;
  /**
   * How often the deleted files in the trash are gathered into a checkpoint. With 0, the interval
   * is `trashIntervalMs`.
   */
  readonly trashCheckpointMs?: number;
  /**
   * How long a multipart upload stays without a new part. With 0, it stays forever. See also
   * `server`.
   */
  readonly abandonedUploadMs?: number;
  /**
   * How long the service accounts of an OpenID user keep working after that user's last sign-in.
   */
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
