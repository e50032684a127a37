/** Predicts what the store's own client returns. It has the rights of an administrator. */
import {
  compareBytes,
  differenceOf,
  type ListingQuery,
  listingOf,
} from '#src/om/plain-model.test-support.js';
import { privateAcl } from './access.js';
import { addBucket, removeBucket } from './buckets.js';
import { adapted, bucketIn, type Plan, type Prediction, type Reply, refuse } from './calls.js';
import {
  type Change,
  type Conditions,
  checkEncrypted,
  checkName,
  checkWritable,
  type Deletion,
  isBelow,
  noteRights,
  parentsOf,
  withoutContent,
} from './change.js';
import { objectsFor } from './listings.js';
import { addPart, addUpload, completeUpload, requireUpload, type UploadName } from './multipart.js';
import { taggingEvent } from './object-changes.js';
import {
  type Bucket,
  currentOf,
  currentVersions,
  type Description,
  type Fields,
  factsOf,
  findVersion,
  readVersion,
  SNAPSHOTS,
  type Snapshot,
  snapshotPathOf,
  sortedFields,
  type Usage,
  usageOf,
  type Version,
} from './state.js';

export const CLIENT_USER = 'admin';

export interface ClientWrite extends Conditions {
  readonly key: string;
  readonly headers: Fields;
  readonly tags: Fields;
  readonly encrypt: boolean;
}

/** The text by which a result is compared: a line for each item. */
export function linesOf(...items: readonly unknown[]): string {
  return items.map((item) => JSON.stringify(item ?? null)).join('\n');
}

const ok = (...items: readonly unknown[]): Reply => ({ status: 'ok', body: linesOf(...items) });
const fail = (reason: string): never => refuse('', reason);

/** Names a refusal as the client does. */
export function forClient(predict: Prediction): Prediction {
  return (view) =>
    adapted(
      () => predict(view),
      (reply, refusal) => (refusal ? { status: refusal.reason } : reply),
    );
}

function read(name: string, use: (bucket: Bucket) => Reply): Prediction {
  return ({ first }) => use(bucketIn(first, name));
}

function command(method: string, name: string, use: (change: Change, bucket: Bucket) => Reply) {
  return (): Plan => ({ method, commit: (change) => use(change, change.open(name)) });
}

function summaryOf({ etag, bytes, timeMs, versionId }: Version): unknown[] {
  return [etag, bytes.length, timeMs, versionId];
}

function describe({ settings }: Bucket, { headers, tags, encrypt }: ClientWrite): Description {
  const encryption = encrypt || settings.isEncrypted ? 'store' : undefined;
  return { owner: CLIENT_USER, acl: privateAcl(CLIENT_USER), headers, tags, encryption };
}

/** A write that is encrypted if it asks for that, or if the bucket that it has read does. */
function write(
  method: string,
  name: string,
  wish: ClientWrite,
  use: (change: Change, bucket: Bucket, description: Description) => Reply,
): Prediction {
  return ({ first }) => {
    const description = describe(bucketIn(first, name), wish);
    return {
      method,
      fits: ({ cipher }) => cipher?.kind === description.encryption,
      commit(change) {
        change.user = CLIENT_USER;
        return use(change, change.open(name), description);
      },
    };
  };
}

function readKey(bucket: Bucket, key: string, versionId: string | undefined): Version | undefined {
  const path = snapshotPathOf(bucket, key);
  if (path !== undefined && path.snapshot === undefined) fail('NoSuchSnapshot');
  const version = readVersion(bucket, key, versionId);
  return version?.kind === 'marker' ? undefined : version;
}

function rename(change: Change, bucket: Bucket, key: string, to: string, overwrites: boolean) {
  if (bucket.settings.versioning) fail('NotSupported');
  checkWritable(bucket, key);
  const moved = currentOf(bucket, key) ?? fail('NoSuchKey');
  checkName(bucket, to);
  if (parentsOf(bucket, to).some((parent) => !currentOf(bucket, parent))) fail('NoSuchDirectory');
  if (to === key) return;
  const isDirectory = moved.kind === 'directory';
  if (isDirectory && isBelow(to, key)) fail('InvalidArgument');
  const target = currentOf(bucket, to);
  if (target !== undefined) {
    if (!overwrites) fail('KeyExists');
    if (target.kind !== moved.kind) fail(isDirectory ? 'NotADirectory' : 'NotAFile');
    const isFull = isDirectory && bucket.versions.some((one) => isBelow(one.key, to));
    if (isFull) fail('DirectoryNotEmpty');
    change.remove(bucket, target);
    noteRights(bucket, { version: moved, lineageId: target.lineageId });
  }
  for (const one of bucket.versions) {
    if (one !== moved && !(isDirectory && isBelow(one.key, key))) continue;
    const place = { key: to + one.key.slice(key.length) };
    change.update(bucket, one, place);
    // It is the null version of its new key now, after which a listing may continue.
    bucket.written = [{ ...one, ...place }, ...bucket.written];
  }
  change.disturb(bucket, to);
  change.tell(bucket, 'ObjectCreated:Copy', { ...moved, key: to });
  change.tell(bucket, 'ObjectRemoved:Delete', moved);
}

