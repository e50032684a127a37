import assert from 'node:assert/strict';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { it } from 'node:test';
import { memoryLimits } from '../recipes/store/memory-limits.js';
import { machineMeans } from './index.js';

const LIMIT = 512 * 1024 ** 2;

it('derives its defaults from a memory limit on a control group above its own', (t) => {
  const files: Record<string, string> = {
    '/proc/self/cgroup': '0::/services.slice/orders.service\n',
    '/sys/fs/cgroup/services.slice/memory.max': `${LIMIT}\n`,
    '/sys/fs/cgroup/services.slice/orders.service/memory.max': 'max\n',
  };
  const read = t.mock.method(fs, 'readFileSync', (path: string) => files[path] ?? '');
  syncBuiltinESMExports();
  t.after(() => {
    read.mock.restore();
    syncBuiltinESMExports();
  });
  assert.deepEqual([machineMeans().memoryBytes, memoryLimits().bytes], [LIMIT, LIMIT / 2]);
});
