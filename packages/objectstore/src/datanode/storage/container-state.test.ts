import { deepEqual, throws } from 'node:assert/strict';
import { test } from 'node:test';
import { ContainerState } from './container-state.js';

const environment = { index: { write() {}, get: () => 4 } };

class Shard extends ContainerState {
  onChange() {}
  onPlaced() {}
}

test('a shard awaits its pieces until it has them or gives up its folder (O-52e)', () => {
  const fromAfter = (state: string, step: (shard: Shard) => void) => {
    const shard = new Shard(environment as never, 1, { state, unindexedFrom: 7 } as never);
    step(shard);
    return shard.row.unindexedFrom;
  };
  const waiting = [
    fromAfter('open', (shard) => shard.closeAtStart()),
    fromAfter('closed', (shard) => shard.writeOff()),
  ];
  deepEqual(waiting, [7, 7]);
  // A recovery closes its shard, and must not do so with half a copy or a deleted one.
  const ended = [
    fromAfter('closed', (shard) => shard.beginCopy()),
    fromAfter('open', (shard) => shard.delete()),
    fromAfter('open', (shard) => shard.writeOff()),
    fromAfter('closed', (shard) => shard.placeUnverified({ id: 'other' } as never, 0)),
  ];
  deepEqual(ended, Array(4).fill(undefined));
  throws(() => fromAfter('closed', (shard) => shard.place({} as never)), /O-52e/);
});

test('only a complete replica without blocks is deleted as an emptied one (O-13b)', () => {
  const flaws = [
    { blockCount: 1 },
    { state: 'copying' },
    { isCorrupt: true },
    { preservedPacks: 0 },
  ];
  const verdicts = [{}, ...flaws].map((flaw) => {
    const shard = new Shard(environment, 1, { state: 'closed', blockCount: 0, ...flaw });
    shard.delete();
    return shard.row.wasEmptied === true;
  });
  deepEqual(verdicts, [true, false, false, false, false]);
});
