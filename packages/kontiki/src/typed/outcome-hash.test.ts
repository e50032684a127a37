import assert from 'node:assert/strict';
import { test } from 'node:test';
import { jsonCodec } from './codec.js';
import { encodeResult } from './messages.js';
import { outcomeHashOf } from './outcome-hash.js';
import { errorReply } from './thrown.js';

test('the hash of a result stays as it is, since releases compare it', () => {
  const hashes = [undefined, 7, 'x'.repeat(200)].map((result) =>
    outcomeHashOf(encodeResult(result, jsonCodec), jsonCodec, 5),
  );
  assert.deepEqual(hashes, [1879063548, 1155559559, 1947315649]);
});

test('the wording of an error, which differs between releases of Node, is no difference', () => {
  const [one, other] = ['a', 'b'].map((text) => errorReply(new TypeError(text), {}));
  assert.equal(outcomeHashOf(one!, jsonCodec, 1), outcomeHashOf(other!, jsonCodec, 2));
});

test('a codec whose bytes differ each time gives equal results the same hash', () => {
  let salt = 0;
  const codec = {
    encode: (value) => Buffer.from(JSON.stringify([salt++, value])),
    decode: (bytes) => JSON.parse(String(bytes))[1],
  };
  const [one, same, other] = [7, 7, 8].map((n) => outcomeHashOf(encodeResult(n, codec), codec, 0));
  assert.equal(one, same);
  assert.notEqual(one, other);
});
