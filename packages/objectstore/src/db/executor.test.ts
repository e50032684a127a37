import assert from 'node:assert/strict';
import { test } from 'node:test';
import { StoreError } from '../model/errors.js';
import type { ServiceDefinition } from './definition.js';
import { localService } from './local-service.test-support.js';
import { table } from './types.js';

const COUNTS = table<number>('c');
const parse = (args: unknown) => args as { limit: number };
const counter: ServiceDefinition<{ add(args: { limit: number }): number }, object> = {
  name: 'om',
  formatVersion: 1,
  queries: {},
  commands: {
    add: {
      parse,
      async apply(tx, { limit }) {
        const sum = ((await tx.load(COUNTS, 'sum')) ?? 0) + 1;
        tx.put(COUNTS, 'sum', sum);
        if (limit < 0) throw new TypeError('a bug');
        if (sum > limit) throw new StoreError('QuotaExceeded', 'over the limit');
        return sum;
      },
      onRefusal: async (tx) =>
        tx.put(COUNTS, 'refusals', ((await tx.load(COUNTS, 'refusals')) ?? 0) + 1),
    },
  },
};

test('a retry gets the first result, also across a jump of the clock', async () => {
  let nowMs = 0;
  await using service = await localService(counter, () => nowMs);
  assert.equal(await service.call('add', { limit: 9 }, { requestId: 'a' }), 1);
  nowMs = 1e12;
  assert.equal(await service.call('add', { limit: 9 }), 2);
  assert.equal(await service.call('add', { limit: 9 }, { requestId: 'a' }), 1);
  assert.equal(await service.database.load(COUNTS, 'sum'), 2);
});

test('a refusal discards the changes, runs `onRefusal` once, and stays a refusal', async () => {
  await using service = await localService(counter);
  const refused = { reason: 'QuotaExceeded' };
  await assert.rejects(service.call('add', { limit: 0 }, { requestId: 'a' }), refused);
  await assert.rejects(service.call('add', { limit: 9 }, { requestId: 'a' }), refused);
  assert.equal(await service.database.load(COUNTS, 'sum'), undefined);
  assert.equal(await service.database.load(COUNTS, 'refusals'), 1);
});

test('any other error is not a result', async () => {
  await using service = await localService(counter);
  await assert.rejects(service.call('add', { limit: -1 }), TypeError);
  assert.equal(await service.database.load(COUNTS, 'refusals'), undefined);
});
