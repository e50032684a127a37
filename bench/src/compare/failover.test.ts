import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { longestWriteMs } from './failover.js';

test('the outage is the longest write around the kill, not one of the warm-up', async () => {
  let nowMs = 0;
  let nextWriteMs = 5_000;
  const write = async () => {
    await setImmediate();
    nowMs += nextWriteMs;
    nextWriteMs = 1;
  };
  const kill = async () => {
    await setImmediate();
    nextWriteMs = 300;
  };
  assert.equal(await longestWriteMs(write, kill, () => nowMs), 300);
});

test('a failed kill fails the measurement', async () => {
  const kill = () => Promise.reject(new Error('no such server'));
  await assert.rejects(longestWriteMs(setImmediate, kill), /no such server/);
});
