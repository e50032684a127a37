import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualRuntime } from '../db/manual-runtime.test-support.js';
import { StoreError } from '../model/errors.js';
import { type KeyCommit, MAX_GROUP_KEYS, type OmClient } from '../rpc/api/om-api.js';
import { CommitGroups, GROUP_CHARACTERS, SLOW_GROUP_MS } from './commit-groups.js';

interface Sent {
  readonly method: string;
  readonly names: string[];
  answer(): void;
  fail(error: Error): void;
}

/** An OM that answers when the test says so, and refuses the keys that are named `refused`. */
function bench() {
  const runtime = new ManualRuntime();
  const sent: Sent[] = [];
  const resultOf = (etag: string) =>
    etag === 'refused' ? { error: { reason: 'QuotaExceeded', message: '' } } : { etag };
  const call = (method: string, args: KeyCommit & { keys?: KeyCommit[] }) =>
    new Promise((resolve, fail) => {
      const names = (args.keys ?? [args]).map(({ key }) => key);
      const answer = () =>
        resolve(args.keys ? { results: names.map(resultOf) } : resultOf(args.key));
      sent.push({ method, names, answer, fail });
    });
  const groups = new CommitGroups({ call } as OmClient, runtime.timers);
  const commit = (key: string, more = {}, level = 5): Promise<string> =>
    groups.commit({ key, ...more } as KeyCommit, level, { isGone: false }).then(
      ({ etag }) => etag,
      ({ reason }) => reason,
    );
  const namesAfter = async (ms: number) => {
    await runtime.advance(ms);
    await runtime.advance(0);
    return sent.map(({ names }) => names.join());
  };
  return { runtime, sent, commit, namesAfter };
}

test('a lone key waits for no timer, and those that follow share the next call', async () => {
  const { runtime, sent, commit, namesAfter } = bench();
  const all = [commit('a')];
  assert.deepEqual(await namesAfter(0), ['a']);
  all.push(commit('b'), commit('refused'), commit('c'));
  assert.deepEqual(await namesAfter(0), ['a']);
  sent[0]!.answer();
  assert.deepEqual(await namesAfter(0), ['a', 'b,refused,c']);
  sent[1]!.answer();
  assert.deepEqual(await Promise.all(all), ['a', 'b', 'QuotaExceeded', 'c']);
  assert.equal(runtime.scheduled.size, 0);
});

test('a slow group holds up the next for a bounded time, and fails only its own keys', async () => {
  const { sent, commit, namesAfter } = bench();
  const all = [commit('a'), commit('b')];
  await namesAfter(0);
  all.push(commit('c'));
  assert.deepEqual(await namesAfter(SLOW_GROUP_MS - 1), ['a,b']);
  assert.deepEqual(await namesAfter(1), ['a,b', 'c']);
  all.push(commit('d'));
  sent[0]!.fail(new StoreError('Unavailable', 'no leader'));
  assert.deepEqual(await namesAfter(0), ['a,b', 'c']);
  sent[1]!.answer();
  assert.deepEqual(await namesAfter(0), ['a,b', 'c', 'd']);
  sent[2]!.answer();
  assert.deepEqual(await Promise.all(all), ['Unavailable', 'Unavailable', 'c', 'd']);
});

test('a group is bounded in keys and in size, and a larger key goes alone', async () => {
  const { sent, commit, namesAfter } = bench();
  for (let n = 0; n < MAX_GROUP_KEYS + 1; n++) void commit('small');
  void commit('half', { owner: 'x'.repeat(GROUP_CHARACTERS / 2) });
  void commit('huge', { owner: 'x'.repeat(GROUP_CHARACTERS) });
  void commit('last');
  assert.deepEqual((await namesAfter(0)).slice(1), ['small,half', 'huge', 'last']);
  assert.equal(sent[0]!.names.length, MAX_GROUP_KEYS);
});

test('while the OM is below level 5, each key is a call that 0.4.0 knows', async () => {
  const { sent, commit } = bench();
  const all = [commit('a', {}, 4), commit('b', {}, 4)];
  for (const { answer } of sent) answer();
  assert.deepEqual(await Promise.all(all), ['a', 'b']);
  assert.deepEqual(
    sent.map(({ method }) => method),
    ['commitKey', 'commitKey'],
  );
});
