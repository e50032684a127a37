import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Host } from '../db/host/host.js';
import { loggerInto, ManualRuntime } from '../db/manual-runtime.test-support.js';
import { Drive } from '../drive/drive.js';
import { CopyEngine, WRITING } from './copy-engine.js';

/** Its host runs in this process, and never finishes a write. */
async function setUp(hostRelease: string) {
  const runtime = new ManualRuntime();
  const timers = { ...runtime.timers, defer: queueMicrotask };
  Object.assign(runtime, { timers });
  const state = { isCompacting: true, tables: 0, kills: 0, log: [] as string[] };
  const engine = {
    open: async () => ({ write: () => new Promise(() => {}) }),
    activity: async () => `${state.isCompacting && state.tables++}`,
  };
  const fileSystem = { pin: async () => ({ fs: { tryLock: async () => ({}) } }) };
  const start = ({ onMessage: post, onExit }) => {
    state.endHost = onExit;
    const host = new Host({ runtime, fileSystem, engine, release: hostRelease, post });
    return { post: (text) => host.receive(text), kill: () => state.kills++ };
  };
  const common = { path: '/copy', runtime, timeoutMs: 15_000 };
  const drive = new Drive(common);
  const copyEngine = { open: async () => 'here' };
  const platform = { runtime, release: '1', hosts: { start }, copyEngine };
  const options = { ...common, platform, logger: loggerInto(state.log), needsHost: () => true };
  const copy = new CopyEngine({ ...common, drive }, options, () => undefined);
  return { runtime, drive, state, copy, rows: await copy.open('open', '/om/db') };
}

test('a write may wait for as long as a compaction makes progress, and no longer', async () => {
  const { runtime, drive, state, rows } = await setUp('1');
  const failure = drive.run(() => rows.write(new Map()), WRITING).catch(({ code }) => code);
  await runtime.advance(300_000);
  assert.equal(drive.pace, 'prompt');
  state.isCompacting = false;
  await runtime.advance(50_000);
  assert.equal(drive.pace, 'hung');
  assert.equal(await failure, 'ETIMEDOUT');
});

test('a copy whose host cannot be used runs in the node, and says so', async () => {
  const { state, copy, rows } = await setUp('2');
  assert.deepEqual([rows, state.kills], ['here', 1]);
  assert.equal(copy.problem, 'release 2 was installed while 1 runs');
  assert.match(state.log.join(), /^warn the metadata in \/copy has no process of its own/);
});

test('a host that has ended is replaced, until three have crashed within an hour', async () => {
  const { runtime, state, copy, rows } = await setUp('1');
  const endWith = (reason: string) => {
    state.endHost(reason);
    return copy.open('open', '/om/db');
  };
  assert.equal(copy.hasLost(await endWith('SIGBUS')), false);
  assert.equal(copy.hasLost(rows), true);
  await runtime.advance(3_600_000);
  for (const reason of ['SIGBUS', 'SIGKILL', 'SIGABRT', 'SIGKILL']) await endWith(reason);
  await assert.rejects(endWith('SIGBUS'), /keeps crashing \(SIGBUS\)/);
});