function requireSnapshot({ snapshots }: Bucket, name: string): Snapshot {
  return snapshots.find((one) => one.name === name) ?? fail('NoSuchSnapshot');
}

function unusedSnapshot(bucket: Bucket, name: string): Snapshot {
  const snapshot = requireSnapshot(bucket, name);
  const { isFinished = true, wanted, undo } = bucket.restore ?? {};
  return !isFinished && [wanted, undo].includes(snapshot) ? fail('RestoreInProgress') : snapshot;
}

function takeSnapshot({ entry }: Change, bucket: Bucket, name: string, origin: string): Snapshot {
  if (bucket.snapshots.some((one) => one.name === name)) fail('SnapshotExists');
  const hides = bucket.versions.some(({ key }) => key.startsWith(SNAPSHOTS));
  if (hides) fail('KeyExists');
  const { timeMs } = entry;
  const versions = currentVersions(bucket);
  const rightsChanges = bucket.rightsChanges?.length ?? 0;
  const snapshot = { name, origin, timeMs, usage: usageOf(bucket), versions, rightsChanges };
  bucket.snapshots = [...bucket.snapshots, snapshot];
  return snapshot;
}

function snapshotLine({ name, origin, timeMs, usage }: Snapshot): unknown[] {
  return [name, origin, timeMs, usage.keys, usage.bytes];
}

function startRestore(change: Change, bucket: Bucket, name: string, prefix: string): Reply {
  const wanted = requireSnapshot(bucket, name);
  if (bucket.restore?.isFinished === false) fail('RestoreInProgress');
  const isBlocked = (key: string): boolean =>
    currentOf(bucket, key)?.kind === 'object' && currentOf(wanted, key)?.kind === 'directory';
  if (parentsOf(bucket, prefix).some(isBlocked)) fail('NotADirectory');
  const undo = takeSnapshot(change, bucket, `${change.entry.result.undoSnapshot}`, 'restore');
  bucket.restore = {
    wanted,
    undo,
    prefix,
    isFinished: false,
    restored: 0,
    deleted: 0,
    disturbed: [],
  };
  return ok([name, prefix, undo.name, false, 0, 0]);
}

/**
 * The store may also call a key modified that was written again or changed back, and a directory
 * whose time has changed.
 */
function difference(bucket: Bucket, from: string, to: string | undefined, prefix: string): Reply {
  const older = requireSnapshot(bucket, from);
  const newer = to === undefined ? undefined : requireSnapshot(bucket, to);
  const { snapshots } = bucket;
  if (newer && snapshots.indexOf(newer) < snapshots.indexOf(older)) fail('InvalidArgument');
  const olds = older.versions;
  const news = newer?.versions ?? currentVersions(bucket);
  const compared = (versions: readonly Version[]) =>
    versions.map((one) => ({ ...one, isDirectory: one.kind === 'directory', facts: factsOf(one) }));
  const lineOf = ([type, key, target]: readonly [string, string, string?]): string[] => {
    const shown = findVersion({ versions: type === 'delete' ? olds : news }, target ?? key)!;
    const isDirectory = shown.kind === 'directory';
    const isAsked = (name: string): boolean =>
      name.startsWith(prefix) || (isDirectory && isBelow(prefix, name));
    if (!isAsked(key) && !isAsked(target ?? key)) return [];
    return [linesOf([type, key, target, isDirectory, shown.bytes.length])];
  };
  const lines = differenceOf(compared(olds), compared(news), bucket.isTree).flatMap(lineOf);
  const optionalLines = news
    .filter((one) => one.kind === 'directory' || !olds.includes(one))
    .flatMap(({ key }) => lineOf(['modify', key]))
    .filter((line) => !lines.includes(line));
  return { status: 'ok', body: lines.sort().join('\n'), optionalLines };
}

