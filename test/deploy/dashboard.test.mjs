/** Checks the Grafana dashboard against the existing metrics. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { REPOSITORY } from '../../scripts/lib/files.mjs';

const dashboard = JSON.parse(readFileSync(join(REPOSITORY, 'docs/grafana-dashboard.json'), 'utf8'));
const page = readFileSync(join(REPOSITORY, 'docs/metrics.md'), 'utf8');

/** Kind by exported name, from the generated page. */
const METRICS = new Map(
  [...page.matchAll(/^\| `[^`]+` \| `(\w+)` \| (\w+)/gm)].map(([, name, kind]) => [name, kind]),
);

/** The names that a metric has in a scrape. */
function seriesOf(name, kind) {
  return kind === 'timer' ? ['_bucket', '_sum', '_count'].map((end) => `${name}${end}`) : [name];
}

const SERIES = new Set([...METRICS].flatMap(([name, kind]) => seriesOf(name, kind)));
const targets = dashboard.panels.flatMap(({ title, targets: of = [] }) =>
  of.map(({ expr }) => ({ title, expr })),
);

test('the page of metrics is read', () => {
  assert.ok(SERIES.has('ratis_server_client_write_request_seconds_bucket'));
  assert.ok(targets.length > 20);
});

for (const { title, expr } of targets) {
  test(`"${title}" queries existing metrics: ${expr.slice(0, 60)}`, () => {
    const names = expr.match(/\b(?:ratis|kontiki)_\w+/g) ?? [];
    assert.ok(names.length > 0);
    for (const name of names) assert.ok(SERIES.has(name), `there is no ${name}`);
  });
}
