import assert from 'node:assert/strict';
import { test } from 'node:test';
import { InvalidArgumentError } from '../common/errors.js';
import { encodeTransaction, rangeOf, type StoreTransaction } from './transaction.js';
import { prefixOf } from './wait-queue.js';

/** Encodes untyped input, as from JavaScript. */
function encode(transaction: unknown): () => unknown {
  return () => encodeTransaction(transaction as StoreTransaction);
}

test('an invalid key, value or number is rejected instead of being encoded as empty', () => {
  const nothing = undefined;
  const operations = [
    { put: 'a', value: nothing },
    { put: 'a', value: null },
    { put: 'a', value: new Uint16Array(1) },
    { put: nothing, value: '' },
    { touch: nothing },
    { delete: nothing },
    { deletePrefix: nothing },
    { get: nothing },
    { list: nothing },
    { remove: 'a' },
  ];
  for (const one of operations) assert.throws(encode({ do: [one] }), InvalidArgumentError);
  const conditions = [
    { key: nothing, exists: true },
    { key: 'a', value: nothing },
    { key: 'a', value: null },
    { key: 'a', revision: nothing },
    { key: 'a', createdRevision: { not: nothing } },
    { key: 'a', version: {} },
    { key: 'a', revison: 7 },
  ];
  for (const one of conditions) assert.throws(encode({ if: [one], do: [] }), InvalidArgumentError);
  assert.throws(encode({ do: [{ remove: 'a' }] }), /no operation has the properties remove/);
});

test('a key with a lone surrogate is rejected, because such keys would collide', () => {
  const half = 'a\u{1f600}'.slice(0, 2);
  assert.throws(encode({ do: [{ put: half, value: '' }] }), /lone surrogate/);
  assert.throws(() => rangeOf('a', { after: half }), /lone surrogate/);
  assert.throws(() => prefixOf('locks', half), /lone surrogate/);
  assert.equal(rangeOf('a\u{1f600}').key, 'a\u{1f600}');
});
