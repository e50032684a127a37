import assert from 'node:assert/strict';
import { createRequire } from 'node:module';
import { test } from 'node:test';

const { poolSizeFor } = createRequire(import.meta.url)('../../../bin/pool-size.cjs');
const poolOf = (line, env = {}, files = {}) =>
  poolSizeFor(line.split(' '), env, (path) => files[path] ?? '');

test('the pool of file threads follows the number of drives', () => {
  for (const [line, size, env] of [
    ['start --dir /a', 32],
    ['start --disk /a --disk=/b --port 1', 64],
    ['server --address :9000 /data', 32],
    ['minio --quiet server --json /a /b{1...2}', 96],
    ['server /a{1...2}/b{1...12}', 160],
    ['server', 128, { MINIO_VOLUMES: '/data{1...4}' }],
    ['put a b c', 32],
  ]) {
    assert.deepEqual(poolOf(line, env), { size }, line);
  }
});

test('the pool fits the tightest limit on tasks, or the command names that limit', () => {
  for (const [line, root] of [
    ['0::/a/b', '/sys/fs/cgroup'],
    ['5:pids:/a/b', '/sys/fs/cgroup/pids'],
  ]) {
    const files = {
      '/proc/self/cgroup': `${line}\n`,
      [`${root}/a/b/pids.max`]: 'max\n',
      [`${root}/a/pids.max`]: '128\n',
      [`${root}/a/pids.current`]: '28\n',
    };
    assert.deepEqual(poolOf('server /a{1...8}', {}, files), { size: 50 });
    const { refusal } = poolOf('start', { UV_THREADPOOL_SIZE: '160' }, files);
    assert.match(refusal, /limit of 128 tasks.*TasksMax.*UV_THREADPOOL_SIZE/);
  }
});
