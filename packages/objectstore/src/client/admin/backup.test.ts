import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualRuntime } from '../../db/manual-runtime.test-support.js';
import { StoreError } from '../../model/errors.js';
import { backUpToDisks } from './backup.js';
import { orderBackup } from './backup-order.js';

test('a backup names the datanodes that are away, except decommissioned ones', async () => {
  const nodes = [
    { id: 'a', address: 'a:1', health: 'healthy', service: 'inService' },
    { id: 'b', address: 'b:1', health: 'stale', service: 'inService' },
    { id: 'c', address: 'c:1', health: 'dead', service: 'decommissioning' },
    { id: 'd', address: 'd:1', health: 'dead', service: 'decommissioned' },
  ];
  const cluster = {
    clusterId: 'cluster',
    runtime: new ManualRuntime(),
    om: { call: async () => ({ members: [{ id: 'a' }] }) },
    scm: { call: async () => ({ nodes }) },
    connections: { send: async () => ({}) },
  };
  const { metadata, index, failures } = await backUpToDisks(cluster, undefined);
  assert.deepEqual([metadata, index], [['a:1'], ['a:1']]);
  assert.deepEqual(
    failures.map(({ node, message }) => `${node}: ${message.split(',')[0]}`),
    ['b:1: the node is stale', 'c:1: the node is dead'],
  );
});

test('a backup has a deadline on its progress, and none on its whole (O-147)', async () => {
  const minutesUntilGivenUp = async (stepsAt: (minute: number) => number | Promise<never>) => {
    const runtime = new ManualRuntime();
    const minute = () => runtime.clock.nowMs() / 60_000;
    const send = async (_address, { method }) =>
      method === 'storeBackup' ? new Promise(() => undefined) : stepsAt(minute());
    const order = { address: 'a:1', kind: 'index' };
    const ordered = orderBackup({ connections: { send }, runtime }, order, undefined);
    await assert.rejects(runtime.finish(ordered), /has shown no progress/);
    return minute();
  };
  const failing = (reason) => () => Promise.reject(new StoreError(reason, 'no steps'));
  assert.equal(await minutesUntilGivenUp((minute) => Math.min(minute, 600)), 616);
  assert.equal(await minutesUntilGivenUp(failing('Unavailable')), 16);
  assert.equal(await minutesUntilGivenUp(failing('NotSupported')), 361);
});
