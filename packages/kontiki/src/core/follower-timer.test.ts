import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FollowerTimer } from './follower-timer.js';

const DEVIATION_MS = 50;

test('E-2: a late timer is ignored only once per period of silence', () => {
  const timer = new FollowerTimer(0, 150, Number.NEGATIVE_INFINITY);
  assert.equal(timer.expire(timer.deadlineMs + 60, DEVIATION_MS, 150), false);
  // A server whose thread is always busy must campaign nevertheless.
  assert.equal(timer.expire(timer.deadlineMs + 60, DEVIATION_MS, 150), true);
});

test('E-2: each new period of silence may ignore one late timer', () => {
  const timer = new FollowerTimer(0, 150, Number.NEGATIVE_INFINITY);
  for (let i = 0; i < 3; i++) {
    const nowMs = timer.deadlineMs + 60;
    assert.equal(timer.expire(nowMs, DEVIATION_MS, 150), false);
    timer.touch(nowMs + 1);
  }
});