export const BUCKET_CALLS = {
  create:
    (name: string, isTree: boolean): Prediction =>
    () => ({
      method: 'createBucket',
      commit: (change) => ok(addBucket(change, name, CLIENT_USER, isTree).timeMs),
    }),
  delete: (name: string): Prediction =>
    command('deleteBucket', name, (change) => ok(removeBucket(change, name))),
  describe: (name: string): Prediction =>
    read(name, (bucket) => {
      const { keys, bytes } = usageOf(bucket);
      const { quota } = bucket.settings;
      return ok([bucket.owner, keys, bytes, quota?.keys, quota?.bytes, bucket.snapshots.length]);
    }),
  setQuota: (name: string, quota: Partial<Usage> | undefined): Prediction =>
    command('updateBucket', name, (_change, bucket) => {
      bucket.settings = { ...bucket.settings, quota };
      return ok(undefined);
    }),
  /** Only for a store whose other buckets are empty. */
  count:
    (): Prediction =>
    ({ first }) => {
      const all = [...first.values()].map(usageOf);
      const sum = (unit: keyof Usage): number => all.reduce((total, one) => total + one[unit], 0);
      return ok([sum('keys'), sum('bytes')]);
    },
};

function createDirectory(change: Change, bucket: Bucket, key: string): void {
  for (const path of [...parentsOf(bucket, key), key]) {
    const { kind } = currentOf(bucket, path) ?? {};
    if (kind === 'object') fail('KeyExists');
    if (kind === undefined) change.add(bucket, withoutContent('directory', path, CLIENT_USER));
  }
}

interface DirectoryPage {
  readonly key: string;
  /** Inclusive. */
  readonly from: string;
  readonly limit: number;
}

/** A file is listed as itself. */
function listDirectory(bucket: Bucket, { key, from, limit }: DirectoryPage): Reply {
  const named = key === '' ? undefined : (currentOf(bucket, key) ?? fail('NoSuchKey'));
  const isInside = (one: Version): boolean =>
    named?.kind === 'object' ? one === named : (parentsOf(bucket, one.key).at(-1) ?? '') === key;
  const all = bucket.versions
    .filter((one) => isInside(one) && compareBytes(one.key, from) >= 0)
    .sort((a, b) => compareBytes(a.key, b.key))
    .map((one) => [one.key, one.kind === 'directory', one.bytes.length]);
  return ok(all.length > limit, ...all.slice(0, limit));
}

export const KEY_CALLS = {
  setTags: (name: string, key: string, tags: Fields): Prediction =>
    command('updateKey', name, (change, bucket) => {
      const version = currentOf(bucket, key) ?? fail('NoSuchKey');
      change.update(bucket, version, { tags });
      change.tell(bucket, taggingEvent(tags), version);
      return ok(undefined);
    }),
  createDirectory: (name: string, key: string): Prediction =>
    command('createDirectory', name, (change, bucket) => ok(createDirectory(change, bucket, key))),
  listDirectory: (name: string, page: DirectoryPage): Prediction =>
    read(name, (bucket) => listDirectory(bucket, page)),
  put: (name: string, wish: ClientWrite, bytes: Buffer): Prediction =>
    write('commitKey', name, wish, (change, bucket, description) => {
      checkEncrypted(bucket, description.encryption);
      const etag = `${change.entry.result.etag}`;
      const object = { ...description, kind: 'object', key: wish.key, bytes, etag } as const;
      return ok(summaryOf(change.write(bucket, object, 'Put', wish)));
    }),
  get: (name: string, key: string, versionId: string | undefined, start = 0, end = Infinity) =>
    read(name, (bucket) => {
      const { kind, bytes, customerKey } =
        readKey(bucket, key, versionId) ?? fail(versionId ? 'NoSuchVersion' : 'NoSuchKey');
      if (kind === 'directory') fail('NotAFile');
      if (start > Math.min(bytes.length, end + 1)) fail('InvalidRange');
      if (customerKey !== undefined) fail('NotSupported');
      return { status: 'ok', body: bytes.subarray(start, end + 1) };
    }),
  head: (name: string, key: string, versionId: string | undefined): Prediction =>
    read(name, (bucket) => {
      const version = readKey(bucket, key, versionId);
      if (version?.kind !== 'object') return ok(version?.kind);
      const { owner, headers, tags, encryption, parts } = version;
      const fields = [headers, tags].map(sortedFields);
      return ok([...summaryOf(version), owner, ...fields, encryption, parts?.length]);
    }),
  delete: (name: string, deletion: Deletion): Prediction =>
    command('deleteKeys', name, (change, bucket) => {
      change.user = CLIENT_USER;
      const { key, versionId } = deletion;
      const before = versionId ? findVersion(bucket, key, versionId) : currentOf(bucket, key);
      change.delete(bucket, deletion, change.entry.result.results?.[0]?.versionId);
      return ok(before !== undefined);
    }),
  rename: (name: string, key: string, to: string, overwrites: boolean): Prediction =>
    command('renameKey', name, (change, bucket) => ok(rename(change, bucket, key, to, overwrites))),
  list: (name: string, query: ListingQuery): Prediction =>
    read(name, (bucket) => {
      const entries = listingOf(objectsFor(bucket, query), query);
      return ok(
        ...entries.map((one) => (typeof one === 'string' ? one : [one.key, ...summaryOf(one)])),
      );
    }),
};

