/** The end of a data stream removes its file only if nothing else can need that. */
import { deepEqual, equal } from 'node:assert/strict';
import { test } from 'node:test';
import { BlockSink } from './block-stream.js';

async function isRemoved({ isCurrent = true, isAlone = true, state = 'open' }) {
  let wasRemoved = false;
  const block = {
    heldEnd: 0,
    endStream: () => isAlone,
    async remove() {
      wasRemoved = true;
    },
  };
  const container = { row: { state }, openBlocks: new Map([[7, isCurrent ? block : {}]]) };
  await new BlockSink({ container, localId: 7, block } as never).cleanUp();
  return wasRemoved;
}

test('an abandoned stream removes its file', async () => {
  equal(await isRemoved({}), true);
});

test('a file stays that a later writer, a log entry or a rebuild may have filled', async () => {
  const cases = [{ isCurrent: false }, { isAlone: false }, { state: 'closed' }];
  deepEqual(await Promise.all(cases.map(isRemoved)), [false, false, false]);
});
