import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { Runtime } from '../../../common/runtime.js';
import { runForks } from './forks.js';

/** Returns what happened, in order, and the message of the failure. */
async function run(gigabytes: number, pauseMsMax: number, cancelAfter = Number.POSITIVE_INFINITY) {
  const events: string[] = [];
  const schedule = (delayMs: number, callback: () => void) => {
    events.push(`${delayMs} ms`);
    callback();
  };
  const runtime = { timers: { schedule } } as Runtime;
  const steps = ['a', 'b', 'c'].map((name) => async () => {
    events.push(name);
    if (name === 'b') throw new Error('EPERM');
  });
  const isCancelled = () => events.length >= cancelAfter;
  const failure = await runForks(steps, { runtime, pauseMsMax }, isCancelled, gigabytes * 1e9);
  return { events, failure: failure?.message };
}

describe('the forks that copy a socket', () => {
  it('are apart by more than their pauses, and continue after a failure', async () => {
    const events = ['a', '130 ms', 'b', '130 ms', 'c', '130 ms'];
    assert.deepEqual(await run(1, 75), { events, failure: 'EPERM' });
  });

  it('share a turn while their pauses add up to half of the limit', async () => {
    const events = ['a', 'b', '114 ms', 'c', '82 ms'];
    assert.deepEqual(await run(0.4, 75), { events, failure: 'EPERM' });
  });

  it('do not begin if one pause could cause an election', async () => {
    const { events, failure } = await run(2, 75);
    assert.deepEqual(events, []);
    assert.match(failure ?? '', /about 80 ms, which is more than half of raft.server.rpc.timeout/);
  });

  it('take turns with those of another port', async () => {
    const events: string[] = [];
    const schedule = (_delayMs: number, callback: () => void) => {
      setImmediate(() => {
        events.push('gap');
        callback();
      });
    };
    const context = { runtime: { timers: { schedule } } as Runtime, pauseMsMax: 75 };
    const port = (name: string) =>
      runForks([async () => void events.push(name)], context, () => false, 0);
    await Promise.all([port('a'), port('b')]);
    assert.deepEqual(events, ['a', 'gap', 'b', 'gap']);
  });

  it('end when the server closes', async () => {
    assert.deepEqual(await run(1, 75, 1), { events: ['a', '130 ms'], failure: undefined });
  });
});
