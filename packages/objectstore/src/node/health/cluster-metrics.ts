/** What `status` finds, as metrics, so that one alert covers every problem that it knows. */
import { defineMetrics, gauge, type Logger, type MetricRegistries, type Runtime } from 'kontiki';
import { type ClusterStatus, readStatus, type StatusSource } from '../../client/status/status.js';
import { messageOf } from '../../model/errors.js';

export const CLUSTER_METRICS = defineMetrics({
  application: 'objectstore',
  component: 'cluster',
  description: 'The result of `status`, up to a minute old. Only the leader of the OM reports it',
  metrics: {
    errors: gauge('Errors that status finds'),
    warnings: gauge('Warnings that status finds'),
    frozen: gauge('1 while deletion and expiry are frozen'),
    backupAge: gauge('Age of the latest backup of the metadata on the disks', {
      unit: 'milliseconds',
    }),
    siteAge: gauge('Time since the moment up to which the copy at another site has everything', {
      unit: 'milliseconds',
    }),
    siteWait: gauge('How long a change has waited to reach that copy, or this standby', {
      unit: 'milliseconds',
    }),
    siteLeft: gauge('About what a base of that copy has yet to examine or send', { unit: 'bytes' }),
    siteFailing: gauge('1 while the last round of that copy has failed'),
    siteVerificationAge: gauge('Time since the files of that copy were last verified', {
      unit: 'milliseconds',
    }),
    clockOffset: gauge("Largest distance of a node's clock from the OM's time", {
      unit: 'milliseconds',
    }),
    memberLag: gauge('Largest lag of a member of the OM or the SCM, in log entries'),
  },
});

export interface ClusterMetricsDependencies {
  readonly metrics: MetricRegistries;
  readonly nodeId: string;
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly signal: AbortSignal;
  /** This node's client, while its member leads the OM. */
  leader(): StatusSource | undefined;
}

const REFRESH_MS = 60_000;
/** Scrapes may be rarer than refreshes. Older values than this are not reported. */
const MAX_AGE_MS = 600_000;

const countOf = ({ findings }: ClusterStatus, severity: string): number =>
  findings.filter((finding) => finding.severity === severity).length;

/** A scrape starts the next refresh and does not wait for it. Without scrapes nothing runs. */
export function observeCluster(deps: ClusterMetricsDependencies): void {
  const { clock } = deps.runtime;
  let latest: { readonly status: ClusterStatus; readonly atMs: number } | undefined;
  let dueMs = Number.NEGATIVE_INFINITY;
  const current = (): ClusterStatus | undefined => {
    const client = deps.leader();
    if (client === undefined) return undefined;
    if (clock.nowMs() >= dueMs) {
      dueMs = clock.nowMs() + REFRESH_MS;
      readStatus(client, deps.signal).then(
        (status) => {
          latest = { status, atMs: clock.nowMs() };
        },
        (error) => deps.logger.log('debug', `there is no status to report: ${messageOf(error)}`),
      );
    }
    return latest && clock.nowMs() - latest.atMs < MAX_AGE_MS ? latest.status : undefined;
  };
  const ageOf = (timeMs?: number) => timeMs && Math.max(0, clock.wallTimeMs() - timeMs);
  const readers: Record<string, (status: ClusterStatus) => number | undefined> = {
    errors: (status) => countOf(status, 'error'),
    warnings: (status) => countOf(status, 'warning'),
    frozen: ({ om, storage }) => Number(Boolean(om?.isFrozen || storage?.isFrozen)),
    backupAge: ({ backupMs }) => ageOf(backupMs),
    siteAge: ({ site }) => ageOf(site?.completeMs),
    siteWait: ({ site }) => site?.waitedMs,
    siteLeft: ({ site }) => site && (site.leftBytes ?? 0),
    siteFailing: ({ site }) => site && Number(site.failure !== undefined),
    siteVerificationAge: ({ site }) => ageOf(site?.verification?.timeMs),
    clockOffset: ({ nodes = [] }) =>
      Math.max(0, ...nodes.map(({ clockOffsetMs = 0 }) => Math.abs(clockOffsetMs))),
    memberLag: ({ om, scm }) =>
      Math.max(0, ...[om, scm].flatMap((one) => one?.states ?? []).map(({ lag = 0 }) => lag)),
  };
  const registry = deps.metrics.acquireSet(CLUSTER_METRICS, deps.nodeId);
  for (const [name, read] of Object.entries(readers)) {
    registry.gauge(name, () => {
      const status = current();
      return status && read(status);
    });
  }
}
