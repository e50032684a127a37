import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { keepAwake } from './awake.js';
import { allowedProcessors } from './pin.js';

const skip = spawnSync('chrt', ['--idle', '0', 'true']).status !== 0 && 'needs chrt';

function statOf(pid: number): string {
  return existsSync(`/proc/${pid}`) ? readFileSync(`/proc/${pid}/stat`, 'latin1') : '';
}

test('real processors are left alone', () => {
  using awake = keepAwake(false);
  assert.deepEqual(awake.pids, []);
});

test('each processor gets a process that gives way to all others, for a while', {
  skip,
}, async () => {
  const awake = keepAwake(true);
  try {
    assert.equal(awake.pids.length, allowedProcessors().length);
    for (const pid of awake.pids) {
      while (!statOf(pid).includes('(sh)')) await sleep(10);
      assert.match(execFileSync('chrt', ['-p', `${pid}`], { encoding: 'utf8' }), /SCHED_IDLE/);
    }
  } finally {
    awake[Symbol.dispose]();
  }
  while (awake.pids.some((pid) => existsSync(`/proc/${pid}`))) await sleep(10);
});
