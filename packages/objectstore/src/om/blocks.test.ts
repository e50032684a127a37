import assert from 'node:assert/strict';
import { test } from 'node:test';
import { WriteView } from '../db/view.js';
import type { BlockRef } from '../model/blocks.js';
import { StoreError } from '../model/errors.js';
import type { BlockLease } from '../rpc/api/om-api.js';
import {
  allBlocks,
  localIds,
  newBucket,
  refused,
  stillOm,
  written,
} from './fixture.test-support.js';
import { fakePipeline } from './local-om.test-support.js';

const fromLease = ({ leaseId, containerId, firstLocalId }: BlockLease, offset: number) => ({
  leaseId,
  size: 1,
  blocks: [{ containerId, localId: firstLocalId + offset, length: 1, commitSequenceId: 1 }],
});

test('blocks alternate between pipelines, and avoid what a writer excludes', async () => {
  await using om = await stillOm({ containerCacheMs: 3_600_000, blockIdStock: 100 });
  const containersOf = async (exclude: object) => {
    const { blocks } = await om.call('openKey', { blockCount: 4, exclude });
    return blocks.map(({ containerId }) => containerId);
  };
  const [first, second] = [fakePipeline(1).id, fakePipeline(2).id];
  assert.deepEqual(await containersOf({}), [1, 3, 2, 4]);
  assert.deepEqual(await containersOf({ pipelineIds: [first], containerIds: [3] }), [4, 4, 4, 4]);
  assert.deepEqual(new Set(await containersOf({ nodeIds: [second] })), new Set([1, 2]));
  assert.equal(new Set(await containersOf({ nodeIds: [first, second] })).size, 4);
  assert.deepEqual(om.scm.calls, ['writableContainers', 'reserveBlockIds']);
  om.scm.containers = [{ containerId: 9, pipeline: fakePipeline(3) }];
  assert.deepEqual(await containersOf({ pipelineIds: [first, second] }), [9, 9, 9, 9]);
  om.scm.failure = new StoreError('ClusterFull', 'full');
  await refused(containersOf({}), 'ClusterFull');
  await om.call('openKey', { blockCount: 0 });
});

test('the SCM is asked again if each known coded container has a node to avoid', async () => {
  await using om = await stillOm();
  const pipeline = { ...fakePipeline(1), layout: { k: 2, m: 1, firstId: 2 } };
  const exclude = { nodeIds: pipeline.members.map(({ id }) => id).slice(0, 1) };
  const containerOf = async (args: object) =>
    (await om.call('openKey', { blockCount: 1, ...args })).blocks[0]?.containerId;
  om.scm.containers = [{ containerId: 1, pipeline }];
  assert.equal(await containerOf({}), 1);
  om.scm.containers = [{ containerId: 9, pipeline: fakePipeline(1) }];
  assert.deepEqual([await containerOf({ exclude }), await containerOf({})], [9, 1]);
});

test('a commit may name only blocks that it holds, and can be repeated', async () => {
  await using om = await stillOm();
  const bucket = await newBucket(om);
  const [data, thief, twice] = [await written(om, 1), await written(om, 1), await written(om, 1)];
  await refused(bucket.put('x', { data: { ...thief, blocks: data.blocks } }), 'InvalidArgument');
  const doubled = { ...twice, size: 2, blocks: [...twice.blocks, ...twice.blocks] };
  await refused(bucket.put('x', { data: doubled }), 'InvalidArgument');
  const result = await bucket.put('k', { data });
  const newer = await bucket.put('k');
  assert.deepEqual(await bucket.put('k', { data }), result);
  assert.equal((await bucket.get('k')).etag, newer.etag);
  await refused(bucket.put('other', { data }), 'UploadExpired');
  await om.maintain();
  assert.deepEqual(localIds(om.scm.deleted), localIds([...thief.blocks, ...twice.blocks]));
});

test('an open key expires unless it is renewed', async () => {
  await using om = await stillOm({ openKeyMs: 1000 });
  const bucket = await newBucket(om);
  const [renewed, idle] = [await written(om, 1), await written(om, 1)];
  await om.call('openKey', { blockCount: 1, isLongLived: true });
  om.advance(900);
  await om.call('allocateBlocks', { openId: renewed.openId, blockCount: 0 });
  om.advance(900);
  await om.maintain();
  await refused(bucket.put('k', { data: idle }), 'UploadExpired');
  await refused(om.call('allocateBlocks', { openId: idle.openId, blockCount: 1 }), 'UploadExpired');
  await bucket.put('k', { data: renewed });
  await om.call('abortKey', renewed);
  await om.maintain();
  assert.deepEqual(localIds(om.scm.deleted), localIds(idle.blocks));
});

