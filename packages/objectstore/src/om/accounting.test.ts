/** After any operations, each block is used by keys and parts or handed to the SCM, never both. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import type { BlockRef } from '../model/blocks.js';
import { isStoreError } from '../model/errors.js';
import type { BlockLease, UploadRef, WrittenData } from '../rpc/api/om-api.js';
import {
  allBlocks,
  localIds,
  newBucket,
  stillOm,
  type TestBucket,
  written,
} from './fixture.test-support.js';
import type { LocalOm } from './local-om.test-support.js';

const KEYS = ['a', 'd/a', 'd/b', 'd', 'e/f/g'];
const owner = 'ann';

interface World {
  readonly om: LocalOm;
  readonly buckets: TestBucket[];
  readonly allocated: number[];
  /** Everything that was written, so that stale data is committed again too. */
  readonly writes: WrittenData[];
  uploads: { ref: UploadRef; parts: Map<number, { etag: string; blocks: readonly BlockRef[] }> }[];
  lease?: BlockLease;
  /** The next choice of the script, below `count`. */
  pick(count: number): number;
}

const oneOf = <Item>(world: World, items: readonly Item[]): Item =>
  items[world.pick(items.length)] as Item;
const keyRef = (world: World) => ({ ...oneOf(world, world.buckets).ref, key: oneOf(world, KEYS) });

async function someData(world: World): Promise<WrittenData> {
  const { om, writes, allocated, pick } = world;
  const kind = pick(6);
  if (kind === 0 && writes.length > 0) return oneOf(world, writes);
  let data: WrittenData;
  if (kind < 3) {
    if (world.lease === undefined || pick(4) === 0) {
      world.lease = await om.call('leaseBlocks', { count: 5 });
      for (let n = 0; n < 5; n++) allocated.push(world.lease.firstLocalId + n);
    }
    const { leaseId, containerId, firstLocalId } = world.lease;
    const block = { containerId, localId: firstLocalId + pick(5), length: 1, commitSequenceId: 1 };
    data = { leaseId, size: 1, blocks: [block] };
  } else {
    const all = await written(om, ...new Array<number>(oneOf(world, [0, 1, 2, 3, 20])).fill(1));
    allocated.push(...localIds(all.blocks));
    const blocks = all.blocks.slice(pick(2));
    data = { ...all, blocks, size: blocks.length };
  }
  writes.push(data);
  return data;
}

async function commit(world: World): Promise<unknown> {
  const conditions = world.pick(4) === 0 ? { ifNoneMatch: ['*'] } : {};
  const data = await someData(world);
  return await world.om.call('commitKey', { ...keyRef(world), owner, data, conditions });
}

async function commitPart(world: World): Promise<void> {
  const { om, uploads, pick } = world;
  if (uploads.length === 0 || pick(4) === 0) {
    const ref = keyRef(world);
    const { uploadId } = await om.call('createMultipartUpload', { ...ref, owner });
    uploads.push({ ref: { ...ref, uploadId }, parts: new Map() });
  }
  const { ref, parts } = oneOf(world, uploads);
  const [data, partNumber] = [await someData(world), 1 + pick(3)];
  await om.call('commitPart', { ...ref, partNumber, data, etag: `${world.writes.indexOf(data)}` });
  // A repeated commit changes nothing, so the OM says which write the part has.
  for (const { partNumber, etag } of (await om.call('listParts', { ...ref, limit: 9 })).items) {
    parts.set(partNumber, { etag, blocks: world.writes[Number(etag)]?.blocks ?? [] });
  }
}

async function endUpload(world: World): Promise<void> {
  if (world.uploads.length === 0) return;
  const upload = oneOf(world, world.uploads);
  const parts = [...upload.parts]
    .map(([partNumber, { etag }]) => ({ partNumber, etag }))
    .sort((a, b) => a.partNumber - b.partNumber)
    .slice(world.pick(2));
  if (parts.length === 0) await world.om.call('abortMultipartUpload', upload.ref);
  else await world.om.call('completeMultipartUpload', { ...upload.ref, parts });
  world.uploads = world.uploads.filter((other) => other !== upload);
}

const copy = (world: World) =>
  world.om.call('copyKey', { ...keyRef(world), source: keyRef(world), owner });

