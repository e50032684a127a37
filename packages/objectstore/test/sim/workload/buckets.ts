import type { LifecycleRule } from '#src/index.js';
import { S3_VOLUME } from '#src/model/namespace.js';
import type { Client } from './client.js';
import type { Endpoint } from './endpoints.js';
import { createLockedBucket } from './protection.js';

export const FLAT = 'flat';
/** A bucket of directories. */
export const TREE = 'tree';
export const VERSIONED = 'versioned';
export const BUCKETS = [FLAT, TREE, VERSIONED];
/** The keys that expire after one day of the simulation. */
export const BRIEF = 'brief/';

/** Hours of a run, so the second rule applies only if a wrong clock is believed. */
const RULES: readonly LifecycleRule[] = [
  {
    id: 'brief',
    isEnabled: true,
    filter: { form: 'filter', prefix: BRIEF },
    expiration: { days: 1 },
  },
  {
    id: 'all',
    isEnabled: true,
    filter: { form: 'filter', prefix: '' },
    expiration: { days: 3000 },
  },
];

export async function createBuckets(client: Client): Promise<void> {
  const { store, cluster } = client;
  await createLockedBucket(client);
  await store.createBucket(FLAT, { ifMissing: true });
  await store.createBucket(TREE, { ifMissing: true, layout: 'directories' });
  await store.createBucket(VERSIONED, { ifMissing: true });
  const versioned = { bucket: VERSIONED, set: { versioning: 'enabled' } } as const;
  await cluster.om.call('updateBucket', { volume: S3_VOLUME, ...versioned });
  const set = { lifecycle: RULES };
  await cluster.om.call('updateBucket', { volume: S3_VOLUME, bucket: FLAT, set });
}

export async function listAll(endpoint: Endpoint): Promise<string[]> {
  return (await Promise.all(BUCKETS.map((bucket) => endpoint.list(bucket)))).flat();
}

/** Deletes every key, version and multipart upload. */
export async function emptyBuckets({ cluster: { om } }: Client, buckets = BUCKETS): Promise<void> {
  for (const bucket of buckets) {
    const ref = { volume: S3_VOLUME, bucket };
    const isVersioned = bucket === VERSIONED;
    const { items } = await om.call(isVersioned ? 'listVersions' : 'listKeys', {
      ...ref,
      limit: 1000,
    });
    const keys = items.map(({ key, versionId }) => (isVersioned ? { key, versionId } : { key }));
    if (keys.length > 0) await om.call('deleteKeys', { ...ref, keys });
    const uploads = await om.call('listMultipartUploads', { ...ref, limit: 1000 });
    for (const { key, uploadId } of uploads.items) {
      await om.call('abortMultipartUpload', { ...ref, key, uploadId });
    }
  }
}

/** Deletes its snapshots too. It need not exist. */
export async function clearBucket(client: Client, bucket: string): Promise<void> {
  const { store } = client;
  await store.createBucket(bucket, { ifMissing: true });
  for (const { name } of await store.snapshots.list(bucket)) {
    await store.snapshots.delete(bucket, name);
  }
  await emptyBuckets(client, [bucket]);
}
