import { BALANCER_OFF_PERCENT } from '../model/balance.js';
import { StoreError } from '../model/errors.js';

const MIB = 1024 * 1024;
export const MAX_PIPELINES_PER_NODE = 40;

/** The settings of the SCM, the role that watches datanodes, and places and repairs containers. */
export interface ScmSettings {
  /** The time between the heartbeats of an idle datanode. */
  readonly heartbeatMs: number;
  /** After this long without a heartbeat, a node gets no new pipelines or copies. */
  readonly silentAfterMs: number;
  /** After this long, its pipelines are replaced. */
  readonly staleAfterMs: number;
  /** After this long, its containers are copied to other nodes. */
  readonly deadAfterMs: number;
  /** The pipelines that each node should be a member of, up to 40. */
  readonly pipelinesPerNode: number;
  /** The open containers of each pipeline. */
  readonly containersPerPipeline: number;
  /** A container is closed at this size. */
  readonly containerBytes: number;
  /** A container is closed at this number of blocks. */
  readonly containerBlocks: number;
  /** A node is full when none of its disks has this much free space. */
  readonly minFreeBytes: number;
  /** A single node takes uploads even if its full drives make them survive fewer failures. */
  readonly allowsLessProtection?: boolean;
  /** How long the members of a pipeline have to close a container through their log. */
  readonly closeTimeoutMs: number;
  /** The container copies that one node may receive at a time. */
  readonly syncsPerNode: number;
  /** The container copies that may run in the cluster at a time. */
  readonly syncsInAll: number;
  /** The pause after a failed copy. It doubles with each failure, up to 64 times. */
  readonly syncRetryMs: number;
  /** How long the remaining replicas must have been intact before an excess one is deleted. */
  readonly trimDelayMs: number;
  /** Data moves between nodes whose shares of used space differ by more. 100 turns that off. */
  readonly balanceThresholdPercent: number;
  /** The average rate at which the balancer moves data to or from one node. */
  readonly balanceBytesPerSecond: number;
  /** The containers that are converted to another redundancy policy at a time. */
  readonly conversionsInAll?: number;
  /** An open container that is to be coded is closed when it has not grown for this long. */
  readonly idleCloseMs?: number;
  /** It must hold this much for that. */
  readonly idleCloseBytes?: number;
  /** With a single replica, it is closed this long after its first block, whatever its size. */
  readonly unprotectedCloseMs?: number;
  /** How often, at most, the members compare their state. Give all members the same value. */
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
