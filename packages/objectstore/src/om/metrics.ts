import { defineMetrics, type MetricRegistry } from 'kontiki';
import type { OmStatistics } from '../rpc/api/om-api.js';

export const OM_METRICS = defineMetrics({
  application: 'objectstore',
  component: 'om',
  description: 'The object manager',
  metrics: {
    volumes: { kind: 'gauge', help: 'Volumes' },
    buckets: { kind: 'gauge', help: 'Buckets' },
    keys: { kind: 'gauge', help: 'Keys, with their noncurrent versions' },
    usedBytes: { kind: 'gauge', help: 'Size of all keys and parts', unit: 'bytes' },
    openKeys: { kind: 'gauge', help: 'Uploads that are not yet committed' },
    leases: { kind: 'gauge', help: 'Leases of block ids for small keys' },
    multipartUploads: { kind: 'gauge', help: 'Multipart uploads in progress' },
    pendingDeletions: { kind: 'gauge', help: 'Blocks and directories that wait to be deleted' },
    requests: { kind: 'counter', help: 'Calls that this member received' },
    expiredOpenKeys: { kind: 'counter', help: 'Uploads that expired without a commit' },
    deletedBlocks: { kind: 'counter', help: 'Blocks handed to the SCM for deletion' },
    lifecycleVersions: { kind: 'counter', help: 'Keys and versions expired by lifecycle rules' },
    lifecycleUploads: { kind: 'counter', help: 'Multipart uploads aborted for their age' },
    trashCheckpoints: { kind: 'counter', help: 'Checkpoints deleted from the trash' },
    maintenanceFailures: { kind: 'counter', help: 'Rounds of background work that failed' },
  },
});

type Metrics = typeof OM_METRICS.metrics;
type CounterName = Exclude<keyof Metrics, keyof OmStatistics>;
export type OmCounters = Readonly<Record<CounterName, { increment(by?: number): void }>>;

/** `read` gives undefined while the database is not open. */
export function observeOm(
  registry: MetricRegistry,
  read: () => OmStatistics | undefined,
): OmCounters {
  for (const [name, { kind }] of Object.entries(OM_METRICS.metrics)) {
    if (kind === 'gauge')
      registry.gauge(name, () => read()?.[name as Exclude<keyof OmStatistics, 'isFrozen'>]);
  }
  return registry.instruments(OM_METRICS);
}
