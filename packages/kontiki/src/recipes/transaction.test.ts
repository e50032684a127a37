import assert from 'node:assert/strict';
import { test } from 'node:test';
import { InvalidArgumentError } from '../common/errors.js';
import { encodeTransaction, rangeOf, type StoreTransaction } from './transaction.js';
import { prefixOf } from './wait-queue.js';

/** As programs without types may call it. */
function encode(transaction: unknown): () => unknown {
  return () => encodeTransaction(transaction as StoreTransaction);
}

test('what is no key, value or number does not become an empty one', () => {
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

test('half a character in a key is refused: servers would take all of them for one', () => {
  const half = 'a\u{1f600}'.slice(0, 2);
  assert.throws(encode({ do: [{ put: half, value: '' }] }), /half a character/);
  assert.throws(() => rangeOf('a', { after: half }), /half a character/);
  assert.throws(() => prefixOf('locks', half), /half a character/);
  assert.equal(rangeOf('a\u{1f600}').key, 'a\u{1f600}');
});
