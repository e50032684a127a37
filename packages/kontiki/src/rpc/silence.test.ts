import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Silence } from './silence.js';

const verdicts = (silence: Silence, timesMs: number[]) =>
  timesMs.map((ms) => silence.hasLasted(ms));

test('requests without a reply are reported once for each timeout', () => {
  const found = verdicts(new Silence(3000), [0, 1000, 2000, 3000, 4000, 5000, 6000]);
  assert.deepEqual(found, [false, false, false, true, false, false, true]);
});

test('one long pause is no silence, and a reply begins the count again', () => {
  const silence = new Silence(3000);
  assert.deepEqual(verdicts(silence, [0, 60_000, 61_000]), [false, false, false]);
  silence.end();
  assert.deepEqual(verdicts(silence, [62_000, 63_000, 64_000]), [false, false, false]);
});