const OPERATIONS: readonly ((world: World) => Promise<unknown>)[] = [
  ...[commit, commit, commit, copy, copy, commitPart, commitPart, endUpload, someData],
  (world) => oneOf(world, world.buckets).delete(oneOf(world, KEYS), { recursive: true }),
  (world) =>
    world.om.call('renameKey', { ...keyRef(world), to: oneOf(world, KEYS), overwrite: true }),
  async (world) => {
    const bucket = oneOf(world, world.buckets);
    const version = oneOf(world, await bucket.versions());
    if (version) await bucket.delete(version.key, { versionId: version.versionId });
  },
  (world) => world.om.call('abortKey', { openId: oneOf(world, world.writes)?.openId ?? 0 }),
  (world) => {
    const set = { versioning: oneOf(world, ['enabled', 'suspended'] as const) };
    return world.om.call('updateBucket', { ...(world.buckets[0] as TestBucket).ref, set });
  },
  (world) => {
    world.om.advance(world.pick(4) * 120_000);
    return world.om.maintain();
  },
];

/** Lets everything expire, and compares the OM's accounts with what keys and parts name. */
async function checkAccounts({ om, buckets, uploads, allocated }: World): Promise<void> {
  for (let round = 0; round < 2; round++) {
    om.advance(2 * 3_600_000);
    await om.maintain();
  }
  const named = uploads.flatMap(({ parts }) => [...parts.values()].flatMap(({ blocks }) => blocks));
  for (const bucket of buckets) {
    for (const { key, versionId, isDeleteMarker } of await bucket.versions()) {
      if (!isDeleteMarker) named.push(...(await bucket.get(key, versionId)).blocks);
    }
  }
  const used = [...new Set(localIds(named))];
  const accounted = await allBlocks(om, 50);
  assert.deepEqual(localIds(accounted), used);
  assert.ok(accounted.every(({ state }) => state === 'used'));
  const everywhere = [...used, ...localIds(om.scm.deleted)].sort((a, b) => a - b);
  assert.deepEqual(everywhere, allocated);
  const { usedBytes, pendingDeletions, openKeys, leases } = await om.call('getStatistics', {});
  assert.deepEqual([usedBytes, pendingDeletions, openKeys, leases], [named.length, 0, 0, 0]);
}

async function deleteEverything(world: World): Promise<void> {
  for (const bucket of world.buckets) {
    for (const { key, versionId } of await bucket.versions())
      await bucket.delete(key, { versionId });
    const { layout } = await world.om.call('getBucket', bucket.ref);
    for (const key of layout === 'flat' ? [] : ['a', 'd', 'e']) {
      await bucket.delete(key, { recursive: true });
    }
    await world.om.call('deleteBucket', bucket.ref);
  }
  await checkAccounts({ ...world, buckets: [], uploads: [] });
  await world.om.database.flush();
  const records = world.om.database.records();
  const rows: string[] = [];
  for (let page = await records.next(999); page.length > 0; page = await records.next(999)) {
    rows.push(...page.map(([key]) => key).filter((key) => !key.startsWith('_')));
  }
  await records.close();
  // The revision is a counter too, which exists once a bucket was changed.
  assert.deepEqual(
    rows.filter((key) => key !== 'revision/'),
    ['count/'],
  );
}

test('every block is used or deleted, never both, and deleting all leaves no row', async () => {
  const choices = fc.array(fc.noBias(fc.nat(5039)), { maxLength: 900, size: 'max' });
  const property = fc.property(choices, async (script) => {
    await using om = await stillOm({ maintenanceStepRows: 20, deletionGraceMs: 100_000 });
    const buckets = [await newBucket(om), await newBucket(om), await newBucket(om, 'directories')];
    let position = 0;
    const pick = (count: number): number => (script[position++] ?? 0) % count;
    const world: World = { om, buckets, allocated: [], writes: [], uploads: [], pick };
    while (position < script.length) {
      await oneOf(
        world,
        OPERATIONS,
      )(world).catch((error) => {
        if (!isStoreError(error) || error.reason === 'Corrupt') throw error;
      });
    }
    await checkAccounts(world);
    await deleteEverything(world);
  });
  await fc.assert(property, { numRuns: 20 });
});
