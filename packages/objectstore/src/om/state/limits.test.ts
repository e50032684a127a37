import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isStoreError } from '../../model/errors.js';
import { checkKeyName, checkName, quoted } from './limits.js';

function isValid(check: () => void): boolean {
  try {
    check();
    return true;
  } catch (error) {
    if (isStoreError(error, 'InvalidName')) return false;
    throw error;
  }
}

test('the name of a bucket has 3 to 63 characters in valid labels, and is no IP address', () => {
  const valid = ['abc', 'a'.repeat(63), 'a-b.c', '1.2.3'];
  const invalid = ['ab', 'a'.repeat(64), 'a..b', 'a-.b', 'Abc', '1.2.3.4'];
  assert.deepEqual(
    [...valid, ...invalid].filter((name) => isValid(() => checkName('bucket', name))),
    valid,
  );
});

test('the name of a key is valid by its layout and the level', () => {
  const longest = `${'a'.repeat(1024)}/`.repeat(4).slice(0, 4096);
  // The key, and whether it is valid when flat, as a path at level 1, and as a path at level 2.
  for (const [key, ...expected] of [
    ['', false, false, false],
    ['é'.repeat(512), true, true, true],
    [`${'é'.repeat(512)}a`, false, false, false],
    [longest, false, false, true],
    [`${longest}a`, false, false, false],
    ['.snapshot/a', true, true, false],
    ['.snapshots/.snapshot', true, true, true],
    ['a//b', true, false, false],
    ['a/./b', true, false, false],
    ['a/..', true, false, false],
  ] as const) {
    const check = (isPath: boolean, level: number) =>
      isValid(() => checkKeyName(key, isPath, level));
    assert.deepEqual([check(false, 2), check(true, 1), check(true, 2)], expected, quoted(key));
  }
});

test('a message quotes the first 200 characters of a name', () => {
  assert.equal(quoted('a'.repeat(200)), `"${'a'.repeat(200)}"`);
  assert.equal(quoted('a'.repeat(201)), `"${'a'.repeat(200)}..."`);
});
