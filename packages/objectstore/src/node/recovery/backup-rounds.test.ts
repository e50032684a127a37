import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { NULL_LOGGER } from 'kontiki';
import { Scheduler } from '../../common/scheduler.js';
import { sleep } from '../../common/time.js';
import { ManualRuntime } from '../../db/manual-runtime.test-support.js';
import { StoreError } from '../../model/errors.js';
import type { LatestBackup } from '../../rpc/role.js';
import { BackupRounds } from './backup-rounds.js';

const MINUTE_MS = 60_000;

/** A single node with the default interval. `minutes` has the end of each backup. */
function setUp(t: TestContext) {
  const runtime = new ManualRuntime();
  const store = {
    minutes: [] as number[],
    latest: undefined as LatestBackup | undefined,
    generation: 1,
    stallMinutes: 0,
    isFailing: false,
    isFull: false,
    /** The minutes that each backup takes, unless `stallMinutes` is set. */
    roundMinutes: 0,
    hasFailed: false,
    isSilent: false,
    isLeader: true,
  };
  const node = { id: 'a', address: 'a:1', health: 'healthy' };
  const call = async () => ({ members: [node], nodes: [node], masterKeyId: 'k', ...store });
  const send = async (_address: string, { method, args }) => {
    if (method === 'countBackupSteps') return runtime.clock.nowMs();
    if (method === 'inspect') {
      if (store.isSilent) throw new StoreError('Unavailable', 'no answer');
      return { findings: [{ code: store.hasFailed ? 'BackupFailed' : 'DiskSlow' }] };
    }
    if (store.isFailing) throw new StoreError('Unavailable', 'no disk works');
    if (args.kind === 'index') store.hasFailed = store.isFull;
    if (store.isFull && args.kind === 'index') throw new StoreError('Unavailable', 'ENOSPC');
    if (args.kind !== 'metadata') return;
    const { generation } = store;
    const stallMinutes = store.stallMinutes || store.roundMinutes;
    store.stallMinutes = 0;
    if (stallMinutes > 0) await sleep(runtime, stallMinutes * MINUTE_MS, undefined);
    store.latest = { createdMs: runtime.clock.nowMs(), keyGeneration: generation };
    store.minutes.push(runtime.clock.nowMs() / MINUTE_MS);
  };
  const rounds = new BackupRounds({
    client: { om: { call }, scm: { call }, connections: { send }, runtime } as never,
    runtime,
    logger: NULL_LOGGER,
    task: new Scheduler(runtime).task('backup'),
    intervalMs: 15 * MINUTE_MS,
    address: node.address,
    isLeader: () => store.isLeader,
    latest: async () => store.latest,
  });
  t.after(() => rounds.close());
  /** Resolves to the findings after that time. */
  const pass = async (minutes: number): Promise<string[]> => {
    await runtime.advance(minutes * MINUTE_MS);
    return rounds.findings.map(({ what }) => what);
  };
  return { store, pass };
}

test('a round that crawls is reported, and costs an hour at most (O-97b)', async (t) => {
  const { store, pass } = setUp(t);
  assert.deepEqual(await pass(2), []);
  store.stallMinutes = 60;
  assert.deepEqual(await pass(29), []);
  assert.deepEqual(await pass(1), ['The backup of the metadata is 16 minutes overdue']);
  assert.deepEqual(await pass(120), []);
  assert.deepEqual(store.minutes, [1, 76, 136, 151]);
});

test('a recent backup is replaced at once if it may share files with the metadata', async (t) => {
  for (const [mayShareFiles, minutes] of [
    [false, [15]],
    [true, [1, 16]],
  ]) {
    const { store, pass } = setUp(t);
    store.latest = { createdMs: 0, keyGeneration: 1, mayShareFiles };
    await pass(20);
    assert.deepEqual(store.minutes, minutes);
  }
});

test('a new store without a backup is reported after one interval (O-97b)', async (t) => {
  const { store, pass } = setUp(t);
  store.isFailing = true;
  assert.deepEqual(await pass(16), []);
  assert.deepEqual(await pass(1), ['The metadata has had no backup on the disks for 16 minutes']);
  store.isFailing = false;
  assert.deepEqual(await pass(1), []);
});

test('a rotation, or the loss of the backups, is followed by a round (O-97c)', async (t) => {
  const { store, pass } = setUp(t);
  await pass(3);
  store.generation = 2;
  await pass(3);
  store.latest = undefined;
  await pass(3);
  assert.deepEqual(store.minutes, [1, 4, 7]);
});

test('a round in which a node fails is repeated early, with growing pauses', async (t) => {
  const { store, pass } = setUp(t);
  store.isFull = true;
  await pass(5);
  store.isFull = false;
  await pass(20);
  assert.deepEqual(store.minutes, [1, 2, 4, 8, 23]);
});

test('a slow round in which a node fails is repeated early too (O-97b)', async (t) => {
  const { store, pass } = setUp(t);
  Object.assign(store, { isFull: true, stallMinutes: 0.25 });
  await pass(2);
  store.isFull = false;
  await pass(6);
  assert.deepEqual(store.minutes, [1.25, 2.25]);
});

test('a large store with a lasting failure returns to its long pause (O-97b)', async (t) => {
  const { store, pass } = setUp(t);
  Object.assign(store, { isFull: true, roundMinutes: 5 });
  await pass(210);
  assert.deepEqual(store.minutes, [6, 16, 36, 76, 141, 206]);
});

test('a new leader repeats a round that has failed under the former one (O-97b)', async (t) => {
  const { store, pass } = setUp(t);
  store.isFull = true;
  await pass(1.5);
  Object.assign(store, { isFull: false, isLeader: false });
  await pass(1);
  store.isLeader = true;
  await pass(10);
  assert.deepEqual(store.minutes, [1, 3]);
});

test('a new leader learns of a failure once its node answers again (O-97b)', async (t) => {
  const { store, pass } = setUp(t);
  Object.assign(store, { latest: { createdMs: 0 }, hasFailed: true, isSilent: true });
  await pass(3.5);
  store.isSilent = false;
  await pass(10);
  assert.deepEqual(store.minutes, [4]);
});
