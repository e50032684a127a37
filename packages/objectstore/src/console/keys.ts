/** All access keys, for an administrator without limits. */
import type { AccessKeySummary, Credentials, NewAccessKey, Page } from 'kontiki-console';
import { generateCredentials } from '../client/access/access-keys.js';
import { checkKeyCanWork } from '../client/access/explain.js';
import { findStoredKey } from '../client/access/replaced-keys.js';
import type { ClusterClient } from '../client/cluster-client.js';
import type { AccessKey } from '../model/access/access-key.js';
import { isUserKey, whyUnusable } from '../model/access/identities.js';
import { S3_VOLUME } from '../model/namespace.js';
import { type Caller, CURRENT } from '../rpc/api/om-api.js';

type Cluster = Pick<ClusterClient, 'om' | 'runtime'>;

const KEYS_PER_PAGE = 100;

export function summaryOfKey(key: Omit<AccessKey, 'secret'>, nowMs: number): AccessKeySummary {
  const { id, user, isAdmin = false, isReadOnly = false, buckets = null, createdMs } = key;
  const { policy, needsPolicy, policyNames, groups, limitPolicy } = key;
  const { parentId, name, expiresMs, isDisabled } = key;
  return {
    id,
    user,
    isAdmin,
    isReadOnly,
    buckets,
    createdMs,
    hasPolicy: (policy ?? needsPolicy ?? policyNames ?? groups ?? limitPolicy) !== undefined,
    ...(parentId && { parentId }),
    ...(name && { name }),
    ...(expiresMs && { expiresMs }),
    ...(policyNames && { policies: policyNames }),
    ...(isDisabled && { isDisabled }),
    ...(whyUnusable(key, nowMs) && { isUnusable: true }),
  };
}

export async function listAccessKeys(
  { om, runtime }: Cluster,
  after = '',
): Promise<Page<AccessKeySummary>> {
  const page = await om.call('listAccessKeys', { after, limit: KEYS_PER_PAGE });
  const items = page.items.map((key) => summaryOfKey(key, runtime.clock.wallTimeMs()));
  return { items, next: page.isTruncated ? (items.at(-1)?.id ?? null) : null };
}

const READS = ['s3:GetObject*', 's3:ListBucket*', 's3:GetBucketLocation', 's3:GetBucketVersioning'];
/** Without `DeleteObjectVersion`, a leaked key cannot destroy what versioning keeps. */
const WRITES = [
  's3:PutObject',
  's3:PutObjectTagging',
  's3:DeleteObject',
  's3:DeleteObjectTagging',
  's3:AbortMultipartUpload',
  's3:ListMultipartUploadParts',
];

/** Undefined if the user needs none, as the owner of all these buckets that exist. */
async function policyFor(
  om: Cluster['om'],
  { user, buckets, isReadOnly }: NewAccessKey,
): Promise<string | undefined> {
  for (const name of buckets ?? []) {
    const { bucket } = await om.call('lookup', { volume: S3_VOLUME, bucket: name, ...CURRENT });
    if (bucket === undefined || bucket.owner === user) continue;
    const Resource = buckets?.flatMap((one) => [`arn:aws:s3:::${one}`, `arn:aws:s3:::${one}/*`]);
    const Statement = [
      { Effect: 'Allow', Action: isReadOnly ? READS : [...READS, ...WRITES], Resource },
      { Effect: 'Allow', Action: 's3:ListAllMyBuckets', Resource: 'arn:aws:s3:::*' },
    ];
    return JSON.stringify({ Version: '2012-10-17', Statement });
  }
  return undefined;
}

/** A key for anyone on the page of users is that user's service account (spec: O-120c). */
export async function createAccessKey(
  { om, runtime }: Cluster,
  caller: Caller,
  wanted: NewAccessKey,
): Promise<Credentials> {
  const { user, isAdmin, isReadOnly, buckets, grantsBuckets } = wanted;
  const credentials = generateCredentials(runtime.random);
  const limits = { ...(isReadOnly && { isReadOnly }), ...(buckets && { buckets }) };
  const holder = await findStoredKey(om, user);
  const bound = holder && isUserKey(holder) && { parentId: user, user: holder.user ?? user };
  const policy = grantsBuckets && !bound && !isAdmin && (await policyFor(om, wanted));
  const rights = { ...(isAdmin && { isAdmin }), ...(policy && { policy }) };
  const key = { ...credentials, user, ...rights, ...limits };
  if (!bound) await checkKeyCanWork(om, key);
  await om.call('createAccessKey', { key: { ...key, ...bound }, ...caller });
  return credentials;
}
