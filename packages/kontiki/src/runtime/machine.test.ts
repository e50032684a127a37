import assert from 'node:assert/strict';
import { syncBuiltinESMExports } from 'node:module';
import os from 'node:os';
import { describe, it } from 'node:test';
import { controlGroupLimits, spareCoresMeter, threadCoresMeter } from './machine.js';

const GIB = 1024 ** 3;

describe('the means of a process', () => {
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
    // A container of version 1 sees no group above its own, but is told of their least limit.
    const task = { 'memory/memory.stat': `rss 1\nhierarchical_memory_limit ${GIB}\n` };
    assert.equal(limitsOf(task).memoryBytes, GIB);
  });

  it("counts the calling thread's own CPU time, and else that of the process", () => {
    const [own, ofProcess] = [threadCoresMeter(() => '5000000 1 1\n'), threadCoresMeter(() => '')];
    const start = process.cpuUsage();
    while (process.cpuUsage(start).user === 0);
    assert.equal(own(), 0);
    assert.ok(ofProcess() > 0);
  });

  it('counts no idle core that the quota of the process would not let it use', () => {
    const spareCores = spareCoresMeter(0.1);
    assert.ok(spareCores() <= 0.1);
  });

  /** The spare cores of four, after each has spent these ticks in the states of `/proc/stat`. */
  function spareAfter(ticks: number[]): number {
    let rounds = 1;
    const line = (name: string, cores: number) =>
      `${name} ${ticks.map((one) => one * cores * rounds).join(' ')}\n`;
    const stat = () =>
      `${line('cpu ', 4)}${[0, 1, 2, 3].map((n) => line(`cpu${n}`, 1)).join('')}intr 9 1 2\n`;
    const spareCores = spareCoresMeter(1e9, (path) => (path === '/proc/stat' ? stat() : ''));
    spareCores();
    rounds++;
    return spareCores();
  }

  it('counts a core as idle while its last task waits for a drive', () => {
    assert.equal(spareAfter([20, 0, 5, 0, 75, 0, 0, 0, 0, 0]), 3);
  });

  it('counts the time of the network stack and of other guests as used', () => {
    assert.equal(spareAfter([20, 0, 5, 25, 0, 0, 25, 25, 0, 0]), 1);
    assert.equal(spareAfter([75, 0, 0, 25, 0, 0, 0, 0, 50, 0]), 1);
  });

  it('does not ask Linux for the clock rates of the cores, which can take seconds', (t) => {
    const cpus = t.mock.method(os, 'cpus');
    syncBuiltinESMExports();
    t.after(() => {
      cpus.mock.restore();
      syncBuiltinESMExports();
    });
    spareAfter([1, 0, 0, 1, 0, 0, 0, 0, 0, 0]);
    assert.equal(cpus.mock.callCount(), 0);
    spareCoresMeter(4, () => '')();
    assert.equal(cpus.mock.callCount(), 1, 'other systems have no such file');
  });

  it('goes by the quota alone in a sandbox that reports no times', () => {
    assert.ok(spareAfter([0, 0, 0, 0, 0, 0, 0, 0, 0, 0]) > 4);
  });
});
