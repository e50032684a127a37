import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hex32, numberKey, numberOfKey } from './keys.js';

test('the key of a number is its 14 hexadecimal digits', () => {
  for (let bits = 0; bits <= 53; bits++) {
    for (const value of [2 ** bits - 1, 2 ** bits, Math.floor(2 ** bits / Math.PI)]) {
      const digits = BigInt(value).toString(16).padStart(14, '0');
      assert.equal(numberKey(value), digits);
      assert.equal(hex32(value), digits.slice(6));
      assert.equal(numberOfKey(digits), value);
    }
  }
});
