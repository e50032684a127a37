import { deepEqual, equal, throws } from 'node:assert/strict';
import { test } from 'node:test';
import {
  cellBytesOf,
  indexesOf,
  isDecodable,
  pieceAt,
  pieceBytesOf,
  shardIndexOf,
} from './pieces.js';
import { codeOf, domainsFor, parseRedundancy, policyOf } from './redundancy.js';

const KIB = 1024;

test('policies are read as people type them', () => {
  const typed = [' RS-3-2\n', 'rs-6-3-1024k', 'Replicas', 'mirror-2', 'rs-16-4'];
  deepEqual(typed.map(parseRedundancy), ['rs-3-2', 'rs-6-3', 'replicas', 'mirror-2', 'rs-16-4']);
  deepEqual(codeOf('mirror-3'), { k: 1, m: 2 });
  equal(policyOf(codeOf('rs-10-4')), 'rs-10-4');
  equal(codeOf('replicas'), undefined);
});

test('anything else is refused, with the forms that exist', () => {
  for (const text of [
    '',
    'rs-1-1',
    'rs-17-1',
    'rs-3-0',
    'rs-3-5',
    'xor-2-1',
    'mirror-1',
    'rs-2',
    3,
  ]) {
    throws(() => parseRedundancy(text), { reason: 'InvalidArgument', message: /rs-K-M/ });
  }
});

test('a code needs so many domains that none has more than its parity', () => {
  const policies = ['rs-2-1', 'rs-3-2', 'rs-6-3', 'rs-10-4', 'rs-2-2', 'mirror-3'] as const;
  deepEqual(
    policies.map((policy) => domainsFor(codeOf(policy)!)),
    [3, 3, 3, 4, 2, 2],
  );
});

test('a block is split into cells of at least 64 KiB, in steps of 16 KiB (O-50)', () => {
  const code = { k: 3, m: 2 };
  const lengthsOf = (bytes: number) => indexesOf(code).map((p) => pieceBytesOf(code, bytes, p));
  deepEqual(lengthsOf(1), [1, 0, 0, 1, 1]);
  deepEqual(lengthsOf(64 * KIB + 1), [64 * KIB, 1, 0, 64 * KIB, 64 * KIB]);
  deepEqual(lengthsOf(192 * KIB + 1), [80 * KIB, 80 * KIB, 32 * KIB + 1, 80 * KIB, 80 * KIB]);
  equal(cellBytesOf(code, 16 * KIB * KIB), 5472 * KIB);
});

test('pieces rotate with the id of their block, also beyond 32 bits', () => {
  const code = { k: 2, m: 1 };
  for (const localId of [1, 2, 3, 2 ** 53 - 2]) {
    const shards = indexesOf(code).map((piece) => shardIndexOf(code, localId, piece));
    equal(shards[0], localId % 3);
    deepEqual(
      shards.map((index) => pieceAt(code, localId, index)),
      [0, 1, 2],
    );
  }
});

test('an empty data piece counts as known', () => {
  const hasOnlyParity = (index: number) => index === 2;
  equal(isDecodable({ k: 2, m: 1 }, { localId: 3, length: 100 }, hasOnlyParity), true);
  equal(isDecodable({ k: 2, m: 1 }, { localId: 3, length: 65 * KIB }, hasOnlyParity), false);
});
