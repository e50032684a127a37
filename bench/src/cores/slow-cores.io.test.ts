import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { test } from 'node:test';
import { eventually } from 'kontiki/testing';
import { requireSlowCores } from './slow-cores.js';

const CONTROLLER = '/sys/fs/cgroup/cpu';
const MODEL = new URL('./slow-cores.js', import.meta.url).href;

function whyNot(): string | false {
  try {
    requireSlowCores();
    return false;
  } catch (error) {
    return (error as Error).message;
  }
}

const groupOf = (pid: number) =>
  /^\d+:(?:.*,)?cpu(?:,.*)?:(.*)$/m.exec(readFileSync(`/proc/${pid}/cgroup`, 'utf8'))![1]!;

test('the model says what it needs where it cannot run', () => {
  assert.throws(() => requireSlowCores(tmpdir()), /needs Linux, root, and the cpu controller/);
});

test('the model slows a process, and frees it after an interrupt', { skip: whyNot() }, async () => {
  const target = spawn('sleep', ['600']);
  const program = `
    import { SlowCores } from ${JSON.stringify(MODEL)};
    process.on('SIGINT', () => process.exit(130));
    new SlowCores(0.1, [{ pid: ${target.pid}, cores: 4 }]);
    setInterval(() => {}, 1000);`;
  const home = groupOf(target.pid!);
  const bench = spawn(process.execPath, ['--input-type=module', '--eval', program]);
  try {
    await eventually('a group', () => groupOf(target.pid!) !== home);
    const group = `${CONTROLLER}${groupOf(target.pid!)}`;
    const quotaOf = (path: string) => readFile(`${path}/cpu.cfs_quota_us`, 'utf8');
    const quotas = await Promise.all([group, `${group}/..`].map(quotaOf));
    assert.deepEqual(quotas.map(Number), [2_000, 8_000]);
    bench.kill('SIGINT');
    await once(bench, 'exit');
    assert.equal(groupOf(target.pid!), home);
    assert.equal(existsSync(group.replace(/\/\d+\/\d+$/, '')), false);
  } finally {
    bench.kill('SIGTERM');
    target.kill();
  }
});
