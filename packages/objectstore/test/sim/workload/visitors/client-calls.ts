/** What the visitors do that use the store's own client. */

import type { ChangeRange } from '#src/client/keys/snapshot-changes.js';
import type { KeyInfo, RestoreInfo, SnapshotChange, SnapshotInfo } from '#src/index.js';
import { S3_VOLUME } from '#src/model/namespace.js';
import type { Written } from '#src/rpc/api/om-api.js';
import {
  BUCKET_CALLS,
  CLIENT_USER,
  type ClientWrite,
  KEY_CALLS,
  linesOf,
  SNAPSHOT_CALLS,
  UPLOAD_CALLS,
} from '../../model/client-calls.js';
import { NO_BYTES, sortedFields, usageOf } from '../../model/state.js';
import { minPartBytesOf } from '../../settings.js';
import type { Client } from '../client.js';
import { BRIEF, type Draws, type Errand, PLAIN, TREE } from './draws.js';
import type { Visitor } from './visitor.js';

/** The one name of a snapshot that is used more than once. */
const REUSED = 'reused';
const MAX_SNAPSHOTS = 4;

interface SnapshotName {
  readonly bucket: string;
  readonly name: string;
}

const nothing = (): string => linesOf(undefined);
const refOf = (bucket: string) => ({ volume: S3_VOLUME, bucket });
const summaryOf = ({ etag, size, modifiedMs, versionId }: Written): unknown[] => [
  etag,
  size,
  modifiedMs,
  versionId,
];

function infoLine(info: KeyInfo | undefined): string {
  if (info === undefined || info.isDirectory) return linesOf(info && 'directory');
  const { owner, headers = [], metadata = [], tags = [], encryption, parts } = info;
  const all = [...headers, ...metadata.map(([name, value]) => [`x-amz-meta-${name}`, value])];
  const fields = [all, tags].map((pairs) => sortedFields(Object.fromEntries(pairs)));
  return linesOf([...summaryOf(info), owner, ...fields, encryption, parts?.length]);
}

function drawWrite(draw: Draws, key: string) {
  const contentType = draw.maybe(40, 'text/html');
  const n = `${draw.below(1000)}`;
  const shared = { tags: draw.tags(), encrypt: draw.hasBytes && draw.chance(20) };
  const headers = { 'x-amz-meta-n': n, ...(contentType && { 'content-type': contentType }) };
  const wish: ClientWrite = { key, headers, ...shared };
  return { wish, options: { contentType, metadata: { n }, ...shared } };
}

function put(visitor: Visitor, draw: Draws): Promise<void> {
  const { bucket, key, version } = draw.target({ versionPercent: 0 });
  const { wish, options } = drawWrite(draw, key);
  const bytes = draw.bytes();
  const middle = draw.below(bytes.length);
  const body = draw.chance(60) ? bytes : [bytes.subarray(0, middle), bytes.subarray(middle)];
  const ifMatch = draw.maybe(15, draw.one([version?.etag || 'none', 'other']));
  const ifNoneMatch = draw.maybe(10, '*');
  const conditions = {
    ifMatch: ifMatch ? [ifMatch] : undefined,
    ifNoneMatch: ifNoneMatch ? ['*'] : undefined,
  };
  const whole = { ...wish, ...conditions };
  return visitor.ask(
    ['put', bucket, whole, bytes.length],
    KEY_CALLS.put(bucket, whole, bytes),
    async ({ store }) =>
      linesOf(summaryOf(await store.put(bucket, key, body, { ...options, ifMatch, ifNoneMatch }))),
  );
}

async function putInParts(visitor: Visitor, draw: Draws): Promise<void> {
  const { bucket, key } = draw.place();
  const { wish, options } = drawWrite(draw, key);
  let started: Awaited<ReturnType<Client['store']['createMultipartUpload']>> | undefined;
  await visitor.ask(
    ['createMultipartUpload', bucket, wish],
    UPLOAD_CALLS.create(bucket, wish),
    async ({ store }) => {
      started = await store.createMultipartUpload(bucket, key, options);
      return linesOf(started.id);
    },
  );
  const upload = started;
  if (upload === undefined) return;
  const name = { key, uploadId: upload.id };
  for (const number of draw.one([[2, 1], [1, 3, 1], [1]])) {
    const bytes = draw.bytes();
    const predict = UPLOAD_CALLS.putPart(bucket, name, number, bytes);
    await visitor.ask(['putPart', bucket, name, number, bytes.length], predict, async () => {
      const { partNumber, size, modifiedMs } = await upload.putPart(number, bytes);
      return linesOf([partNumber, size, modifiedMs]);
    });
  }
  const predict = UPLOAD_CALLS.complete(bucket, name, minPartBytesOf(visitor.run.scenario));
  await visitor.ask(['complete', bucket, name], predict, async () =>
    linesOf(summaryOf(await upload.complete())),
  );
}

