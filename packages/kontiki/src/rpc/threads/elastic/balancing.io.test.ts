import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NULL_LOGGER } from '../../../common/logger.js';
import { eventually } from '../../../testing/eventually.js';
import type { ThreadLink } from '../thread-link.js';
import { testPool } from './pool.test-support.js';
import type { PoolMember } from './pool-member.js';

test('a connection leaves its I/O thread only if that thread stays the busier one', async (t) => {
  const { pool, machine } = testPool();
  const places: (ThreadLink | undefined)[] = [undefined, undefined];
  let moves = 0;
  const member: PoolMember = {
    ...{ logger: NULL_LOGGER, threads: [], follow: () => undefined },
    flows: () =>
      places.map((thread, at) => ({
        ...{ thread, bytesPerSecond: 100e6, costsRetry: false },
        moveTo: (to) => {
          places[at] = to;
          moves++;
        },
      })),
  };
  t.after(() => {
    pool.leave(member);
    return pool.stopped();
  });
  machine.mainIsBusy = true;
  pool.join(member);
  await eventually('the moves from the main thread', () => moves === 2);

  const [first, second] = pool.serving as [ThreadLink, ThreadLink];
  let isPeak = () => machine.checks % 4 !== 0;
  Object.defineProperty(first, 'busy', { get: () => (isPeak() ? 0.9 : 0.5) });
  Object.defineProperty(second, 'busy', { value: 0 });
  places.fill(first);
  const lastCheck = machine.checks + 30;
  await eventually('several short peaks', () => machine.checks >= lastCheck);
  assert.equal(moves, 2);

  isPeak = () => true;
  await eventually('the move', () => moves === 3);
  assert.deepEqual(places, [second, first]);
});
