import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NameClashes } from './name-clashes.js';

function clash(...names) {
  const clashes = new NameClashes();
  return names.some((name) => clashes.add(name) !== undefined);
}

test('names that a file system takes for one are found, in either order', () => {
  for (const [one, other] of [
    ['Report.txt', 'report.txt'],
    ['notes', 'notes. '],
    ['log', 'LOG:1'],
    ['a', 'a/b'],
    ['A', 'a/'],
    ['A./b', 'a/b'],
    ['\u00e9', 'e\u0301'],
  ]) {
    assert.deepEqual([clash(one, other), clash(other, one)], [true, true], one);
  }
});

test('names that only share a folder or a beginning are no clash', () => {
  assert.equal(clash('a/', 'a/b', 'A/c', 'ab', 'T10:00', 'T10:05', 'a.b', '.a'), false);
});