function get(visitor: Visitor, draw: Draws): Promise<void> {
  const { bucket, key, versionId, version } = draw.target({ snapshotPercent: 20 });
  const offsets = [0, 1]
    .map(() => draw.offset(version ?? { bytes: NO_BYTES }))
    .sort((a, b) => a - b);
  const [start, end] = offsets.map((offset) => draw.maybe(50, offset));
  const predict = KEY_CALLS.get(bucket, key, versionId, start, end);
  return visitor.ask(['get', bucket, key, versionId, start, end], predict, ({ store }) =>
    store.getBytes(bucket, key, { versionId, start, end }),
  );
}

function head(visitor: Visitor, draw: Draws): Promise<void> {
  const { bucket, key, versionId } = draw.target({ snapshotPercent: 20 });
  return visitor.ask(
    ['head', bucket, key, versionId],
    KEY_CALLS.head(bucket, key, versionId),
    async ({ store }) => infoLine(await store.head(bucket, key, { versionId })),
  );
}

function remove(visitor: Visitor, draw: Draws): Promise<void> {
  const { bucket, key, versionId } = draw.target({ versionPercent: 70 });
  const options = { versionId, recursive: draw.chance(40), bypassGovernance: draw.chance(40) };
  const deletion = {
    key,
    versionId,
    isRecursive: options.recursive,
    bypassesGovernance: options.bypassGovernance,
  };
  return visitor.ask(
    ['delete', bucket, deletion],
    KEY_CALLS.delete(bucket, deletion),
    async ({ store }) => linesOf(await store.delete(bucket, key, options)),
  );
}

async function rename(
  visitor: Visitor,
  draw: Draws,
  bucket = draw.one([TREE, TREE, TREE, PLAIN, PLAIN, draw.bucket()]),
): Promise<void> {
  const { key } = draw.target({ bucket });
  const { key: to } = draw.place(bucket);
  const overwrite = draw.chance(60);
  await visitor.ask(
    ['rename', bucket, key, to, overwrite],
    KEY_CALLS.rename(bucket, key, to, overwrite),
    ({ store }) => store.rename(bucket, key, to, { overwrite }).then(nothing),
  );
  if (draw.chance(50)) return;
  // A difference of snapshots must show both changes of this key.
  const tags = draw.tags();
  const args = { ...refOf(bucket), key: to, tags: Object.entries(tags) };
  await visitor.ask(
    ['updateKey', bucket, args],
    KEY_CALLS.setTags(bucket, to, tags),
    ({ cluster }) => cluster.om.call('updateKey', args).then(nothing),
  );
}

function list(visitor: Visitor, draw: Draws): Promise<void> {
  const bucket = draw.bucket();
  const query = draw.listing(bucket, 25);
  return visitor.ask(['list', bucket, query], KEY_CALLS.list(bucket, query), async ({ store }) => {
    const entries: unknown[] = [];
    for await (const one of store.list(bucket, query)) {
      entries.push(one.isPrefix ? one.key : [one.key, ...summaryOf(one)]);
    }
    return linesOf(...entries);
  });
}

function createDirectory(visitor: Visitor, draw: Draws): Promise<void> {
  const { key } = draw.place(TREE);
  const args = { ...refOf(TREE), key, owner: CLIENT_USER };
  return visitor.ask(
    ['createDirectory', TREE, key],
    KEY_CALLS.createDirectory(TREE, key),
    ({ cluster }) => cluster.om.call('createDirectory', args).then(nothing),
  );
}

function listDirectory(visitor: Visitor, draw: Draws): Promise<void> {
  const key = draw.one(['', '', 'a', 'a/b', 'b']);
  const from = draw.maybe(40, draw.place(TREE).key) ?? '';
  const args = { ...refOf(TREE), key, from, limit: draw.one([1, 2, 99]), withBlocks: false };
  return visitor.ask(
    ['listDirectory', TREE, args],
    KEY_CALLS.listDirectory(TREE, args),
    async ({ cluster }) => {
      const { items, isTruncated } = await cluster.om.call('listDirectory', args);
      return linesOf(
        isTruncated,
        ...items.map((one) => [one.key, one.isDirectory ?? false, one.size]),
      );
    },
  );
}

export function createTree(visitor: Visitor): Promise<void> {
  return visitor.ask(['createBucket', TREE], BUCKET_CALLS.create(TREE, true), async ({ store }) =>
    linesOf((await store.createBucket(TREE, { layout: 'directories' })).createdMs),
  );
}

