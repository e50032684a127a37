import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseSettingsOptions } from './options.js';

const KNOWN = ['first', 'second'];

test('settings runs all parts unless some are named', () => {
  assert.deepEqual(parseSettingsOptions([], KNOWN).parts, KNOWN);
  const options = parseSettingsOptions(['second', '--alone', 'second', '--scale', '0.5'], KNOWN);
  assert.deepEqual([options.parts, options.hasOthers, options.scale], [['second'], false, 0.5]);
});

test('settings refuses an unknown part and a scale out of range', () => {
  assert.throws(() => parseSettingsOptions(['third'], KNOWN), /third: expected first, second/);
  assert.throws(() => parseSettingsOptions(['--scale', '0'], KNOWN), /--scale 0: expected/);
});
