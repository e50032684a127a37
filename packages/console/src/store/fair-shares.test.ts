import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FairShares } from './fair-shares.js';

test('users who take all that they can leave places for others, and get them back', async () => {
  const shares = new FairShares('transfers', { total: 16, perUser: 6 });
  // The work lasts until the test first waits.
  const takeAll = (user: string) =>
    Promise.allSettled(Array.from({ length: 20 }, () => shares.run(user, () => Promise.resolve())));
  const attempts = ['a', 'b', 'c', 'd', 'e', 'f'].map(takeAll);
  assert.throws(() => shares.check('a'), /share of transfers, which is 6/);
  assert.throws(() => shares.check('f'), /no room/);
  const served = (await Promise.all(attempts)).map(
    (results) => results.filter(({ status }) => status === 'fulfilled').length,
  );
  assert.deepEqual(served, [6, 5, 3, 1, 1, 0]);
  await assert.rejects(
    shares.run('a', () => Promise.reject(new Error('broken off'))),
    /broken/,
  );
  assert.equal((await takeAll('a')).filter(({ status }) => status === 'fulfilled').length, 6);
});