function deleteBucket(visitor: Visitor, draw: Draws): Promise<void> {
  const bucket = draw.one(BRIEF);
  return visitor.ask(['deleteBucket', bucket], BUCKET_CALLS.delete(bucket), ({ store }) =>
    store.deleteBucket(bucket).then(nothing),
  );
}

export function readUsage(visitor: Visitor, bucket: string): Promise<void> {
  return visitor.ask(['getBucket', bucket], BUCKET_CALLS.describe(bucket), async ({ store }) => {
    const { owner, keyCount, usedBytes, quota, snapshotCount = 0 } = await store.getBucket(bucket);
    return linesOf([owner, keyCount, usedBytes, quota?.keys, quota?.bytes, snapshotCount]);
  });
}

async function count(visitor: Visitor, draw: Draws): Promise<void> {
  if (!draw.hasBytes) return;
  await visitor.ask(['getStatistics', ''], BUCKET_CALLS.count(), async ({ cluster }) => {
    const { keys, usedBytes } = await cluster.om.call('getStatistics', {});
    return linesOf([keys, usedBytes]);
  });
}

/** A quota lies close to the usage, so that the next writes find its edge. */
function setQuota(visitor: Visitor, draw: Draws): Promise<void> {
  const limited = [...visitor.run.replies.state.values()].find(({ settings }) => settings.quota);
  const bucket = limited?.name ?? draw.bucket();
  const state = draw.stateOf(bucket);
  const { keys, bytes } = state ? usageOf(state) : { keys: 0, bytes: 0 };
  const near = draw.one([
    { keys: Math.max(1, keys + draw.below(3) - 1) },
    { bytes: bytes + draw.one([1, 40, 900]) },
  ]);
  const quota = limited ? undefined : near;
  return visitor.ask(
    ['updateBucket', bucket, quota],
    BUCKET_CALLS.setQuota(bucket, quota),
    ({ store }) =>
      store.updateBucket(bucket, quota ? { set: { quota } } : { unset: ['quota'] }).then(nothing),
  );
}

function snapshotLine({ name, origin, createdMs, keyCount, usedBytes }: SnapshotInfo): unknown[] {
  return [name, origin, createdMs, keyCount, usedBytes];
}

function restoreLine(info: RestoreInfo | undefined): string {
  if (info === undefined) return nothing();
  const { snapshot, prefix, undoSnapshot, finishedMs, restored, deleted } = info;
  return linesOf([snapshot, prefix, undoSnapshot, finishedMs !== undefined, restored, deleted]);
}

/** A tree has the most that can go wrong in a snapshot. */
function drawSnapshot(draw: Draws, bucket = draw.chance(30) ? TREE : draw.bucket()) {
  const { snapshots = [] } = draw.stateOf(bucket) ?? {};
  return { bucket, name: draw.one(snapshots)?.name ?? 'unknown', count: snapshots.length };
}

const newName = (draw: Draws): string => (draw.chance(10) ? REUSED : `s-${draw.below(1e9)}`);

/** Creates one, or deletes one if the bucket has enough. */
function changeSnapshots(visitor: Visitor, draw: Draws): Promise<void> {
  const { bucket, name, count: existing } = drawSnapshot(draw);
  if (existing > (BRIEF.includes(bucket) ? 0 : MAX_SNAPSHOTS - draw.below(3)) || draw.chance(5)) {
    return visitor.ask(
      ['snapshots.delete', bucket, name],
      SNAPSHOT_CALLS.delete(bucket, name),
      ({ store }) => store.snapshots.delete(bucket, name).then(nothing),
    );
  }
  return createSnapshot(visitor, bucket, newName(draw));
}

function createSnapshot(visitor: Visitor, bucket: string, fresh: string): Promise<void> {
  return visitor.ask(
    ['snapshots.create', bucket, fresh],
    SNAPSHOT_CALLS.create(bucket, fresh),
    async ({ store }) =>
      linesOf(snapshotLine(await store.snapshots.create(bucket, { name: fresh }))),
  );
}

function renameSnapshot(visitor: Visitor, draw: Draws): Promise<void> {
  const { bucket, name } = drawSnapshot(draw);
  const to = newName(draw);
  return visitor.ask(
    ['snapshots.rename', bucket, name, to],
    SNAPSHOT_CALLS.rename(bucket, name, to),
    async ({ store }) => linesOf(snapshotLine(await store.snapshots.rename(bucket, name, to))),
  );
}

function listSnapshots(visitor: Visitor, draw: Draws): Promise<void> {
  const bucket = draw.bucket();
  return visitor.ask(['snapshots.list', bucket], SNAPSHOT_CALLS.list(bucket), async ({ store }) =>
    linesOf(...(await store.snapshots.list(bucket)).map(snapshotLine)),
  );
}

