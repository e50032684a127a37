import assert from 'node:assert/strict';
import { test } from 'node:test';
import { cpuSecondsIn } from './server-usage.js';

test('reads user and system time after a name with spaces and parentheses', () => {
  assert.equal(cpuSecondsIn('12 (a (b) c) R 1 2 3 4 5 6 7 8 9 10 250 50 0 0'), 3);
});
