import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseCompareOptions } from './options.js';
import { LIMITS, ROWS } from './rows.js';

test('measures everything unless told otherwise', () => {
  const options = parseCompareOptions([]);
  assert.deepEqual(options.rows, ROWS);
  assert.deepEqual(options.limits, LIMITS);
  assert.equal(options.turns, 2);
  assert.equal(options.scale, 1);
  assert.ok(options.minutes < 40);
});

test('takes single rows, and refuses those that do not exist', () => {
  const { rows } = parseCompareOptions(['--only', 'read', '--only', 'latency', '--quick']);
  assert.deepEqual([...new Set(rows.map(({ name }) => name))].sort(), ['latency', 'read']);
  assert.throws(() => parseCompareOptions(['--only', 'raed']), /no such row/);
});
