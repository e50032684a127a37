import assert from 'node:assert/strict';
import { test } from 'node:test';
import { inspect } from './inspect.js';

test('a file that cannot be read is no corruption, and one with wrong content is', async () => {
  const inspectWith = (readFile: () => Promise<Buffer>) =>
    inspect({ list: async () => [{ name: 'CURRENT' }], readFile } as never, 'db');
  const failure = new Error('EMFILE');
  const unreadable = inspectWith(() => Promise.reject(failure));
  await assert.rejects(unreadable, (error) => error === failure);
  const wrong = inspectWith(async () => Buffer.from('wrong'));
  await assert.rejects(wrong, { reason: 'Corrupt', message: /CURRENT names no manifest/ });
});
