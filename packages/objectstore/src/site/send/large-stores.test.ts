import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sampledShareOf } from './audit.js';
import { isBaseDue } from './sender.js';

const [MIB, GIB, TIB] = [2 ** 20, 2 ** 30, 2 ** 40];

test('the daily read-back is a hundredth, within 10 GiB and half an hour of the rate', () => {
  const bytesOf = (total, rate) => Math.round(total * sampledShareOf(total, rate));
  assert.deepEqual(
    [bytesOf(100 * GIB, 0), bytesOf(40 * TIB, 0), bytesOf(40 * TIB, 2 * MIB), bytesOf(0, MIB)],
    [GIB, 10 * GIB, 3600 * MIB, 0],
  );
});

test('a base is due when the changes outweigh the last one, or are too many to merge', () => {
  const settings = { keepMs: 86_400_000 };
  const isDue = (rows, laterRows) =>
    isBaseDue({ settings, base: { rows, laterRows, laterPoints: 1, startedMs: 0 } }, 0);
  for (const [rows, mostRows] of [
    [10, 100_000],
    [1_000_000, 1_000_000],
    [50_000_000, 5_000_000],
  ])
    assert.deepEqual([isDue(rows, mostRows), isDue(rows, mostRows + 1)], [false, true]);
});
