import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import {
  baselineOf,
  compareWithBaseline,
  kindOf,
  readBaselines,
  writeBaseline,
} from './baseline.js';
import { middleOnes } from './measurement.js';

const measured = (name: string, value: number, floor: number) => {
  return { name, unit: 'entries/s', value, beside: 'copying', floor };
};

test('a part is judged by its share of the floor, not by its speed', () => {
  const baseline = baselineOf([measured('encode', 500, 1_000), measured('log', 90, 100)]);
  assert.deepEqual(baseline, { encode: 0.5, log: 0.9 });
  const [encode, log, added] = compareWithBaseline(
    [measured('encode', 100, 200), measured('log', 90, 200), measured('added', 1, 2)],
    baseline,
  );
  assert.equal(encode?.isRegression, false);
  assert.equal(encode?.ofBaseline, 1);
  assert.equal(log?.isRegression, true);
  assert.equal(log?.ofBaseline, 0.5);
  assert.equal(added?.isRegression, false);
});

test('one disturbed round decides nothing, whether it hit the part or its floor', () => {
  const rounds = [measured('log', 10, 100), measured('log', 100, 20), measured('log', 30, 60)];
  const other = measured('encode', 1, 2);
  assert.deepEqual(middleOnes([...rounds, other]), [rounds[2], other]);
});

test('each kind of machine and each major version of Node keeps its own baseline', (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'micro-'));
  t.after(() => rmSync(directory, { recursive: true }));
  const path = join(directory, 'baselines.json');
  writeFileSync(path, '{}');
  writeBaseline(kindOf({ processors: '2 x A', node: 'v20.19.0' }), { log: 1 }, path);
  writeBaseline(kindOf({ processors: '2 x A', node: 'v24.1.0' }), { log: 2 }, path);
  writeBaseline(kindOf({ processors: '2 x B', node: 'v24.1.0' }), { log: 3 }, path);
  writeBaseline(kindOf({ processors: '2 x A', node: 'v20.20.2' }), { log: 4 }, path);
  assert.deepEqual(readBaselines(path), {
    '2 x A, Node 20': { log: 4 },
    '2 x A, Node 24': { log: 2 },
    '2 x B, Node 24': { log: 3 },
  });
});
