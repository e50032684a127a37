import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { mainLoadOf, planMoves, threadLoadOf } from './load-plan.js';

const flow = (name: string, megabytes: number, costsRetry = false) => ({
  ...{ name, costsRetry },
  bytesPerSecond: megabytes * 1e6,
});
type Flow = ReturnType<typeof flow>;
const thread = (busy: number, ...flows: Flow[]) => ({ busy, flows });
const plan = (...args: Parameters<typeof planMoves<Flow>>) =>
  planMoves(...args).map(({ item, to }) => `${item.name}>${to}`);

describe('the plan of the elastic pool', () => {
  it('counts traffic as bulk by the CPU time that the main thread had for it', () => {
    const requestsOf = (megabytes: number, cores: number) =>
      mainLoadOf(thread(1, flow('a', megabytes)), cores).requests;
    assert.equal(requestsOf(300, 1.5), 300e6);
    assert.equal(requestsOf(10, 1.5), 0, 'a state machine saturates the thread');
    assert.equal(requestsOf(10, 0.1), 10e6, 'a throttled thread');
  });

  it('never counts traffic as calm that would start threads again', () => {
    assert.equal(threadLoadOf(thread(0.02, flow('a', 36))).busy, 0.1);
    assert.equal(threadLoadOf(thread(0.02, flow('a', 5))).busy, 0.02);
  });

  it('keeps no thread for the small messages that follow a burst', () => {
    assert.equal(threadLoadOf(thread(0.6)).busy, 0);
  });

  it('spreads the connections of a busy main thread, and leaves those of a calm one', () => {
    const flows = [flow('a', 50), flow('b', 30), flow('c', 20)];
    const idle = [thread(0), thread(0)];
    assert.deepEqual(plan(thread(1, ...flows), idle, false), ['a>0', 'b>1', 'c>1']);
    assert.deepEqual(plan(thread(0.2, ...flows), idle, false), []);
  });

  it('takes connections only from saturated threads, and gives none to such threads', () => {
    const flows = [flow('a', 10), flow('b', 10)];
    assert.deepEqual(plan(thread(0), [thread(0.9, ...flows), thread(0)], false), ['a>1']);
    assert.deepEqual(plan(thread(0), [thread(0.6, ...flows), thread(0)], false), []);
    assert.deepEqual(plan(thread(0), [thread(1, ...flows), thread(0.7)], false), []);
  });

  it('makes a peer repeat its requests only as the last resort', () => {
    const java = [flow('a', 10, true), flow('b', 10, true)];
    assert.deepEqual(plan(thread(0), [thread(1, ...java), thread(0)], false), []);
    assert.deepEqual(plan(thread(0), [thread(1, ...java), thread(0)], true), ['a>1']);
    const mixed = thread(1, ...java, flow('own', 5));
    assert.deepEqual(plan(thread(0), [mixed, thread(0)], true), ['own>1']);
  });
});
