import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualRuntime } from '../../common/manual-runtime.test-support.js';
import { StateMachineUnresponsiveError } from '../../statemachine/errors.js';
import { StateMachineCalls } from './state-machine-calls.js';

const never = () => new Promise<void>(() => undefined);

test('a call made after earlier calls were abandoned times out too', async () => {
  const manual = new ManualRuntime();
  const calls = new StateMachineCalls(manual.runtime);
  const early = assert.rejects(calls.run('takeSnapshot', never), StateMachineUnresponsiveError);
  calls.giveUp(1_000, 0);
  await early;
  const late = assert.rejects(calls.run('cleanup', never), StateMachineUnresponsiveError);
  const settled = calls.settled();
  manual.advanceTo(manual.now + 1_000);
  await late;
  await settled;
});
