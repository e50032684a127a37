import assert from 'node:assert/strict';
import { test } from 'node:test';
import { jsonCodec } from './codec.js';

const dictionary = Object.assign(Object.create(null), { a: 1 });

/** Logs hold these bytes, so they must never change. */
const VECTORS: readonly (readonly [unknown, string])[] = [
  [undefined, ''],
  [{ b: [1, null, true], a: 'é\ud800' }, '{"b":[1,null,true],"a":"é\\ud800"}'],
  [[undefined], '[{"$":"undefined","v":null}]'],
  [-0, '{"$":"number","v":"-0"}'],
  [Number.NEGATIVE_INFINITY, '{"$":"number","v":"-Infinity"}'],
  [2n ** 70n, '{"$":"bigint","v":"1180591620717411303424"}'],
  [new Date(5), '{"$":"Date","v":5}'],
  [Uint8Array.of(9, 1, 2).subarray(1), '{"$":"Uint8Array","v":"AQI="}'],
  [Buffer.of(1, 2), '{"$":"Buffer","v":"AQI="}'],
  [new Map([[1, new Set(['a'])]]), '{"$":"Map","v":[[1,{"$":"Set","v":["a"]}]]}'],
  [{ $: 'Date', v: 5 }, '{"$":"Object","v":[["$","Date"],["v",5]]}'],
  [dictionary, '{"$":"Dictionary","v":[["a",1]]}'],
  [JSON.parse('{"__proto__":{"a":1}}'), '{"__proto__":{"a":1}}'],
];

test('values have a fixed encoding, and survive it', () => {
  for (const [value, text] of VECTORS) {
    assert.equal(Buffer.from(jsonCodec.encode(value)).toString(), text);
    assert.deepEqual(jsonCodec.decode(new TextEncoder().encode(text)), value);
  }
});

test('a value that would not survive is refused', () => {
  const circle: unknown[] = [];
  circle.push(circle);
  for (const value of [circle, { a: () => 1 }, new (class Account {})(), new Float64Array(1)]) {
    assert.throws(() => jsonCodec.encode(value), { code: 'KONTIKI_UNSUPPORTED_VALUE' });
  }
});

test('malformed or deeply nested text is refused', () => {
  for (const text of ['{', '{"$":"Map"}', '{"$":"Regex","v":"a"}', '{"$":"bigint","v":"x"}']) {
    assert.throws(() => jsonCodec.decode(Buffer.from(text)));
  }
  const deep = Buffer.from(`${'['.repeat(101)}${']'.repeat(101)}`);
  assert.throws(() => jsonCodec.decode(deep), /100 levels/);
});
