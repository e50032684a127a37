import { deepEqual } from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as settle } from 'node:timers/promises';
import { LogOrder } from './log-order.js';

test('no step overtakes one that waits, and started ones overlap (O-112b)', async () => {
  const order = new LogOrder();
  const started: string[] = [];
  const neverEnding = (name: string): Promise<void> => {
    started.push(name);
    return new Promise(() => undefined);
  };
  let verify = (_name: string): void => undefined;
  const verifying = new Promise<string>((resolve) => {
    verify = resolve;
  });
  void order.run('first', neverEnding);
  void order.run(verifying, neverEnding);
  void order.run(Promise.resolve('third'), neverEnding);
  void order.run('truncation', neverEnding);
  await settle();
  deepEqual(started, ['first']);
  verify('second');
  await settle();
  void order.run('at once', neverEnding);
  deepEqual(started, ['first', 'second', 'third', 'truncation', 'at once']);
});
