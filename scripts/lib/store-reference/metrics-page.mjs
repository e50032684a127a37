/** Generates the object store's page on metrics from their definitions. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { listFiles } from '../files.mjs';
import { isTestFile } from '../layers.mjs';
import { code, head, page, table } from './markdown.mjs';
import { STORE_SOURCES } from './sources.mjs';

const NAMES = '../../kontiki/src/metrics/export-name.ts';

/** The heading of each component, in the order of the page. */
const TITLES = {
  cluster: 'Cluster',
  s3: 'S3',
  om: 'OM',
  scm: 'SCM',
  datanode: 'Datanode',
  network: 'Network',
  task: 'Background work',
  ozone: 'Ozone',
  audit: 'The audit log',
};

const INTRODUCTION = `Each node serves these paths on its \`--metrics-port\`, without
authentication. By default that is port 9860 on loopback.`;

const PATHS = [
  [
    '`/metrics`',
    'The metrics of this page and the [Raft metrics](../metrics.md), in the text format of ' +
      'Prometheus. The label `store_role` names the role, and is `gateway` for the whole node.',
  ],
  ['`/livez`', '200 while the process serves requests.'],
  [
    '`/readyz`',
    '200 once the node has caught up after its start and has got back the data that it lacked, ' +
      "for as long as it reaches the OM's majority and the SCM. Otherwise 503, with the reason.",
  ],
];

const NOTES = `[Monitoring](monitoring.md) sets up the alert rules and the Grafana dashboard of
\`deploy/objectstore/\`. The S3 port also
serves [some of MinIO's series](mc-admin.md#metrics). A histogram has the series \`_bucket\`,
\`_sum\` and \`_count\`. A series with labels from a request appears with the first such request.`;

/** Every file that defines metrics, so that none can be left out. */
export function metricModulesOf(root) {
  const defining = listFiles(root, STORE_SOURCES)
    .filter((path) => path.endsWith('.ts') && !isTestFile(path))
    .filter((path) => readFileSync(join(root, path), 'utf8').includes('defineMetrics('));
  return [NAMES, ...defining.map((path) => path.slice(STORE_SOURCES.length + 1))];
}

export function metricsPage(modules) {
  const { exportNameOf } = modules[NAMES];
  const sets = Object.values(modules)
    .flatMap(Object.values)
    .filter((value) => value?.application === 'objectstore');
  const untitled = sets.find(({ component }) => !(component in TITLES));
  if (untitled) throw new Error(`add ${untitled.component} to TITLES in metrics-page.mjs`);
  const rowsOf = (set) =>
    Object.entries(set.metrics).map(([name, definition]) => {
      const labels = [...name.matchAll(/<(\w+)>/g)].map(([, label]) => label);
      const series = exportNameOf(set, name, definition) + (labels.length ? `{${labels}}` : '');
      const type = definition.kind === 'timer' ? 'histogram' : definition.kind;
      return [code(series), type, definition.help];
    });
  const sections = Object.entries(TITLES).map(([component, title]) => [
    `## ${title}`,
    sets
      .filter((set) => set.component === component)
      .map((set) => [`${set.description}.`, table(['metric', 'type', 'meaning'], rowsOf(set))]),
  ]);
  return page(
    head('Object store metrics', 'their definitions'),
    INTRODUCTION,
    table(['path', 'reply'], PATHS),
    NOTES,
    sections,
  );
}
