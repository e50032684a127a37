import assert from 'node:assert/strict';
import { test } from 'node:test';
import { retryOnExhaustion } from './retries.js';

function lacking(code: string): Error {
  return Object.assign(new Error(code), { code });
}

test('retries while the process has no descriptors, and for no other error', async () => {
  let tries = 0;
  const result = retryOnExhaustion(() => {
    if (++tries < 4) throw lacking('EMFILE');
    return 'open';
  });
  assert.equal(await result, 'open');
  assert.equal(tries, 4);
  tries = 0;
  const refused = retryOnExhaustion(() => {
    tries++;
    throw lacking('ENOENT');
  });
  await assert.rejects(refused, { code: 'ENOENT' });
  assert.equal(tries, 1);
});
