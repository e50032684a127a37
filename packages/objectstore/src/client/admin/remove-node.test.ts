import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nodeRuntime } from 'kontiki';
import { StoreError } from '../../model/errors.js';
import { finding } from '../../model/findings.js';
import { ClusterAdmin } from './admin.js';

test('a removal goes on when a new leader finds the datanode removed already', async () => {
  const node = { id: 'lost', address: '127.0.0.1:1', service: 'decommissioned' };
  const removed: string[] = [];
  const group = (name: string) => ({
    async call(method: string) {
      if (method === 'removeNode') throw new StoreError('NoSuchNode', 'no datanode has this id');
      if (method === 'removeMember') removed.push(name);
      return { nodes: [node], members: [node], findings: [] };
    },
  });
  await new ClusterAdmin({ om: group('om'), scm: group('scm') } as never).removeNode('lost');
  assert.deepEqual(removed, ['om', 'scm']);
});

interface Scene {
  /** What the other node has of the only block. */
  readonly copy: 'intact' | 'corrupt' | 'absent';
  readonly isOffered?: boolean;
  readonly takesWrites?: boolean;
}

/** The node `gone` has one block, and the SCM still takes it for alive. */
function storeWith({ copy, isOffered = false, takesWrites = false }: Scene) {
  const gone = { id: 'gone', address: '127.0.0.1:1', service: 'inService', takesWrites };
  const other = { id: 'other', address: '127.0.0.1:2' };
  const block = { containerId: 1, localId: 7, length: 5, state: 'used' };
  const replicas = [
    { node: gone, isAlive: true },
    { node: other, isAlive: true, isCorrupt: copy === 'corrupt' },
  ];
  const findings = [finding('NodeSilent', { node: gone.address, isRemovable: isOffered }, '', '')];
  const replies: Record<string, (args: { after?: unknown }) => unknown> = {
    getStatus: () => ({ replicas: 2, containers: { total: 1 }, nodes: [gone, other], findings }),
    getMembers: () => ({ members: [] }),
    listContainers: ({ after }) => ({
      items: after === 0 ? [{ containerId: 1, state: 'closed', replicas }] : [],
    }),
    listBlocks: ({ after }) => ({ items: after === undefined ? [block] : [] }),
  };
  const removals: string[] = [];
  const call = async (method: string, args: object) => {
    if (method.startsWith('remove')) removals.push(method);
    return replies[method]?.(args) ?? { items: [] };
  };
  const listBlocks = async (node: object, from: typeof block, how: { verify: boolean }) => {
    if (from.localId > block.localId || (node === other && copy === 'absent')) return [];
    const isBad = node === other && copy === 'corrupt' && how.verify;
    return [isBad ? { ...block, corruption: 'a checksum fails' } : block];
  };
  const cluster = { om: { call }, scm: { call }, blocks: { listBlocks }, runtime: nodeRuntime() };
  return { admin: new ClusterAdmin(cluster as never), removals };
}

const ALL_STEPS = ['removeNode', 'removeMember', 'removeMember'];

for (const copy of ['absent', 'corrupt'] as const) {
  test(`a node stays while the other copy of a block is ${copy} (O-96a)`, async () => {
    const { admin, removals } = storeWith({ copy });
    const refusal = { reason: 'PreconditionFailed', message: /only copy.* --accept-losses`$/ };
    await assert.rejects(admin.removeNode('gone'), refusal);
    assert.deepEqual(removals, []);
    await admin.removeNode('gone', { acceptsLosses: true });
    assert.deepEqual(removals, ALL_STEPS);
  });
}

test('a node goes before `status` offers it, if the others have every block', async () => {
  const { admin, removals } = storeWith({ copy: 'intact' });
  await admin.removeNode('gone');
  assert.deepEqual(removals, ALL_STEPS);
});

test('no block is looked up for a node that runs, or that `status` offers to remove', async () => {
  const running = storeWith({ copy: 'absent', takesWrites: true });
  await assert.rejects(running.admin.removeNode('gone'), { reason: 'InvalidArgument' });
  const offered = storeWith({ copy: 'absent', isOffered: true });
  await offered.admin.removeNode('gone');
  assert.deepEqual([running.removals, offered.removals], [[], ALL_STEPS]);
});
