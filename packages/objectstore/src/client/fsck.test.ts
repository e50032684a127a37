import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nodeRuntime } from 'kontiki';
import { fsck } from './fsck.js';

/** One block on one node, which the SCM hears of at its fourth `getStatus`. */
function storeWithNewLeader() {
  let statusCalls = 0;
  const hasReport = () => statusCalls >= 4;
  const replica = { node: { id: 'a', address: '127.0.0.1:1' }, isAlive: true };
  const block = { containerId: 1, localId: 7, length: 5, state: 'used' };
  const answers: Record<string, (args: { after?: unknown }) => unknown> = {
    getStatus() {
      statusCalls++;
      const status = { replicas: 1, containers: { total: 1 }, nodes: [], pendingAudits: 0 };
      return hasReport() ? { ...status, fewestReplicas: 1 } : status;
    },
    listContainers: ({ after }) => ({
      items: after === 0 ? [{ containerId: 1, replicas: hasReport() ? [replica] : [] }] : [],
    }),
    listBlocks: ({ after }) => ({ items: after === undefined ? [block] : [], isTruncated: false }),
  };
  const call = async (method: string, args: object) => answers[method]?.(args) ?? { items: [] };
  const listBlocks = async (_node: unknown, from: { localId: number }) =>
    from.localId <= block.localId ? [block] : [];
  return { om: { call }, scm: { call }, blocks: { listBlocks }, runtime: nodeRuntime() };
}

test('blocks do not count as lost while a new leader of the SCM waits for reports', async () => {
  const report = await fsck(storeWithNewLeader() as never, {});
  assert.deepEqual([report.problems, report.blocks], [[], 1]);
});
