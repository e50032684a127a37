import assert from 'node:assert/strict';
import { getEventListeners } from 'node:events';
import { test } from 'node:test';
import { StateMachineException } from '../protocol/exceptions.js';
import { eventually } from '../testing/eventually.js';
import { HistoryCompactedError, type StoreClient } from './index.js';
import { RELEASES, recordRequests, startStore } from './test-cluster.test-support.js';

async function overflowHistory(store: StoreClient): Promise<void> {
  for (let i = 0; i < 11; i++) {
    const puts = Array.from({ length: 1_000 }, (_, n) => ({ put: `busy/${n}`, value: '' }));
    await store.transaction({ do: puts });
  }
}

for (const [release, Machine] of RELEASES) {
  test(`thousands of watches share a few polls, on ${release} servers`, async () => {
    await using group = await startStore(Machine);
    const { store } = group;
    const stop = new AbortController();
    const { signal } = stop;
    const requests = recordRequests(store);
    const next = (key: string) => store.watch(key, { signal }).next();
    const watches = Array.from({ length: 5_000 }, (_, i) => next(`user/${i}`));
    const ended = Promise.allSettled(watches);
    await eventually('they wait', () => requests.filter((kind) => kind === 'watch').length >= 4);
    assert.equal(requests.filter((kind) => kind === 'ranges').length, 1);
    assert.equal(getEventListeners(signal, 'abort').length, 1);
    await assert.rejects(next(''), StateMachineException);
    await group.cluster.restartServer(await group.cluster.killLeader());
    for (const i of [7, 4_999]) {
      await store.put(`user/${i}`, `to ${i}`);
      assert.equal((await watches[i])?.value?.item?.text(), `to ${i}`);
    }
    assert.ok(requests.length < 500, `${requests.length} requests`);
    stop.abort(new Error('enough'));
    const served = (await ended).filter(({ status }) => status === 'fulfilled');
    assert.equal(served.length, 2);
    assert.equal(getEventListeners(signal, 'abort').length, 0);
  });

  test(`each watch gets the changes after its own revision, on ${release} servers`, async () => {
    await using group = await startStore(Machine);
    const { store } = group;
    const revisions = [(await store.list('')).revision];
    const take = async (key: string, prefix: boolean, after: number, count: number) => {
      const texts: string[] = [];
      for await (const { item } of store.watch(key, { prefix, after })) {
        texts.push(item?.text() ?? '');
        // A slow consumer, which falls behind the shared poll.
        if (prefix) await store.get('other');
        if (texts.length === count) break;
      }
      return texts.join('');
    };
    const early = take('k/\u{1f600}', false, revisions[0] ?? 0, 3);
    const keys = ['k/\u{1f600}', 'k/\u{1f601}'];
    for (let i = 0; i < 4; i++)
      revisions.push((await store.put(keys[i % 2] ?? '', `${i}`)).revision);
    const late = revisions.map((after, i) => take('k/', true, after, 6 - i));
    const other = take('k/\u{1f601}', false, revisions[2] ?? 0, 2);
    await assert.rejects(store.watch('k/', { after: 1e9 }).next(), HistoryCompactedError);
    for (let i = 4; i < 6; i++) await store.put(keys[i % 2] ?? '', `${i}`);
    assert.deepEqual(await Promise.all([early, other]), ['024', '35']);
    assert.deepEqual(await Promise.all(late), ['012345', '12345', '2345', '345', '45']);
  });
}

test('compaction ends only the watches that have missed a change', async () => {
  await using group = await startStore();
  const { store } = group;
  const { revision: after } = await store.put('quiet', 'old');
  await store.put('gone', '');
  await store.delete('gone');
  await overflowHistory(store);
  await group.cluster.killLeader();
  const next = (key: string, prefix = false) => store.watch(key, { prefix, after }).next();
  const quiet = Promise.all([next('quiet'), next('quiet/new'), next('qui', true)]);
  await Promise.all(
    [next('gone'), next('busy/', true)].map((lost) => assert.rejects(lost, HistoryCompactedError)),
  );
  await store.transaction({ do: ['quiet', 'quiet/new'].map((put) => ({ put, value: 'new' })) });
  assert.deepEqual(
    (await quiet).map(({ value }) => value?.key),
    ['quiet', 'quiet/new', 'quiet'],
  );
});
