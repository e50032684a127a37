import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nodeRuntime } from 'kontiki';
import { SLOT_BYTES, Spool } from './spool.js';

function putWith(freeMib: number) {
  const file = { async writev() {}, async truncate() {}, async close() {} };
  const fileSystem = { open: async () => file, freeBytes: async () => freeMib * 2 ** 20 };
  const spool = new Spool({ fileSystem, directory: '/spool' }, 2 ** 30, nodeRuntime().random);
  return spool.put([Buffer.alloc(SLOT_BYTES)]);
}

test('a slow upload waits on a small disk, and not on one that is nearly full', async () => {
  assert.equal((await putWith(200)).index, 0);
  await assert.rejects(putWith(90), ({ cause }) => /nearly full/.test(cause.message));
});