export const UPLOAD_CALLS = {
  create: (name: string, wish: ClientWrite): Prediction =>
    write('createMultipartUpload', name, wish, (change, bucket, description) => {
      const fresh = { key: wish.key, description, algorithm: undefined, checksumType: undefined };
      return ok(addUpload(change, bucket, fresh).uploadId);
    }),
  putPart:
    (name: string, upload: UploadName, number: number, bytes: Buffer): Prediction =>
    ({ first }) => {
      // The client reads the bucket first, and the upload before a large part.
      requireUpload(bucketIn(first, name), upload);
      return command('commitPart', name, (change, bucket) => {
        const { timeMs, result } = change.entry;
        addPart(change, bucket, upload, { number, bytes, etag: `${result.etag}`, timeMs });
        return ok([number, bytes.length, timeMs]);
      })();
    },
  /** The client lists the parts, and names them all. */
  complete:
    (name: string, upload: UploadName, minPartBytes: number): Prediction =>
    ({ first }) => {
      const { parts } = requireUpload(bucketIn(first, name), upload);
      if (parts.length === 0) fail('InvalidArgument');
      const named = linesOf(parts.map(({ number, etag }) => [number, etag]));
      return {
        method: 'completeMultipartUpload',
        fits: (args) => linesOf(args.parts?.map((one) => [one.partNumber, one.etag])) === named,
        commit: (change) =>
          ok(
            summaryOf(
              completeUpload(change, change.open(name), { ...upload, parts, minPartBytes }),
            ),
          ),
      };
    },
};

export const SNAPSHOT_CALLS = {
  create: (name: string, snapshot: string): Prediction =>
    command('createSnapshot', name, (change, bucket) =>
      ok(snapshotLine(takeSnapshot(change, bucket, snapshot, 'manual'))),
    ),
  list: (name: string): Prediction =>
    read(name, ({ snapshots }) => ok(...snapshots.map(snapshotLine))),
  rename: (name: string, snapshot: string, to: string): Prediction =>
    command('renameSnapshot', name, (_change, bucket) => {
      const old = unusedSnapshot(bucket, snapshot);
      if (bucket.snapshots.some((one) => one.name === to)) fail('SnapshotExists');
      const renamed = { ...old, name: to, origin: 'manual' };
      bucket.snapshots = bucket.snapshots.map((one) => (one === old ? renamed : one));
      return ok(snapshotLine(renamed));
    }),
  delete: (name: string, snapshot: string): Prediction =>
    command('deleteSnapshot', name, (_change, bucket) => {
      const old = unusedSnapshot(bucket, snapshot);
      bucket.snapshots = bucket.snapshots.filter((one) => one !== old);
      return ok(undefined);
    }),
  diff: (name: string, from: string, to: string | undefined, prefix: string): Prediction =>
    read(name, (bucket) => difference(bucket, from, to, prefix)),
  restore: (name: string, snapshot: string, prefix: string): Prediction =>
    command('restoreSnapshot', name, (change, bucket) =>
      startRestore(change, bucket, snapshot, prefix),
    ),
  latestRestore: (name: string): Prediction =>
    read(name, ({ restore }) => {
      if (restore === undefined) return ok(undefined);
      const { wanted, prefix, undo, isFinished, restored, deleted } = restore;
      return ok([wanted.name, prefix, undo.name, isFinished, restored, deleted]);
    }),
};
