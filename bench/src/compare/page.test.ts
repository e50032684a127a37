import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { REPOSITORY } from '../machine.js';
import { PAGE_PATH, RESULT_PATH, renderFiles } from './page.js';
import type { CompareResult } from './result.js';

const read = (path: string) => readFileSync(join(REPOSITORY, path), 'utf8');
const stored = JSON.parse(read(RESULT_PATH)) as CompareResult;

test('the tables and charts of the performance page show the stored run', () => {
  const files = renderFiles(stored, read(PAGE_PATH));
  assert.equal(files.size, 4);
  for (const [path, content] of files) assert.equal(read(path), content, path);
});

test('a failed system gets a row with the reason, and no bar', () => {
  const measurements = [
    { workload: 'large-disk', system: 'etcd', seconds: 1, error: 'a | b' },
    {
      workload: 'large-disk',
      system: 'kontiki',
      seconds: 1,
      figures: { 'write.megabytesPerSecond': 50 },
    },
  ] as const;
  const files = renderFiles({ ...stored, measurements }, read(PAGE_PATH));
  assert.match(files.get(PAGE_PATH)!, /\| 50 MB\/s \| - \| no result: a \\\| b \|\n/);
  assert.doesNotMatch(files.get('docs/performance/against-etcd.svg')!, /1 MiB|NaN/);
});

test('a page without markers is rejected', () => {
  assert.throws(() => renderFiles(stored, '# Performance\n'), /needs the lines/);
});
