import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { test } from 'node:test';
import { ManualRuntime } from '../../common/manual-runtime.test-support.js';
import { nodeRuntime } from '../../runtime/index.js';
import { Scheduler, type Wakeup } from './scheduler.js';

function wakeup(name: string, calls: string[]): Wakeup {
  return { wakeAtMs: 0, heapIndex: -1, onWakeup: (nowMs) => void calls.push(`${name}@${nowMs}`) };
}

test('wakeups fire in time order from a single timer', () => {
  const manual = new ManualRuntime();
  const scheduler = new Scheduler(manual.runtime);
  const calls: string[] = [];
  const order = [30, 10, 50, 20, 40];
  for (const atMs of order) scheduler.set(wakeup(String(atMs), calls), atMs);
  assert.equal(manual.timers.length, 1);
  for (const nowMs of [10, 20, 30, 40, 50]) manual.advanceTo(nowMs);
  assert.deepEqual(calls, ['10@10', '20@20', '30@30', '40@40', '50@50']);
  assert.equal(manual.timers.length, 0);
});

test('a wakeup can be rescheduled and cancelled', () => {
  const manual = new ManualRuntime();
  const scheduler = new Scheduler(manual.runtime);
  const calls: string[] = [];
  const moved = wakeup('moved', calls);
  const gone = wakeup('gone', calls);
  scheduler.set(moved, 10);
  scheduler.set(gone, 10);
  scheduler.set(moved, 30);
  scheduler.set(gone, Number.POSITIVE_INFINITY);
  manual.advanceTo(15);
  assert.deepEqual(calls, []);
  manual.advanceTo(30);
  assert.deepEqual(calls, ['moved@30']);
});

test('E-2: a timer that fires late lets waiting input be read first', () => {
  const manual = new ManualRuntime();
  const scheduler = new Scheduler(manual.runtime);
  const calls: string[] = [];
  scheduler.set(wakeup('a', calls), 10);
  manual.advanceTo(500);
  assert.deepEqual(calls, []);
  for (const callback of manual.deferred) callback();
  assert.deepEqual(calls, ['a@500']);
});

test('I/O threads learn that this thread is alive and when it will run next', () => {
  const manual = new ManualRuntime();
  const told: number[] = [];
  const afterInput: (() => void)[] = [];
  const scheduler = new Scheduler(manual.runtime, {
    afterInput: (callback) => afterInput.push(callback),
    backAt: (atMs) => told.push(atMs),
  });
  const again: Wakeup = {
    wakeAtMs: 0,
    heapIndex: -1,
    onWakeup: (nowMs) => scheduler.set(again, nowMs + 50),
  };
  scheduler.set(again, 50);
  assert.deepEqual(told.splice(0), [50]);
  manual.advanceTo(50);
  assert.equal(told.splice(0).at(-1), 100);
  manual.advanceTo(300);
  assert.deepEqual(told.splice(0), [0], 'it is late, and reads what waited');
  scheduler.set(again, 300);
  assert.deepEqual(told.splice(0), [0], 'it has done something meanwhile');
  for (const callback of afterInput) callback();
  assert.equal(told.at(-1), 350);
});

test('E-2: after the thread was blocked, input that waited is read before what is ', async () => {
  const listener = createServer();
  listener.listen(0, '127.0.0.1');
  await once(listener, 'listening');
  const accepted = once(listener, 'connection');
  const sender = connect((listener.address() as { port: number }).port, '127.0.0.1');
  const [receiver] = await accepted;
  const scheduler = new Scheduler(nodeRuntime());
  const events: string[] = [];
  receiver.on('data', () => events.push('input'));
  const woken = new Promise<void>((resolve) => {
    const wakeup: Wakeup = {
      wakeAtMs: 0,
      heapIndex: -1,
      onWakeup: () => {
        events.push('due');
        resolve();
      },
    };
    scheduler.set(wakeup, scheduler.nowMs() + 20);
  });
  sender.write('x');
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 150);
  await woken;
  assert.deepEqual(events, ['input', 'due']);
  sender.destroy();
  receiver.destroy();
  scheduler.close();
  listener.close();
});
