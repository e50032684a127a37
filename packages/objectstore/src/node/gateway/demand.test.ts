import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { s3SettingsOf } from '../../s3/settings.js';
import { connectionsToShed, Demand, type Load, threadsFor } from './demand.js';
import { controlGroupLimits } from './machine-threads.js';

const GIB = 1024 ** 3;
const load = (busy: number, connections = 16, requests = 1000): Load => ({
  busy,
  connections,
  requests,
});

/** The number of threads after so many checks in which each has this load. */
function after(demand: Demand, checks: number, each: Load, spareCores = 4): number {
  for (let check = 0; check < checks; check++) {
    demand.observe(Array(Math.max(1, demand.threads)).fill(each), () => spareCores);
  }
  return demand.threads;
}

describe('the demand for gateway threads', () => {
  it('grows by half after every three busy checks, up to the most', () => {
    const demand = new Demand(0, 7);
    const counts = [2, 1, 3, 3, 3, 3, 3].map((checks) => after(demand, checks, load(0.9)));
    assert.deepEqual(counts, [0, 1, 2, 3, 5, 7, 7]);
  });

  it('stays at none where a thread would not help', () => {
    assert.equal(after(new Demand(0, 4), 10, load(0.6)), 0, 'light use');
    assert.equal(after(new Demand(0, 4), 10, load(1, 16, 0)), 0, 'other work than S3');
    assert.equal(after(new Demand(0, 4), 10, load(1, 1)), 0, 'one connection');
    assert.equal(after(new Demand(0, 4), 10, load(1), 0.1), 0, 'no idle core');
  });

  it('falls by one after every 120 calm checks, down to the least', () => {
    const demand = new Demand(1, 3);
    assert.equal(after(demand, 6, load(1)), 3);
    const counts = [119, 1, 120, 500].map((checks) => after(demand, checks, load(0)));
    assert.deepEqual(counts, [3, 2, 1, 1]);
  });

  it('has a thread shed the connections that it has beyond the mean load', () => {
    const all = [load(1, 32), load(0, 0)];
    assert.deepEqual([connectionsToShed(all[0]!, all), connectionsToShed(all[1]!, all)], [16, 0]);
    assert.equal(connectionsToShed(load(0.9), [load(0.9), load(0.7)]), 0);
    assert.equal(connectionsToShed(load(1, 1), [load(1, 1), load(0, 0)]), 0);
  });

  it('is limited by the cores and the memory', () => {
    const machines = [
      [2.9, 64],
      [3.5, 64],
      [64, 64],
      [8, 0.5],
      [8, 1],
      [8, 2],
    ] as const;
    const counts = machines.map(([cores, gib]) => threadsFor(cores, gib * GIB));
    assert.deepEqual(counts, [0, 3, 16, 0, 1, 5]);
  });

  it('takes the least limits of the control groups above the process', () => {
    const limitsOf = (files: Record<string, string>) =>
      controlGroupLimits((path) => files[path.replace('/sys/fs/cgroup/', '')] ?? '');
    assert.deepEqual(limitsOf({}), { cores: Infinity, memoryBytes: Infinity });
    const second = {
      '/proc/self/cgroup': '0::/pod/node\n',
      'pod/cpu.max': '250000 100000\n',
      'pod/memory.max': 'max\n',
      'pod/node/cpu.max': 'max 100000\n',
      'pod/node/memory.max': `${GIB}\n`,
    };
    assert.deepEqual(limitsOf(second), { cores: 2.5, memoryBytes: GIB });
    const first = { 'cpu/cpu.cfs_quota_us': '300000\n', 'cpu/cpu.cfs_period_us': '100000\n' };
    assert.equal(limitsOf(first).cores, 3);
    assert.equal(limitsOf({ ...first, 'cpu/cpu.cfs_quota_us': '-1\n' }).cores, Infinity);
    assert.equal(limitsOf({ ...second, 'pod/memory.high': '4096\n' }).memoryBytes, 4096);
    const unit = {
      '/proc/self/cgroup': '5:cpuset:/\n4:cpu,cpuacct:/a/b\n3:memory:/a/b\n0::/\n',
      'cpu/a/b/cpu.cfs_quota_us': '200000\n',
      'cpu/a/b/cpu.cfs_period_us': '100000\n',
      'memory/a/memory.limit_in_bytes': `${GIB}\n`,
    };
    assert.deepEqual(limitsOf(unit), { cores: 2, memoryBytes: GIB });
  });

  it('refuses settings that it cannot follow', () => {
    const message = 'the setting s3.threads must be a whole number from 0 to 64';
    for (const threads of [1.5, 65]) assert.throws(() => s3SettingsOf({ threads }), { message });
    assert.throws(() => s3SettingsOf({ threadCheckMs: 0 }), /s3.threadCheckMs must be from 10/);
    assert.throws(() => s3SettingsOf({ threadTimeoutMs: 0 }), /must be at least s3.threadCheckMs/);
  });
});
