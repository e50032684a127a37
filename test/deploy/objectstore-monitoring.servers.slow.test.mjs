/** Checks the object store's alert rules, dashboard and logs against a running cluster. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { eventually } from 'kontiki/testing';
import { ObjectStore } from 'kontiki-objectstore';
import { StoreCluster } from 'kontiki-objectstore/testing';
import { parse, stringify } from 'yaml';
import { REPOSITORY } from '../../scripts/lib/files.mjs';

const pathOf = (name) => join(REPOSITORY, 'deploy/objectstore', name);
const [{ rules }] = parse(readFileSync(pathOf('alerts.yaml'), 'utf8')).groups;
const { panels } = JSON.parse(readFileSync(pathOf('grafana-dashboard.json'), 'utf8'));
const queries = panels.flatMap(({ targets = [] }) => targets.map(({ expr }) => expr));

/** Runs promtool on a file with `content`, or skips the test if it is not installed. */
function promtool(t, command, content) {
  const folder = mkdtempSync(join(tmpdir(), 'promtool-'));
  t.after(() => rmSync(folder, { recursive: true }));
  const file = join(folder, 'input.yaml');
  writeFileSync(file, stringify(content));
  const { PROMTOOL } = process.env;
  const result = spawnSync(PROMTOOL ?? 'promtool', [command, 'rules', file], { encoding: 'utf8' });
  // A clone passes without Prometheus. CI sets PROMTOOL, and then a missing one is a failure.
  if (PROMTOOL === undefined && result.error?.code === 'ENOENT') t.skip('promtool is missing');
  else assert.equal(result.status, 0, `${result.error ?? ''}${result.stdout}${result.stderr}`);
}

test("promtool accepts the dashboard's queries", (t) => {
  const records = queries.map((expr, n) => ({ record: `query_${n}`, expr }));
  promtool(t, 'check', { groups: [{ name: 'dashboard', rules: records }] });
});

/** The series of a healthy store, each with an alert and the values that raise it. */
const SERIES = [
  ['objectstore_cluster_errors{}', '0x60', 'Error', '1x60'],
  ['objectstore_cluster_warnings{}', '0x60', 'Warning', '1x60'],
  ['kontiki_group_is_leader{store_role="om"}', '1x60', 'HasNoLeader', '0x60'],
  ['kontiki_group_is_leader{store_role="scm"}', '1x60', 'HasNoLeader', '0x60'],
  ['up{}', '1x60', 'NodeDown', '0x60'],
  ['objectstore_network_cut_off{}', '0x60', 'NodeCutOff', '1x60'],
  ['objectstore_network_faulty_link{}', '0x60', 'LinkFaulty', '1x60'],
  ['objectstore_datanode_failed_disks{}', '0x60', 'DiskFailed', '1x60'],
  ['objectstore_datanode_used_bytes{}', '80x60', 'NearlyFull', '200x60'],
  ['objectstore_datanode_free_bytes{}', '20x60', 'NearlyFull', '8x60'],
  ['objectstore_cluster_backup_age_seconds{}', '900x60', 'BackupIsOld', '30000x60'],
  ['objectstore_cluster_site_wait_seconds{}', '60x60', 'CopyIsBehind', '4000x60'],
  ['objectstore_datanode_corruptions_total{}', '3x60', 'Corruption', '3x30 4x30'],
  ['objectstore_s3_requests_total{status="200"}', '0+100x60', 'RequestsFail', '0+1x60'],
  ['objectstore_s3_requests_total{status="503"}', '0+1x60', 'RequestsFail', '0+10x60'],
];

test('each alert fires for its fault and for nothing else', (t) => {
  const raised = new Set(SERIES.map(([, , alert]) => `ObjectStore${alert}`));
  assert.deepEqual(raised, new Set(rules.map(({ alert }) => alert)));
  const tests = [undefined, ...SERIES].map((faulty) => {
    const labels = `{alertname="ObjectStore${faulty?.[2]}"}`;
    const expr = 'count by (alertname) (ALERTS{alertstate="firing"})';
    return {
      interval: '1m',
      input_series: SERIES.map((row) => ({
        series: row[0].replace('{', '{job="objectstore",instance="a",'),
        values: row === faulty ? row[3] : row[1],
      })),
      promql_expr_test: [
        { expr, eval_time: '50m', exp_samples: faulty ? [{ labels, value: 1 }] : [] },
      ],
    };
  });
  promtool(t, 'test', { rule_files: [pathOf('alerts.yaml')], tests });
});

test("each of the library's alerts fires for its own metric", (t) => {
  const alerts = { state_differs: 'KontikiStateDiffers', is_stalled: 'KontikiMemberStalled' };
  const tests = Object.entries(alerts).map(([raised, alert]) => ({
    interval: '1m',
    input_series: Object.keys(alerts).map((name) => ({
      series: `kontiki_group_${name}`,
      values: name === raised ? '1x10' : '0x10',
    })),
    promql_expr_test: [
      {
        expr: 'count by (alertname) (ALERTS{alertstate="firing"})',
        eval_time: '8m',
        exp_samples: [{ labels: `{alertname="${alert}"}`, value: 1 }],
      },
    ],
  }));
  promtool(t, 'test', { rule_files: [pathOf('../alerts.yaml')], tests });
});

test('a cluster starts without a warning, has every metric, and reports a dead node', async () => {
  const args = ['--set', 'om.backupIntervalMs=1000'];
  const cluster = await StoreCluster.start({ size: 3, args });
  const url = mkdtempSync(join(tmpdir(), 'kontiki-copy-'));
  try {
    const scrape = async (node) => (await fetch(`${node.ready.monitoringUrl}/metrics`)).text();
    await fetch(cluster.nodes[0].ready.s3Endpoint).then((response) => response.text());
    const store = await ObjectStore.connect(cluster.addresses);
    try {
      await store.admin.site.set({ url, key: Buffer.alloc(32).toString('base64') });
      await store.admin.site.sync();
      await store.admin.backUpToDisks();
    } finally {
      await store.close();
    }
    const text = [...queries, ...rules.map(({ expr }) => expr)].join(' ');
    const wanted = new Set(text.match(/\b(?:objectstore|kontiki|ratis)_\w+/g));
    const isComplete = async () => {
      const scrapes = (await Promise.all(cluster.nodes.map(scrape))).join('');
      for (const name of wanted) if (scrapes.includes(`\n${name}{`)) wanted.delete(name);
      return wanted.size === 0;
    };
    await eventually(() => `the metrics ${[...wanted]}`, isComplete, 60_000);
    // A machine that is busy with other tests pauses processes, and delays their start.
    const isOfLoad = (line) => /was paused|waiting for all peers/.test(line);
    const logged = () => cluster.nodes.flatMap(({ log }) => log.filter((line) => !isOfLoad(line)));
    assert.deepEqual(logged(), []);

    const [dead] = cluster.nodes;
    await dead.kill();
    const isNamed = () =>
      logged().some((line) => line.includes(`${dead.address} has not answered`));
    await eventually('the dead node is named', isNamed, 60_000);
    assert.doesNotMatch(logged().join('\n'), /[\da-f]{8}-[\da-f]{4}-/);
  } finally {
    await cluster.close();
    rmSync(url, { recursive: true });
  }
});