async function pagesOfDifference({ cluster }: Client, args: ChangeRange, limit: number) {
  const changes: SnapshotChange[] = [];
  for (let position = {}; ; ) {
    const { items, next } = await cluster.om.call('diffSnapshots', { ...args, ...position, limit });
    changes.push(...items);
    if (next === undefined) return changes;
    position = { token: next };
  }
}

/** In a tree the model compares by id, as the OM does, and the client's own method by path. */
function diff(visitor: Visitor, draw: Draws, given?: SnapshotName): Promise<void> {
  const { bucket, name: from } = given ?? drawSnapshot(draw);
  const to = draw.maybe(given ? 0 : 60, drawSnapshot(draw, bucket).name);
  const prefix = draw.one(['', '', '', 'a', 'a/b']);
  const isFixed = to !== undefined && ![from, to].includes(REUSED);
  const limit = isFixed ? 1 + draw.below(3) : 1000;
  const args = { ...refOf(bucket), from, ...(to && { to }), prefix };
  const read = async (client: Client): Promise<string> => {
    const changes = isFixed || bucket === TREE ? await pagesOfDifference(client, args, limit) : [];
    if (!isFixed && bucket !== TREE) {
      for await (const one of client.store.snapshots.diff(bucket, from, { to, prefix }))
        changes.push(one);
    }
    const lines = changes.map((one) =>
      linesOf([one.type, one.key, one.to, one.isDirectory ?? false, one.size]),
    );
    return lines.sort().join('\n');
  };
  const predict = SNAPSHOT_CALLS.diff(bucket, from, to, prefix);
  return visitor.ask(['snapshots.diff', bucket, args, limit], predict, read, { isFixed });
}

/** It does not wait for the end, so that the restore meets the writes of all visitors. */
function restore(visitor: Visitor, draw: Draws, given?: SnapshotName): Promise<void> {
  const { bucket, name } = given ?? drawSnapshot(draw);
  const { key } = draw.place(bucket);
  const prefix = draw.one(['', '', 'a', key, `${key}/`, `${key}/`]);
  return visitor.ask(
    ['snapshots.restore', bucket, name, prefix],
    SNAPSHOT_CALLS.restore(bucket, name, prefix),
    async ({ cluster }) =>
      restoreLine(await cluster.om.call('restoreSnapshot', { ...refOf(bucket), name, prefix })),
  );
}

function latestRestore(visitor: Visitor, draw: Draws): Promise<void> {
  const bucket = draw.bucket();
  return visitor.ask(
    ['snapshots.latestRestore', bucket],
    SNAPSHOT_CALLS.latestRestore(bucket),
    async ({ store }) => restoreLine(await store.snapshots.latestRestore(bucket)),
  );
}

/** Keys are overwritten so often that only a young snapshot still shows a rename. */
async function changeAfterSnapshot(visitor: Visitor, draw: Draws): Promise<void> {
  const snapshot = { bucket: draw.one([TREE, TREE, PLAIN]), name: newName(draw) };
  await createSnapshot(visitor, snapshot.bucket, snapshot.name);
  for (let count = 0; count < 2; count++) await rename(visitor, draw, snapshot.bucket);
  await diff(visitor, draw, snapshot);
  if (draw.chance(60)) await restore(visitor, draw, snapshot);
}

export const CLIENT_ERRANDS: readonly Errand[] = [
  { name: 'put', weight: 12, run: put },
  { name: 'put in parts', weight: 3, run: putInParts },
  { name: 'get', weight: 14, run: get },
  { name: 'head', weight: 7, run: head },
  { name: 'delete', weight: 7, run: remove },
  { name: 'rename', weight: 7, run: rename },
  { name: 'list', weight: 6, run: list },
  { name: 'create a directory', weight: 2, run: createDirectory },
  { name: 'list a directory', weight: 3, run: listDirectory },
  { name: 'delete a bucket', weight: 1, run: deleteBucket },
  { name: 'read the usage', weight: 5, run: (visitor, draw) => readUsage(visitor, draw.bucket()) },
  { name: 'count all', weight: 2, run: count },
  { name: 'set a quota', weight: 6, run: setQuota },
  { name: 'take or delete a snapshot', weight: 12, run: changeSnapshots },
  { name: 'rename a snapshot', weight: 1, run: renameSnapshot },
  { name: 'list snapshots', weight: 2, run: listSnapshots },
  { name: 'compare snapshots', weight: 9, run: diff },
  { name: 'restore a snapshot', weight: 5, run: restore },
  { name: 'rename after a snapshot', weight: 5, run: changeAfterSnapshot },
  { name: 'read a restore', weight: 3, run: latestRestore },
];
