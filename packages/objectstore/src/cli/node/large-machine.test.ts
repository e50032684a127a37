import assert from 'node:assert/strict';
import { it } from 'node:test';
import { portThreadsFor } from './large-machine.js';

const LARGE = { cores: 8, memoryBytes: 8 * 1024 ** 3 };
const PEERS = { peers: ['a:1', 'b:1', 'c:1'] };

it('only a large machine whose datanode others reach gets threads for its ports', () => {
  const counts = [
    portThreadsFor(PEERS, LARGE),
    portThreadsFor({ ozone: true }, LARGE),
    portThreadsFor({}, LARGE),
    portThreadsFor({ peers: ['127.0.0.1:1', 'localhost:7'] }, LARGE),
    portThreadsFor(PEERS, { ...LARGE, cores: 7 }),
    portThreadsFor(PEERS, { ...LARGE, memoryBytes: 4 * 1024 ** 3 }),
  ];
  assert.deepEqual(counts, [2, 2, 0, 0, 0, 0]);
});
