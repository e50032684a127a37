/** Creates buckets and changes their settings. */
import { isStoreError, StoreError } from '../../model/errors.js';
import type { BucketInfo } from '../../model/namespace.js';
import { checkBucketPolicy } from '../access/policy-checks.js';
import { checkedBucketPolicy } from '../admin/redundancy.js';
import type { ClusterClient } from '../cluster-client.js';
import type { CreateBucketOptions, UpdateBucketOptions } from '../object-options.js';
import { parseBucket } from '../paths.js';
import { requireCurrentOm } from './protection.js';

export async function createBucket(
  cluster: ClusterClient,
  owner: string,
  bucket: string,
  options: CreateBucketOptions,
): Promise<BucketInfo> {
  const { layout = 'flat', ifMissing, signal } = options;
  const name = parseBucket(bucket);
  const redundancy = await checkedBucketPolicy(cluster, options.redundancy, signal);
  const settings = redundancy && { settings: { redundancy } };
  try {
    const args = { ...name, layout, owner, ...settings };
    const created = await cluster.om.call('createBucket', args, { signal });
    cluster.bucketDefaults.forget();
    return created;
  } catch (error) {
    if (!ifMissing || !isStoreError(error, 'BucketExists')) throw error;
    const existing = await cluster.om.call('getBucket', name, { signal });
    if (existing.link && !existing.link.real) throw error;
    if (redundancy !== undefined && redundancy !== existing.redundancy) {
      const what = `the bucket ${bucket} exists, and its own policy is not ${redundancy}`;
      throw new StoreError('BucketExists', `${what}: change that, or choose another name`);
    }
    if ((options.layout ?? existing.layout) === existing.layout) return existing;
    const what = `the bucket ${bucket} exists with the layout "${existing.layout}"`;
    throw new StoreError('BucketExists', `${what}: choose another name`);
  }
}

export async function updateBucket(
  cluster: ClusterClient,
  bucket: string,
  options: UpdateBucketOptions,
): Promise<void> {
  const { unset = [], signal } = options;
  await requireCurrentOm(cluster.om, 'updateBucket');
  const redundancy = await checkedBucketPolicy(cluster, options.set?.redundancy, signal);
  const set = { ...options.set, ...(redundancy && { redundancy }) };
  if (set.policy !== undefined) {
    const found = await cluster.om.call('getBucket', parseBucket(bucket), { signal });
    await checkBucketPolicy(cluster.om, set.policy, found);
  }
  if (set.isEncrypted) await cluster.om.call('prepareEncryption', {}, { signal });
  await cluster.om.call('updateBucket', { ...parseBucket(bucket), set, unset }, { signal });
  cluster.bucketDefaults.forget();
}
