import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualRuntime } from '../common/manual-runtime.test-support.js';
import { LeaseLostError } from './errors.js';
import { StoreLease } from './lease.js';
import { Problem } from './store/gen/store_pb.js';
import type { StoreClient } from './store-client.js';

const TTL_MS = 10_000;

/** A lease from fake servers that reply immediately while they are reachable. */
async function leaseOf(clock: ManualRuntime, servers = { isReachable: true }): Promise<StoreLease> {
  const write = () =>
    servers.isReachable
      ? Promise.resolve({ revision: 7, problem: Problem.NONE })
      : new Promise(() => undefined);
  const store = { runtime: clock.runtime, write, writeAtOnce: write };
  return StoreLease.grant(store as unknown as StoreClient, TTL_MS);
}

/** Advances both clocks in steps, so that timers and replies run in between. */
async function pass(clock: ManualRuntime, ms: number): Promise<void> {
  for (let left = ms; left > 0; left -= 100) {
    clock.wallMs += 100;
    clock.advanceTo(clock.now + 100);
    await Promise.resolve();
  }
}

test('a lease that is not renewed expires slightly before its TTL', async () => {
  const clock = new ManualRuntime();
  const servers = { isReachable: true };
  const lease = await leaseOf(clock, servers);
  await pass(clock, 3 * TTL_MS);
  assert.ok(lease.isValid);
  servers.isReachable = false;
  await pass(clock, TTL_MS);
  assert.ok(!lease.isValid);
  assert.ok(lease.signal.reason instanceof LeaseLostError);
  assert.deepEqual(clock.timers, []);
});

test('a lease is renewed sooner after a slow reply', async () => {
  const clock = new ManualRuntime();
  const sentAt: number[] = [];
  let reply: (() => void) | undefined;
  const write = () => {
    sentAt.push(clock.now);
    if (sentAt.length !== 2) return Promise.resolve({ revision: 7, problem: Problem.NONE });
    return new Promise((resolve) => {
      reply = () => resolve({ revision: 7, problem: Problem.NONE });
    });
  };
  const store = { runtime: clock.runtime, write, writeAtOnce: write };
  const lease = await StoreLease.grant(store as unknown as StoreClient, TTL_MS);
  await pass(clock, 9_500);
  reply?.();
  await pass(clock, 1_000);
  assert.equal(sentAt.length, 3);
  assert.ok(lease.isValid);
});

test('a lease expires across a machine suspension, which stops the monotonic clock', async () => {
  const clock = new ManualRuntime();
  const lease = await leaseOf(clock);
  clock.wallMs += TTL_MS;
  assert.ok(!lease.isValid);
  assert.throws(() => lease.assertValid(), LeaseLostError);
  assert.ok(!lease.signal.aborted);
  clock.advanceTo(1_000);
  assert.ok(lease.signal.reason instanceof LeaseLostError);
});

test('setting the wall clock back does not extend a lease', async () => {
  const clock = new ManualRuntime();
  const servers = { isReachable: true };
  const lease = await leaseOf(clock, servers);
  servers.isReachable = false;
  clock.wallMs -= 10 * TTL_MS;
  await pass(clock, TTL_MS);
  assert.ok(lease.signal.aborted);
});
