import assert from 'node:assert/strict';
import { test } from 'node:test';
import { backUpToDisks } from './backup.js';

test('a backup names the datanodes that are away, except decommissioned ones', async () => {
  const nodes = [
    { id: 'a', address: 'a:1', health: 'healthy', service: 'inService' },
    { id: 'b', address: 'b:1', health: 'stale', service: 'inService' },
    { id: 'c', address: 'c:1', health: 'dead', service: 'decommissioning' },
    { id: 'd', address: 'd:1', health: 'dead', service: 'decommissioned' },
  ];
  const cluster = {
    clusterId: 'cluster',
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
