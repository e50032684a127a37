import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { BlockRef } from '../model/blocks.js';
import { inlineOf, inlineRef } from '../model/inline.js';
import type { OmClient } from '../rpc/api/om-api.js';
import { type BlockAccess, readWithBlocks } from './inline-moves.js';

const BLOCK: BlockRef = { containerId: 3, localId: 4, length: 2, commitSequenceId: 5 };
const inlineKey = (id: number) => ({
  key: 'k',
  blocks: [inlineRef(id, 2, inlineOf(Buffer.from('ab')))],
});

function accessWith(result: string): BlockAccess {
  return {
    om: { call: async () => ({ results: [result] }) } as OmClient,
    data: { write: async () => ({ size: 2, blocks: [BLOCK], leaseId: 1 }) },
  };
}

/** The replies of `getKey`, `lookup` and `listDirectory`. */
const SHAPES = [
  (key: object) => key,
  (key: object) => ({ key }),
  (key: object) => ({ items: [key] }),
];

test('a reader of blocks gets the block that the key has after the move', async () => {
  const moved = { key: 'k', blocks: [{ ...BLOCK, localId: 9 }] };
  for (const shape of SHAPES) {
    const replies = [shape(inlineKey(1)), shape(moved)];
    assert.deepEqual(
      await readWithBlocks(accessWith('spare'), async () => replies.shift()),
      shape(moved),
    );
  }
});

test('a key that is overwritten again and again does not keep such a reader waiting', async () => {
  for (const shape of SHAPES) {
    let id = 0;
    const reply = await readWithBlocks(accessWith('spare'), async () => shape(inlineKey(++id)));
    assert.deepEqual([reply, id], [shape({ key: 'k', blocks: [BLOCK] }), 2]);
  }
});

test('a block whose lease has expired is given to no reader', async () => {
  const read = readWithBlocks(accessWith('expired'), async () => inlineKey(1));
  await assert.rejects(read, { reason: 'Unavailable' });
});
