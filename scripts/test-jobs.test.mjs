import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { REPOSITORY } from './lib/files.mjs';
import { planJobs, runJobs } from './lib/test-jobs.mjs';
import { isLong, startsServers, testFiles } from './lib/test-suites.mjs';

const filesOf = (kind) =>
  Array.from({ length: 30 }, (_, n) => `packages/p/dist/${n}${kind}.test.js`);
const FILES = ['', '.io', '.solo', '.servers', '.slow', '.servers.slow'].flatMap(filesOf);

test('each file is in one job, and only plain files and those with I/O share one', () => {
  const jobs = planJobs(FILES);
  assert.deepEqual(jobs.flat().sort(), FILES.toSorted());
  const shared = jobs.filter((job) => job.length > 1).flat();
  assert.deepEqual(shared.sort(), ['', '.io'].flatMap(filesOf).sort());
});

for (const [cores, expected] of [
  [1, 1],
  [2, 1],
  [3, 1],
  [8, 4],
]) {
  test(`${cores} cores run all files, and ${expected} with servers at a time`, async () => {
    const [running, done, most] = [new Set(), [], { all: 0, servers: 0 }];
    await runJobs(planJobs(FILES), { cores, atOnce: 6 }, async (job) => {
      running.add(job);
      most.all = Math.max(most.all, running.size);
      most.servers = Math.max(most.servers, [...running].flat().filter(startsServers).length);
      await nextTurn();
      running.delete(job);
      done.push(...job);
    });
    assert.deepEqual(most, { all: 6, servers: expected });
    assert.deepEqual(done.sort(), FILES.toSorted());
  });
}

test('a file that starts a cluster of processes, or has more cases, says so in its name', () => {
  const misnamed = testFiles().filter((path) => {
    const code = readFileSync(join(REPOSITORY, path), 'utf8');
    if (/\bcaseCount\(/.test(code) && !isLong(path)) return true;
    return (
      /\b(Store|Process)Cluster\.start\(|\bnew NodeProcess\(/.test(code) && !startsServers(path)
    );
  });
  assert.deepEqual(misnamed, []);
});
