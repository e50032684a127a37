import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualRuntime } from '../db/manual-runtime.test-support.js';
import { Drive } from './drive.js';
import { DriveStates } from './drive-state.js';

test('the queues of a hung drive do not wait for it in turn (O-80f)', async () => {
  const [runtime, states] = [new ManualRuntime(), new DriveStates()];
  const queueOf = (path: string) =>
    new Drive({ path, runtime, timeoutMs: 15_000, state: states.at(path) });
  const [first, second, other] = ['/a', '/a', '/b'].map(queueOf);
  const hang = (drive, patience) =>
    Promise.allSettled([drive.run(() => new Promise(() => {}), { patience })]);
  void hang(first, 1);
  await runtime.advance(16_000);
  assert.equal(await second.run(async () => 'prompt'), 'prompt');
  assert.deepEqual([second.isAtRest, other.isAtRest], [false, true]);
  for (const drive of [second, other]) void hang(drive, 3);
  await runtime.advance(3000);
  assert.deepEqual([second.pace, other.pace], ['hung', 'prompt']);
});
