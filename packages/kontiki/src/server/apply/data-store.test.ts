import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualRuntime } from '../../common/manual-runtime.test-support.js';
import type { LogEntry } from '../../proto/wire/types.js';
import type { StateMachineDataApi } from '../../statemachine/types.js';
import { DataStore } from './data-store.js';
import { StateMachineCalls } from './state-machine-calls.js';

test('a read that resolves with no bytes names the method', async () => {
  const api = { read: async () => undefined };
  const store = new DataStore(api as never, new StateMachineCalls(new ManualRuntime().runtime));
  const message = /^dataApi.read of entry 4 resolved with undefined: return .* a Uint8Array/;
  await assert.rejects(store.read({ index: 4 } as LogEntry), { message });
});

test('no data is read from a paused state machine', async () => {
  const calls: string[] = [];
  let answer = (): void => undefined;
  const api: StateMachineDataApi = {
    write: async () => undefined,
    read: () => {
      calls.push('read');
      return new Promise((resolve) => {
        answer = () => resolve(new Uint8Array(1));
      });
    },
    flush: async () => void calls.push('flush'),
    truncate: async () => undefined,
  };
  const store = new DataStore(api, new StateMachineCalls(new ManualRuntime().runtime));
  const entry = { index: 1 } as LogEntry;
  const before = store.read(entry);
  let isHeld = false;
  const held = store.hold().then(() => {
    isHeld = true;
  });
  const meanwhile = store.read(entry);
  await store.flush(2);
  assert.equal(isHeld, false);
  answer();
  await held;
  assert.equal((await before).length, 1);
  assert.deepEqual(calls, ['read']);
  store.release();
  await new Promise(setImmediate);
  assert.deepEqual(calls, ['read', 'read']);
  answer();
  assert.equal((await meanwhile).length, 1);
});
