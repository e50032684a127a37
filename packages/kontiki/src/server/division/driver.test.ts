import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualRuntime } from '../../common/manual-runtime.test-support.js';
import type { EngineCommand } from '../../core/commands.js';
import { Driver } from './driver.js';

const commit = (commitIndex: number): EngineCommand => ({ kind: 'commit', commitIndex });

/** A driver whose engine issues what `commands` holds, and whose hooks record their calls. */
function fixture() {
  const { runtime } = new ManualRuntime();
  const calls: string[] = [];
  const commands: EngineCommand[] = [];
  const onWork: (() => void)[] = [];
  const wakeUps: number[] = [];
  const engine = {
    takeCommands: () => commands.splice(0),
    deadlineMs: () => 70,
    tick: () => void calls.push('tick'),
  };
  const scheduler = { set: (_: unknown, atMs: number) => void wakeUps.push(atMs), clear() {} };
  const driver = new Driver(engine, runtime, scheduler);
  driver.attach({
    flushProposals: () => void calls.push('flush'),
    run: (command) => void calls.push(command.kind === 'commit' ? `${command.commitIndex}` : '?'),
    work: () => {
      calls.push('work');
      onWork.shift()?.();
    },
    workAtMs: () => 50,
    failed: (error) => void calls.push(error.message),
  });
  return { calls, commands, onWork, wakeUps, driver };
}

test('a step flushes proposals, runs the commands, works once and sets a deadline', () => {
  const { calls, commands, wakeUps, driver } = fixture();
  driver.submit(() => commands.push(commit(1), commit(2)));
  assert.deepEqual(calls, ['flush', '1', '2', 'work']);
  assert.deepEqual(wakeUps, [50]);
});

test('commands that the work causes are executed in the same step, and followed by work', () => {
  const { calls, commands, onWork, driver } = fixture();
  onWork.push(() => commands.push(commit(3)));
  driver.submit(() => undefined);
  assert.deepEqual(calls, ['flush', 'work', '3', 'work']);
});

test('an input that arrives during a step waits for it, and runs even if the step throws', () => {
  const { calls, onWork, driver } = fixture();
  onWork.push(() => {
    driver.submit(() => calls.push('second'));
    throw new Error('broken');
  });
  driver.submit(() => calls.push('first'));
  assert.deepEqual(calls, ['first', 'flush', 'work', 'broken', 'second', 'flush', 'work']);
});

test('the engine ticks only once its own deadline is reached', () => {
  const { calls, driver } = fixture();
  driver.onWakeup(50);
  driver.onWakeup(70);
  assert.deepEqual(calls, ['flush', 'work', 'tick', 'flush', 'work']);
});

test('a closed driver executes nothing more', () => {
  const { calls, commands, onWork, wakeUps, driver } = fixture();
  onWork.push(() => {
    commands.push(commit(1));
    driver.submit(() => calls.push('queued'));
    driver.close();
  });
  driver.submit(() => undefined);
  assert.equal(
    driver.submit(() => calls.push('late')),
    false,
  );
  assert.deepEqual([calls, wakeUps], [['flush', 'work'], []]);
});
