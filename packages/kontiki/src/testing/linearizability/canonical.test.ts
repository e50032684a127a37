import assert from 'node:assert/strict';
import { test } from 'node:test';
import { InvalidArgumentError } from '../../common/errors.js';
import { canonical, isSameValue } from './canonical.js';

test('equal values have the same canonical string, and different values do not', () => {
  const groups = [
    [
      { a: 1, b: [2, 3] },
      { b: [2, 3], a: 1 },
    ],
    [
      new Map([
        ['a', 1],
        ['b', 2],
      ]),
      new Map([
        ['b', 2],
        ['a', 1],
      ]),
    ],
    [new Set(['a', 'b']), new Set(['b', 'a'])],
    [Uint8Array.of(1, 2), Uint8Array.of(1, 2)],
    [[1, 2]],
    ['1'],
    [1],
    [1n],
    [null],
    [undefined],
    [true],
    ['a:1,b'],
    [{ 'a:1,b': 1 }],
    [{ a: 1, b: 1 }],
    [{ a: undefined }],
    [{}],
  ];
  const all = groups.flatMap((values, group) => values.map((value) => ({ value, group })));
  for (const a of all) {
    for (const b of all) {
      assert.equal(isSameValue(a.value, b.value), a.group === b.group);
      assert.equal(canonical(a.value) === canonical(b.value), a.group === b.group);
    }
  }
});

test('values that cannot be compared are rejected', () => {
  for (const value of [() => 1, Symbol('a'), new Date(0), [new (class Account {})()]]) {
    assert.throws(() => canonical(value), InvalidArgumentError);
  }
});
