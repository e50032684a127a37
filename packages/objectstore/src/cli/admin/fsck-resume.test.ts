import assert from 'node:assert/strict';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { nodeRuntime } from 'kontiki';
import { fsck } from '../../client/fsck/fsck.js';
import { resumeFsck } from './fsck-resume.js';

/** Containers 1 to 10. The SCM does not know 3 and 9, and those in `leaking` have a stray block. */
function setUp(t) {
  const folder = mkdtempSync(join(tmpdir(), 'kontiki-fsck-'));
  t.after(() => rmSync(folder, { recursive: true }));
  const node = { id: 'a', address: '127.0.0.1:1', health: 'healthy' };
  const state = { leaking: [2, 3, 9], failsAt: 5, listed: new Set() };
  const replies = {
    getStatus: () => ({ replicas: 1, containers: { total: 8 }, nodes: [node] }),
    listUnknown: () => ({ node, containerIds: [9, 3] }),
    listContainers: ({ after }) => ({
      items: [1, 2, 4, 5, 6, 7, 8, 10]
        .filter((id) => id > after)
        .map((containerId) => ({ containerId, replicas: [{ node, containerId, isAlive: true }] })),
    }),
  };
  const call = async (method, args) => replies[method]?.(args) ?? { items: [] };
  const listBlocks = async (_node, { containerId, localId }) => {
    if (containerId === state.failsAt) throw new Error('interrupted');
    state.listed.add(containerId);
    return localId === 0 && state.leaking.includes(containerId) ? [{ localId: 7, length: 5 }] : [];
  };
  const blocks = { listBlocks, listShards: async () => [] };
  const cluster = { clusterId: 'one', om: { call }, scm: { call }, blocks, runtime: nodeRuntime() };
  return { folder, path: join(folder, 'progress'), state, cluster };
}

test('a resumed check reports the whole store, and repeats only findings (O-148)', async (t) => {
  for (const verify of [true, false]) {
    const { folder, path, state, cluster } = setUp(t);
    await assert.rejects(resumeFsck(cluster, { verify }, path), /interrupted/);
    Object.assign(state, { leaking: [3, 9], failsAt: 0, listed: new Set() });
    const report = await resumeFsck(cluster, { verify }, path);
    assert.deepEqual(state.listed, new Set([2, 3, 5, 6, 7, 8, 9, 10]));
    assert.deepEqual([report.containers, report.counts.leaked, readdirSync(folder)], [10, 2, []]);
    assert.deepEqual(report, await fsck(cluster, { verify }));
  }
});

test('the file of another check, or any other file, is refused and kept', async (t) => {
  const { folder, path, cluster } = setUp(t);
  await assert.rejects(resumeFsck(cluster, { verify: false }, path), /interrupted/);
  await assert.rejects(resumeFsck(cluster, {}, path), /began with --quick/);
  await assert.rejects(resumeFsck({ ...cluster, clusterId: 'two' }, {}, path), /another store/);
  await assert.rejects(resumeFsck(cluster, {}, folder), /is not a file of/);
  await assert.rejects(resumeFsck(cluster, {}, '--quick'), /needs the name of a file/);
  await assert.rejects(resumeFsck(cluster, {}, `${path}/below`), /in a writable folder/);
  for (const text of [readFileSync(path, 'utf8').slice(0, -9), '{}', 'notes']) {
    writeFileSync(path, text);
    await assert.rejects(resumeFsck(cluster, {}, path), /is not a file of/);
    assert.equal(readFileSync(path, 'utf8'), text);
  }
});
