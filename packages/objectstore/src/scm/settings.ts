import { BALANCER_OFF_PERCENT } from '../model/balance.js';
import { StoreError } from '../model/errors.js';

const MIB = 1024 * 1024;
export const MAX_PIPELINES_PER_NODE = 40;

/** The settings of the SCM, the role that watches datanodes, and places and repairs containers. */
export interface ScmSettings {
  /** The time between the heartbeats of an idle datanode. */
  readonly heartbeatMs: number;
  /**
   * How long a datanode may send no heartbeat before it gets no new pipelines or container copies.
   */
  readonly silentAfterMs: number;
  /** How long a datanode may send no heartbeat before the SCM replaces its pipelines. */
  readonly staleAfterMs: number;
  /**
   * How long a datanode may send no heartbeat before it counts as dead, and the SCM copies its
   * containers to other nodes.
   */
  readonly deadAfterMs: number;
  /** The number of pipelines that each datanode should be a member of, up to 40. */
  readonly pipelinesPerNode: number;
  /** The number of open containers in each pipeline. */
  readonly containersPerPipeline: number;
  /** The size at which a container is closed. */
  readonly containerBytes: number;
  /** The number of blocks at which a container is closed. */
  readonly containerBlocks: number;
  /** The free space that a datanode needs on at least one disk. With less, the datanode is full. */
  readonly minFreeBytes: number;
  /**
   * Whether a single node accepts uploads even if, because of its full drives, they survive fewer
   * failures than their policy promises.
   */
  readonly allowsLessProtection?: boolean;
  /** How long the members of a pipeline have to close a container through their log. */
  readonly closeTimeoutMs: number;
  /** The number of container copies that one datanode may receive at a time. */
  readonly syncsPerNode: number;
  /** The number of container copies that may run in the whole cluster at a time. */
  readonly syncsInAll: number;
  /**
   * The pause before a failed container copy is retried. The pause doubles with each failure, up to
   * 64 times this value.
   */
  readonly syncRetryMs: number;
  /** How long the remaining replicas must have been intact before an excess one is deleted. */
  readonly trimDelayMs: number;
  /**
   * The difference in used space, in percentage points, above which the balancer moves data between
   * two nodes. 100 turns the balancer off.
   */
  readonly balanceThresholdPercent: number;
  /** The average rate at which the balancer moves data to or from one node. */
  readonly balanceBytesPerSecond: number;
  /** The number of containers that are converted to another redundancy policy at a time. */
  readonly conversionsInAll?: number;
  /** How long an open container must stay unchanged before it is closed for erasure coding. */
  readonly idleCloseMs?: number;
  /**
   * The least size at which an idle container is closed for erasure coding. Smaller ones stay open.
   */
  readonly idleCloseBytes?: number;
  /**
   * How long after its first block a container with a single replica is closed for erasure coding,
   * whatever its size.
   */
  readonly unprotectedCloseMs?: number;
  /**
   * How often, at most, the members of the SCM compare their state. Give all members the same
   * value.
   */
  readonly digestIntervalMs?: number;
}

export const DEFAULT_SCM_SETTINGS: ScmSettings = {
  heartbeatMs: 1000,
  silentAfterMs: 4000,
  staleAfterMs: 30_000,
  deadAfterMs: 300_000,
  pipelinesPerNode: 2,
  containersPerPipeline: 2,
  containerBytes: 1024 * MIB,
  containerBlocks: 20_000,
  minFreeBytes: 32 * MIB,
  allowsLessProtection: false,
  closeTimeoutMs: 10_000,
  syncsPerNode: 2,
  syncsInAll: 16,
  syncRetryMs: 2000,
  trimDelayMs: 10_000,
  balanceThresholdPercent: 10,
  balanceBytesPerSecond: 32 * MIB,
  conversionsInAll: 8,
  idleCloseMs: 60 * 60_000,
  idleCloseBytes: 64 * MIB,
  unprotectedCloseMs: 30_000,
  digestIntervalMs: 60 * 60_000,
};

/** Adds the defaults, and refuses values that cannot work. */
export function resolveSettings(given: Partial<ScmSettings> = {}): ScmSettings {
  const merged = { ...DEFAULT_SCM_SETTINGS, ...given };
  const { allowsLessProtection, ...numbers } = merged;
  if (typeof allowsLessProtection !== 'boolean') {
    throw invalid('allowsLessProtection', 'must be true or false');
  }
  for (const [name, value] of Object.entries(numbers)) {
    if (!Object.hasOwn(DEFAULT_SCM_SETTINGS, name)) throw invalid(name, 'does not exist');
    if (!Number.isSafeInteger(value) || value < 1) throw invalid(name, 'must be an integer from 1');
  }
  // A shorter timeout shortens the defaults of those that must come before it.
  const { deadAfterMs } = merged;
  const before = (name: `${'stale' | 'silent'}AfterMs` | 'heartbeatMs', limit: number): number =>
    given[name] ?? Math.min(merged[name], Math.ceil(limit));
  const staleAfterMs = before('staleAfterMs', deadAfterMs / 2);
  const silentAfterMs = before('silentAfterMs', staleAfterMs);
  const heartbeatMs = before('heartbeatMs', silentAfterMs / 4);
  if (heartbeatMs >= silentAfterMs) throw invalid('heartbeatMs', 'must be below silentAfterMs');
  if (silentAfterMs > staleAfterMs) throw invalid('silentAfterMs', 'must not exceed staleAfterMs');
  if (staleAfterMs > deadAfterMs) throw invalid('staleAfterMs', 'must not exceed deadAfterMs');
  if (merged.pipelinesPerNode > MAX_PIPELINES_PER_NODE) {
    throw invalid('pipelinesPerNode', `must not exceed ${MAX_PIPELINES_PER_NODE}`);
  }
  if (merged.balanceThresholdPercent > BALANCER_OFF_PERCENT) {
    throw invalid('balanceThresholdPercent', `must not exceed ${BALANCER_OFF_PERCENT}`);
  }
  return { ...merged, heartbeatMs, silentAfterMs, staleAfterMs };
}

function invalid(name: string, what: string): StoreError {
  return new StoreError('InvalidConfiguration', `the SCM setting ${name} ${what}`);
}
