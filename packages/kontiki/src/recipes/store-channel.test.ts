import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { RaftClient } from '../client/index.js';
import { ManualRuntime } from '../common/manual-runtime.test-support.js';
import { StoreClient } from './store-client.js';

const TTL_MS = 4_000;

test('a lease outlives a leader that hangs for longer than its TTL', async () => {
  const clock = new ManualRuntime();
  const group = { guess: 'n0', hung: '' };
  const held: AbortSignal[] = [];
  const api = {
    send: (_message: Uint8Array, { signal }: { signal: AbortSignal }) => {
      if (group.guess !== group.hung) {
        return Promise.resolve({ serverId: group.guess, message: new Uint8Array(0) });
      }
      held.push(signal);
      return new Promise(() => undefined);
    },
  };
  const suspectLeader = (id: string) => {
    if (id === group.guess) group.guess = 'n1';
  };
  const client = { io: () => api, async: () => api, suspectLeader } as unknown as RaftClient;
  const lease = await new StoreClient(client, { runtime: clock.runtime }).lease(TTL_MS);
  group.hung = 'n0';
  while (clock.now < 2 * TTL_MS) {
    clock.advanceTo(clock.now + 100);
    await new Promise(setImmediate);
  }
  assert.ok(lease.isValid);
  assert.deepEqual(
    held.map(({ aborted }) => aborted),
    [true],
  );
});
