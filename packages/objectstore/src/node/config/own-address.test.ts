import assert from 'node:assert/strict';
import { test } from 'node:test';
import { resolveAddresses } from './own-address.js';

test('a start may succeed later if no peer is this node, but not if several are', async () => {
  const resolve = (isOwn: boolean) =>
    resolveAddresses({ peers: ['a.invalid', 'b.invalid'] }, undefined, {
      isOwnHost: async () => isOwn,
    });
  await assert.rejects(resolve(false), { details: { mayPass: true } });
  await assert.rejects(resolve(true), { reason: 'InvalidConfiguration', details: {} });
});
