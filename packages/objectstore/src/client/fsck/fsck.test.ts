import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nodeRuntime } from 'kontiki';
import { idHashOf } from '../../model/blocks.js';
import { StoreError } from '../../model/errors.js';
import { fsck } from './fsck.js';

/** One block on one node, which the SCM hears of at its fourth `getStatus`. */
function storeWithNewLeader() {
  let statusCalls = 0;
  const hasReport = () => statusCalls >= 4;
  const replica = { node: { id: 'a', address: '127.0.0.1:1' }, isAlive: true };
  const block = { containerId: 1, localId: 7, length: 5, state: 'used' };
  const replies: Record<string, (args: { after?: unknown }) => unknown> = {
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
  const call = async (method: string, args: object) => replies[method]?.(args) ?? { items: [] };
  const listBlocks = async (_node: unknown, from: { localId: number }) =>
    from.localId <= block.localId ? [block] : [];
  return { om: { call }, scm: { call }, blocks: { listBlocks }, runtime: nodeRuntime() };
}

/** One node with the blocks 7 to 9, which no key names, and of which two are being deleted. */
function storeWithDeletions(listDeleting: (args: { after: number }) => unknown) {
  const replicas = [{ node: { id: 'a', address: '127.0.0.1:1' }, isAlive: true }];
  const replies: Record<string, (args: { after: number }) => unknown> = {
    getStatus: () => ({ replicas: 1, containers: { total: 1 }, nodes: [] }),
    listContainers: ({ after }) => ({
      items: after === 0 ? [{ containerId: 1, replicas, pendingDeletions: 2 }] : [],
    }),
    listDeleting,
  };
  const call = async (method: string, args: never) => replies[method]?.(args) ?? { items: [] };
  const listBlocks = async (_node: unknown, from: { localId: number }) =>
    [7, 8, 9].filter((id) => id >= from.localId).map((localId) => ({ localId, length: 5 }));
  return { om: { call }, scm: { call }, blocks: { listBlocks }, runtime: nodeRuntime() } as never;
}

test('a leaked block is found beside blocks that are being deleted', async () => {
  const pages = [{ localIds: [7], last: 1 }, { localIds: [9], last: 2 }, { localIds: [] }];
  const store = storeWithDeletions(({ after }) => pages[after]);
  const { problems, pendingBlocks } = await fsck(store, {});
  const found = problems.map(({ kind, localId }) => `${kind} ${localId}`);
  assert.deepEqual([found, pendingBlocks], [['leaked 8'], 2]);
});

test('a leaked coded block counts once, however many pieces it has', async () => {
  const shard = { ownerId: 1, firstId: 2, k: 3, m: 1 };
  const node = { id: 'a', address: '127.0.0.1:1' };
  const shards = [2, 3, 4, 5].map((containerId) => ({ node, containerId, shard, isAlive: true }));
  const replies: Record<string, (args: { after: number }) => unknown> = {
    getStatus: () => ({ replicas: 1, containers: { total: 1 }, nodes: [] }),
    listContainers: ({ after }) => ({
      items: after === 0 ? [{ containerId: 1, replicas: [], shards }] : [],
    }),
  };
  const call = async (method: string, args: never) => replies[method]?.(args) ?? { items: [] };
  const listBlocks = async (_node: unknown, from: { localId: number }) =>
    from.localId <= 7 ? [{ localId: 7, length: 100, whole: { length: 300 } }] : [];
  const store = { om: { call }, scm: { call }, blocks: { listBlocks }, runtime: nodeRuntime() };
  const { counts, problems } = await fsck(store as never, {});
  const problem = { kind: 'leaked', containerId: 1, localId: 7, detail: '300 bytes, coded' };
  assert.deepEqual([counts.leaked, problems], [1, [problem]]);
});

test('no block counts as leaked if the SCM cannot list its pending deletions', async () => {
  const store = storeWithDeletions(() => {
    throw new StoreError('NotSupported', 'there is no such method');
  });
  const { problems, pendingBlocks } = await fsck(store, {});
  assert.deepEqual([problems, pendingBlocks], [[], 3]);
});

test('blocks do not count as lost while a new leader of the SCM waits for reports', async () => {
  const report = await fsck(storeWithNewLeader() as never, {});
  assert.deepEqual([report.problems, report.blocks], [[], 1]);
});

/** A restarted node, which applies the log with the only block once its pipeline has a leader. */
function storeWithUnappliedLog(leaderAtMs: number) {
  let nowMs = 0;
  const real = nodeRuntime();
  const clock = { ...real.clock, nowMs: () => nowMs };
  const hasLeader = () => nowMs >= leaderAtMs;
  const replicas = [{ node: { id: 'a', address: '127.0.0.1:1' }, isAlive: true, state: 'open' }];
  const block = { containerId: 1, localId: 7, length: 5, state: 'used' };
  const replies: Record<string, (args: { after?: unknown }) => unknown> = {
    getStatus() {
      nowMs += 4000;
      const pipelines = [{ id: 'p', leaderId: hasLeader() ? 'a' : undefined }];
      return { replicas: 1, containers: { total: 1 }, nodes: [], pipelines };
    },
    listContainers: ({ after }) => ({
      items: after === 0 ? [{ containerId: 1, state: 'open', pipelineId: 'p', replicas }] : [],
    }),
    listBlocks: ({ after }) => ({ items: after === undefined ? [block] : [], isTruncated: false }),
  };
  const call = async (method: string, args: object) => replies[method]?.(args) ?? { items: [] };
  const listBlocks = async (_node: unknown, from: { localId: number }) =>
    hasLeader() && from.localId <= block.localId ? [block] : [];
  const runtime = { ...real, clock };
  return { om: { call }, scm: { call }, blocks: { listBlocks }, runtime } as never;
}

test('a block that is only in the log of a restarted pipeline does not count as lost', async () => {
  const report = await fsck(storeWithUnappliedLog(28_000), {});
  assert.deepEqual([report.problems, report.blocks], [[], 1]);
});

test('the wait for the leader of a pipeline ends', async () => {
  const { counts } = await fsck(storeWithUnappliedLog(Number.POSITIVE_INFINITY), {});
  assert.equal(counts.lost, 1);
});

test('only a quick check with the right totals lists no replica (O-149)', async () => {
  const blocks = Array.from({ length: 200 }, (_, n) => ({
    localId: n + 1,
    length: 5,
    state: 'used',
  }));
  const idSum = blocks.reduce((sum, { localId }) => (sum + idHashOf(localId)) >>> 0, 0);
  const node = { id: 'a', address: '127.0.0.1:1' };
  const sound = { node, isAlive: true, state: 'closed', blockCount: 200, usedBytes: 1000, idSum };
  const isListed = async (second: object | undefined, options: object = { verify: false }) => {
    const replicas = second ? [sound, { ...sound, ...second }] : [sound];
    const replies = {
      getStatus: () => ({ replicas: 2, containers: { total: 1 }, nodes: [] }),
      listContainers: ({ after }) => ({
        items: after === 0 ? [{ containerId: 1, state: 'closed', replicas }] : [],
      }),
      listBlocks: ({ containerId }) => ({ items: containerId === 1 ? blocks : [] }),
    };
    const call = async (method, args) => replies[method](args);
    let hasListed = false;
    const listBlocks = async (_node, { localId }) => {
      hasListed = true;
      return localId === 0 ? blocks : [];
    };
    const report = await fsck(
      { om: { call }, scm: { call }, blocks: { listBlocks }, runtime: nodeRuntime() },
      options,
    );
    assert.deepEqual([report.blocks, report.bytes], [200, 1000]);
    return hasListed;
  };
  assert.equal(await isListed({}), false);
  assert.ok((await isListed({}, {})) && (await isListed({}, { verify: false, without: 'b' })));
  const wrong = {
    isAlive: false,
    state: 'sealed',
    isCorrupt: true,
    blockCount: 201,
    usedBytes: 999,
  };
  for (const [name, value] of Object.entries({ ...wrong, idSum: undefined })) {
    assert.ok(await isListed({ [name]: value }), name);
  }
  assert.ok(await isListed(undefined));
});
