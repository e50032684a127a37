import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nodeRuntime } from 'kontiki';
import { Locations } from './locations.js';

test('an abort ends the wait of one caller, and the others get the answer of the SCM', async () => {
  let answer = (_reply: unknown): void => undefined;
  const scm = { call: () => new Promise((resolve) => (answer = resolve)) };
  const logger = { isEnabled: () => false, log() {} };
  const locations = new Locations({ scm: scm as never, runtime: nodeRuntime(), logger });
  const controller = new AbortController();
  const [aborted, other] = [locations.get(7, controller.signal), locations.get(7)];
  controller.abort(new Error('the reader has gone'));
  const location = { containerId: 7, replicas: [] };
  answer({ locations: [location] });
  await assert.rejects(Promise.resolve(aborted), /the reader has gone/);
  assert.deepEqual(await other, location);
});
