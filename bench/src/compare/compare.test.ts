import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type CompareDependencies, measureAll } from './compare.js';
import { parseCompareOptions } from './options.js';
import { evaluate } from './result.js';
import type { SystemName } from './system.js';
import { ratioText } from './table.js';
import { WORKLOADS, type Workload } from './workloads.js';

const RATES = { kontiki: 100, ratis: 50, hashicorp: 200, etcd: 100 };

/** Runs the real plan with workloads that only report a rate, as every figure. */
async function run(args: string[], faults: { unbuilt?: SystemName; failing?: SystemName } = {}) {
  const options = parseCompareOptions(args);
  const measured: SystemName[] = [];
  const measure: Workload['measure'] = async ({ name }) => {
    measured.push(name);
    if (name === faults.failing) throw new Error(`${name} exited with 1; its log ends with:\nlog`);
    return Object.fromEntries(options.rows.map(({ figure }) => [figure, RATES[name]]));
  };
  const stubs = Object.entries(WORKLOADS).map(([name, real]) => [name, { ...real, measure }]);
  const result = await measureAll(options, {
    workloads: Object.fromEntries(stubs) as CompareDependencies['workloads'],
    build: (name) => (name === faults.unbuilt ? `cannot build ${name}` : undefined),
    log: () => undefined,
  });
  const ratios = options.rows.map((row) => ratioText(evaluate(row, result)));
  return { result, measured, ratios };
}

test('rows share measurements, and a ratio says whether Kontiki is better', async () => {
  const { measured, ratios } = await run(['--only', 'large', '--only', 'values']);
  assert.deepEqual(measured, ['kontiki', 'ratis', 'kontiki', 'kontiki', 'hashicorp', 'etcd']);
  const large = ['2.00 (better)', '2.00 (worse)'];
  assert.deepEqual(ratios, [...large, ...large, '0.50 (worse)', '1.00']);
});

test('a system that fails gets a row with the reason, and the run continues', async () => {
  const { ratios } = await run(['--only', 'values'], { failing: 'hashicorp' });
  assert.deepEqual(ratios, ['no result: hashicorp exited with 1', '1.00']);
});

test('nothing is measured that needs a system which cannot be built', async () => {
  const { measured, ratios } = await run(['--only', 'large'], { unbuilt: 'ratis' });
  assert.deepEqual(measured, []);
  assert.deepEqual(ratios, Array(4).fill('no result: cannot build ratis'));
});

test('the result says which flags and settings the servers had', async () => {
  const args = ['--only', 'mixed', '--only', 'failover', '--node-option=--jitless', '-D', 'a=b'];
  const { workloads } = (await run(args)).result;
  assert.match(workloads['mixed']!.servers, /^embedded, `.*--jitless`, `a=b`$/);
  assert.doesNotMatch(workloads['failover']!.servers, /jitless|a=b/);
});
