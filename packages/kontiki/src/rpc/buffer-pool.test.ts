import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BufferPool, roundedCapacity } from './buffer-pool.js';

const poolOf = (idleBytesMax: number) =>
  new BufferPool({
    capacityFor: roundedCapacity,
    allocate: (capacity) => new Uint8Array(capacity),
    idleBytesMax,
  });

test('a capacity is at most an eighth above the length, and is its own capacity', () => {
  const lengths = [0, 1, 7, 17, 1_024, 1_025, 1_000_000, 2 ** 20 + 1];
  const capacities = [0, 1, 7, 18, 1_024, 1_152, 2 ** 20, 2 ** 20 + 2 ** 17];
  assert.deepEqual(lengths.map(roundedCapacity), capacities);
  assert.deepEqual(capacities.map(roundedCapacity), capacities);
});

test('a full pool drops other sizes to keep the size that is used now', () => {
  const pool = poolOf(4_096);
  for (const buffer of [1_024, 1_024, 1_024].map((size) => pool.take(size))) pool.give(buffer);
  const current = [2_048, 2_048, 2_048].map((size) => pool.take(size));
  for (const buffer of current) pool.give(buffer);
  assert.equal(pool.idleBytes, 4_096);
  assert.equal(pool.idleCapacityFor(1_024), 2_048);
  assert.equal(pool.take(2_000), current[1]);
});

test('a buffer above the limit displaces nothing', () => {
  const pool = poolOf(4_096);
  pool.give(pool.take(1_024));
  pool.give(pool.take(8_192));
  assert.equal(pool.idleBytes, 1_024);
});
