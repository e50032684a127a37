import assert from 'node:assert/strict';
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
});
