import assert from 'node:assert/strict';
import { test } from 'node:test';
import { StoreError } from '../../model/errors.js';
import { ClusterAdmin } from './admin.js';

test('a removal goes on when a new leader finds the datanode removed already', async () => {
  const node = { id: 'lost', address: '127.0.0.1:1' };
  const removed: string[] = [];
  const group = (name: string) => ({
    async call(method: string) {
      if (method === 'removeNode') throw new StoreError('NoSuchNode', 'no datanode has this id');
      if (method === 'removeMember') removed.push(name);
      return { nodes: [node], members: [node] };
    },
  });
  await new ClusterAdmin({ om: group('om'), scm: group('scm') } as never).removeNode('lost');
  assert.deepEqual(removed, ['om', 'scm']);
});
