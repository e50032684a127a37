import type { MetricDefinition, MetricSet } from './definition.js';
import { exportNameOf } from './export-name.js';
import { METRIC_SETS } from './sets/index.js';

const INTRODUCTION = `# Metrics

<!-- Generated from the definitions of the metrics by \`npm run generate\`; do not edit. -->

Everything is measured all the time; it costs below 2 % of a write (\`npm run bench -- metrics\`).
Names in programs are those of Apache Ratis. Names of exporters are made from them: snake case,
seconds and bytes, \`_total\` for counters. The part of a name in angle brackets is a label there;
all metrics of a group have the labels \`server\` and \`group\`.

**Over HTTP.** \`-D kontiki.monitoring.port=9464\` has a server listen there; programs set the same
key.

- \`/metrics\`: all metrics in the text format of Prometheus. A scrape costs about 1 ms of CPU a
  group, a few at a stretch, so that heartbeats go out meanwhile.
- \`/livez\`: 200, or 503 when only a new start can help: the server closed itself, or all its
  groups failed.
- \`/readyz\`: 200 when the server is a running member of each of its groups, knows the leader, and
  has applied all that was committed when it first heard of one. Later it may be up to 10,000
  entries behind. Otherwise 503, with the reason for each group; also 503 once its TLS certificate,
  CA or revocation list has expired.

A group that the server was removed from counts for neither, unless it has no other group: a removed
member stays live, and is not ready.

A server that is not ready still takes part in elections, so the service by which the members reach
each other must name those that are not ready, too (Kubernetes: \`publishNotReadyAddresses: true\`).
Without a majority no member is ready, and a new start of any of them mends nothing: only \`/livez\`
is for liveness probes.

**In programs.** \`server.metrics.list()\` has the registries, \`registry.snapshot()\` their values
with percentiles. \`prometheusText(server.metrics.list())\` is the text for an endpoint of your own;
\`reportMetrics(server.metrics)\` writes them to the console every minute.
\`openTelemetryProducer\` of \`kontiki/opentelemetry\` is a \`MetricProducer\` for a reader of
\`@opentelemetry/sdk-metrics\`: the same names and buckets, without a second count.
\`RaftClient.create({ metrics })\` counts the calls of a client in a \`MetricRegistries\` of yours.

**Traces.** \`raft.otel.tracing.enabled = true\` has servers and clients record spans by
\`@opentelemetry/api\`, which the program installs and sets up; the trace of a write goes from the
caller through the leader to the followers, Java members included.

**Dashboard.** [grafana-dashboard.json](grafana-dashboard.json) is to be imported into Grafana.

Ratis' metrics of data streams (\`ratis_netty\`) are missing, as there are no data streams yet.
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

| name | exported as | kind | meaning |
|---|---|---|---|
${rows.join('\n')}
`;
}

/** The reference of metrics, \`docs/metrics.md\`. */
export function metricsPage(): string {
  return `${INTRODUCTION}\n${METRIC_SETS.map(sectionOf).join('\n')}`;
}
