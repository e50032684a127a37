import assert from 'node:assert/strict';
import { posix, win32 } from 'node:path';
import { test } from 'node:test';
import { distinctPaths, isWithin, join, resolveWithSlashes, usePathsOf } from './paths.js';

test('a directory that is named twice is one volume', () => {
  assert.equal(distinctPaths(['data', 'data/', './data']).length, 1);
  assert.deepEqual(distinctPaths(['/a', '/b']), ['/a', '/b']);
});

test('backslashes and case are ignored on Windows, and only there', (t) => {
  t.after(() => usePathsOf());
  const results = () => [
    join('a\\b', 'c'),
    isWithin('D:\\A\\b', 'd:/a'),
    distinctPaths(['/a', '/A']).length,
  ];
  usePathsOf(posix);
  assert.deepEqual(results(), ['a\\b/c', false, 2]);
  usePathsOf(win32);
  assert.deepEqual(results(), ['a\\b\\c', true, 1]);
  assert.equal(join('D:/a', 'b'), 'D:/a/b');
  const given = ['D:\\a\\..\\b\\', '\\\\host\\share\\a', '\\a'];
  assert.deepEqual(
    given.map((path) => resolveWithSlashes(path)),
    ['D:/b', '//host/share/a', '/a'],
  );
  assert.deepEqual([isWithin('D:/ab', 'D:/a'), isWithin('D:/a', 'D:\\')], [false, true]);
});
