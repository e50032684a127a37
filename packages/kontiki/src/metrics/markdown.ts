import type { MetricDefinition, MetricSet } from './definition.js';
import { exportNameOf } from './export-name.js';
import { METRIC_SETS } from './sets/index.js';

const INTRODUCTION = `# Metrics, health checks and tracing

<!-- Generated from the definitions of the metrics by \`npm run generate\`; do not edit. -->

Metrics are always on, at a [small cost](performance.md#typed-state-machines-and-metrics).
In programs, metrics have their Apache Ratis names. Exported names are derived from those: snake
case, seconds and bytes, and \`_total\` for counters. A part of a name in angle brackets becomes a
label. All metrics of a group have the labels \`server\` and \`group\`.

## Prometheus endpoint and health checks

Start a server with \`-D kontiki.monitoring.port=9464\`, or use the same setting in a program, to
serve these paths over HTTP:

- \`/metrics\`: all metrics in the Prometheus text format. A scrape yields after every few groups,
  so that heartbeats are still sent; \`npm run bench -- metrics\` measures its cost.
- \`/livez\`: 200, or 503 when only a restart can help: the server closed itself, or all its groups
  failed.
- \`/readyz\`: 200 when the server is a running member of each of its groups, knows the leader, and
  has applied everything that was committed when it first heard from a leader. After that it may
  lag by up to 10,000 entries. Otherwise 503, with the reason for each group; also 503 once its TLS
  certificate, CA or revocation list has expired, while it
  [makes no progress](timeouts.md#a-leader-that-makes-no-progress), and while its typed state
  [differs](differing-states.md#what-the-member-does).

\`deploy/alerts.yaml\` has alerts for a member that makes no progress, or whose state differs.

Both checks ignore a group that the server was removed from, unless it is the server's only group:
a removed member is live but not ready.

A server that is not ready still takes part in elections, so the service through which members reach
each other must also list unready servers (Kubernetes: \`publishNotReadyAddresses: true\`).
Without a quorum no member is ready, and restarting one does not help, so use only \`/livez\` for
liveness probes.

## The object store

A node of the object store serves the same three paths on its \`--metrics-port\`, 9860 by default.
It reports the Raft metrics of this page with the label \`store_role\`, and
[its own](objectstore/metrics.md).

## Reading metrics in a program

\`server.metrics.list()\` returns the registries, and \`registry.snapshot()\` their values with
percentiles. \`prometheusText(server.metrics.list())\` returns the text for your own endpoint.
\`reportMetrics(server.metrics)\` writes the metrics to the console every minute.
\`RaftClient.create({ metrics })\` counts a client's calls in your own \`MetricRegistries\`.

## OpenTelemetry metrics and traces

\`openTelemetryProducer\` from \`kontiki/opentelemetry\` is a \`MetricProducer\` for a reader of
\`@opentelemetry/sdk-metrics\`. It exports the same names and buckets without measuring twice.

With \`raft.otel.tracing.enabled = true\`, servers and clients record spans through
\`@opentelemetry/api\`, which your program installs and sets up. The trace of a write runs from the
caller through the leader to the followers, including Ratis members.

## Grafana dashboard

Import [grafana-dashboard.json](grafana-dashboard.json) into Grafana.

Of Ratis' data stream metrics, those of \`start_transaction\` are missing: Ratis never updates them.
`;

const UNITS = { milliseconds: 'ms', nanoseconds: 'ns', bytes: 'bytes', megabytes: 'MB' } as const;

function rowOf(set: MetricSet, name: string, definition: MetricDefinition): string {
  const unit = definition.unit === undefined ? '' : ` in ${UNITS[definition.unit]}`;
  const exported = exportNameOf(set, name, definition);
  return `| \`${name}\` | \`${exported}\` | ${definition.kind}${unit} | ${definition.help} |`;
}

function sectionOf(set: MetricSet): string {
  const rows = Object.entries(set.metrics).map(([name, one]) => rowOf(set, name, one));
  return `## ${set.description}

Registry \`${set.application}.${set.component}\`.

| name | exported as | type | description |
|---|---|---|---|
${rows.join('\n')}
`;
}

/** The reference of metrics, \`docs/metrics.md\`. */
export function metricsPage(): string {
  return `${INTRODUCTION}\n${METRIC_SETS.map(sectionOf).join('\n')}`;
}
