/** All access keys, for an administrator without limits. */
import type { AccessKeySummary, Credentials, NewAccessKey, Page } from 'kontiki-console';
import { generateCredentials } from '../client/access/access-keys.js';
import { checkKeyCanWork } from '../client/access/explain.js';
import { findStoredKey } from '../client/access/replaced-keys.js';
import type { ClusterClient } from '../client/cluster-client.js';
import type { AccessKey } from '../model/access/access-key.js';
import { isUserKey, whyUnusable } from '../model/access/identities.js';
import type { Caller } from '../rpc/api/om-api.js';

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

/** A key for anyone on the page of users is that user's service account (spec: O-120c). */
export async function createAccessKey(
  { om, runtime }: Cluster,
  caller: Caller,
  { user, isAdmin, isReadOnly, buckets }: NewAccessKey,
): Promise<Credentials> {
  const credentials = generateCredentials(runtime.random);
  const limits = { ...(isReadOnly && { isReadOnly }), ...(buckets && { buckets }) };
  const key = { ...credentials, user, ...(isAdmin && { isAdmin }), ...limits };
  const holder = await findStoredKey(om, user);
  const bound = holder && isUserKey(holder) && { parentId: user, user: holder.user ?? user };
  if (!bound) await checkKeyCanWork(om, key);
  await om.call('createAccessKey', { key: { ...key, ...bound }, ...caller });
  return credentials;
}