test('each id of a lease is committed once, even after its block was deleted', async () => {
  await using om = await stillOm({ deletionGraceMs: 0 });
  const bucket = await newBucket(om);
  const lease = await om.call('leaseBlocks', { count: 40 });
  const put = (offset: number, key = 'k') => bucket.put(key, { data: fromLease(lease, offset) });
  await put(31);
  await put(32);
  await refused(put(0, ''), 'InvalidName');
  await om.maintain();
  for (const offset of [31, 32, 0, 40, -1]) await refused(put(offset), 'InvalidArgument');
  assert.equal((await allBlocks(om, 7)).filter(({ state }) => state === 'allocated').length, 37);
  om.advance(lease.validMs + 1);
  await om.maintain();
  await refused(put(1), 'UploadExpired');
  assert.equal(om.scm.deleted.length, 39);
  const { containerId, firstLocalId } = lease;
  const used = { containerId, localId: firstLocalId + 32, state: 'used', length: 1 };
  assert.deepEqual((await om.call('listBlocks', { containerId, limit: 9 })).items, [used]);
});

test('a freed block waits for the grace period, and for the SCM to accept it', async () => {
  await using om = await stillOm();
  const bucket = await newBucket(om);
  await bucket.put('k');
  const { blocks } = await bucket.get('k');
  await bucket.delete('k');
  om.advance(15 * 60_000 - 1);
  await om.maintain();
  om.advance(1);
  om.scm.failure = new StoreError('Unavailable', 'no leader');
  await refused(om.maintain(), 'Unavailable');
  assert.deepEqual(
    (await allBlocks(om)).map(({ state }) => state),
    ['deleting'],
  );
  om.scm.failure = undefined;
  await om.maintain();
  assert.deepEqual([localIds(om.scm.deleted), await allBlocks(om)], [localIds(blocks), []]);
});

test('extending, copying and deleting a key of many blocks are small writes', async (t) => {
  await using om = await stillOm({ deletionGraceMs: 0 });
  const bucket = await newBucket(om);
  const { openId } = await om.call('openKey', { blockCount: 0 });
  const blocks: BlockRef[] = [];
  for (let call = 0; call < 3; call++) {
    const allocated = await om.call('allocateBlocks', { openId, blockCount: 1000 });
    for (const { containerId, localId } of allocated.blocks) {
      blocks.push({ containerId, localId, length: 2 ** 24, commitSequenceId: 1 });
    }
  }
  const isSmall = async (write: () => Promise<unknown>): Promise<void> => {
    const put = t.mock.method(WriteView.prototype, 'put');
    await write();
    put.mock.restore();
    assert.ok(JSON.stringify(put.mock.calls.map((call) => call.arguments)).length < 4000);
  };
  await isSmall(() => om.call('allocateBlocks', { openId, blockCount: 1 }));
  await bucket.put('k', { data: { openId, blocks, size: 3000 * 2 ** 24 } });
  const source = { ...bucket.ref, key: 'k' };
  await isSmall(() => om.call('copyKey', { ...source, key: 'copy', source, owner: 'ann' }));
  await bucket.delete('k');
  await om.maintain();
  assert.deepEqual((await bucket.get('copy')).blocks, blocks);
  assert.equal(om.scm.deleted.length, 1);
  await isSmall(() => bucket.delete('copy'));
  await om.maintain();
  assert.equal(om.scm.deleted.length, 3001);
});

test('a block id that the SCM gives out a second time is refused', async () => {
  await using om = await stillOm({ blockIdStock: 1 });
  om.scm.containers = om.scm.containers.slice(0, 1);
  const bucket = await newBucket(om);
  await bucket.put('first');
  om.scm.nextId = 1;
  await assert.rejects(bucket.put('second'), { reason: 'Internal', message: /the rule O-15\./ });
  assert.deepEqual(await bucket.keys(), ['first']);
});
