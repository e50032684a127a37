import assert from 'node:assert/strict';
import { test } from 'node:test';
import { mergeWarnings } from './merged-warnings.js';

test('the same warning about several disks is printed once, and names all of them', () => {
  const disks = ['/a', '/b/', '/mnt/a'];
  const warnings = ['/a/x is bad', 'no path', '/b/x is bad', '/b/y is bad', '/mnt/a/x is bad'];
  assert.deepEqual(mergeWarnings(warnings, disks), [
    '/a/x is bad (the same on /b, /mnt/a)',
    'no path',
    '/b/y is bad',
  ]);
});
