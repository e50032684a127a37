import assert from 'node:assert/strict';
import { test } from 'node:test';
import { UNUSED_KEYS } from './keys/unused-keys.js';
import { LIMITS } from './limits.test-support.js';
import { definitionOf, isKeyName, KEY_NAMES } from './registry.js';

const NUMBERS = ['duration', 'size', 'int', 'long', 'double'];

/** A bit less than the least value. */
function below(least: string): string {
  if (least === '1ns') return '0';
  if (least.endsWith('ms')) return `${Number.parseInt(least, 10) - 1}999us`;
  return String(Number(least) - 1);
}

test('every numeric setting with an effect has explicit limits', () => {
  const numbers = KEY_NAMES.filter(
    (key) => NUMBERS.includes(definitionOf(key).type) && !UNUSED_KEYS.has(key),
  );
  assert.deepEqual(Object.keys(LIMITS).sort(), numbers.sort());
});

for (const [key, [least, greatest]] of Object.entries(LIMITS)) {
  test(`${key} is a number from ${least} to ${greatest}`, () => {
    assert.ok(isKeyName(key));
    const { type, parse } = definitionOf(key);
    const refuses = (text: string): void =>
      assert.throws(() => parse(text, key), { code: 'KONTIKI_CONFIG_INVALID', key }, text);
    for (const text of [least, greatest]) assert.ok(Number.isFinite(parse(text, key)), text);
    for (const text of ['', 'many', 'NaN', 'Infinity']) refuses(text);
    if (type === 'double') refuses('1.01');
    else for (const text of [below(least), '1.5']) refuses(text);
    if (/^\d+$/.test(greatest) && type !== 'double') refuses(String(Number(greatest) + 1));
  });
}
