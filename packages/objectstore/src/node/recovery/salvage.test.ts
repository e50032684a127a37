import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isUnreadable } from '../../db/salvage/damaged-files.js';
import { fitsLog } from './salvage.js';

test('the log is not applied to a state of another history', () => {
  const log = { entries: new Map([[7, { index: 7, term: 3 }]]), problem: undefined };
  const fits = (term, index, one = log) => fitsLog({ term, index }, one);
  assert.deepEqual([fits(3, 7), fits(2, 7), fits(2, 6), fits(0, 7)], [true, false, true, true]);
  assert.ok(fits(2, 7, { ...log, problem: 'it lacks the entry 5' }));
});

test('a host that another program has killed says nothing about the bytes', () => {
  const failure = (isKilled) =>
    new Error('wrapped', { cause: Object.assign(new Error('ended'), { code: 'EPIPE', isKilled }) });
  assert.deepEqual([isUnreadable(failure(true)), isUnreadable(failure(false))], [false, true]);
});
