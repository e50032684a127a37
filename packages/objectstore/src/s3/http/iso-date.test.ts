import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { isoDate, wholeSeconds } from './encoding.js';

test('formats a time as Date does, in whole seconds', async () => {
  const times = fc.oneof(fc.integer({ min: -8.64e15, max: 8.64e15 }), fc.nat(2 * 86_400_000));
  await fc.assert(
    fc.property(times, (ms) => {
      assert.equal(isoDate(ms), new Date(wholeSeconds(ms)).toISOString());
    }),
  );
});
