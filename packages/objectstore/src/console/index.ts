/** Gives the web console its data. */
import { createHash, timingSafeEqual } from 'node:crypto';
import type { AccessKeySummary, Page, StoreAccount, StoreSource } from 'kontiki-console';
import { generateCredentials } from '../client/access/access-keys.js';
import { ClusterAdmin } from '../client/admin/admin.js';
import type { ClusterClient } from '../client/cluster-client.js';
import { type EffectiveKey, whyUnusable } from '../model/access/identities.js';
import { isUnlimited } from '../model/access/rights.js';
import { withoutStraySpace } from '../model/credentials.js';
import { S3_VOLUME } from '../model/namespace.js';
import { CURRENT, callerOf } from '../rpc/api/om-api.js';
import { Authorizer, type Client } from './authorizer.js';
import { shown } from './errors.js';
import { Objects, type Presign } from './objects.js';
import { operate } from './operations.js';
import { Settings } from './settings.js';
import { snapshotSourceOf } from './snapshots.js';
import { statusOf } from './status.js';

export type { Presign };

const KEYS_PER_PAGE = 100;

/** Pasted credentials often bring white space along. */
const digestOf = (text: string): Buffer =>
  createHash('sha256').update(withoutStraySpace(text)).digest();

/** What the console takes from its node's S3 gateway. */
interface Gateway {
  readonly presign: Presign | undefined;
  readonly autoEncrypt: boolean | undefined;
}

export function storeSourceOf(cluster: ClusterClient, gateway: Gateway): StoreSource {
  return {
    async authenticate({ id, secret }, timeoutMs, client) {
      const args = { accessKeyId: withoutStraySpace(id), volume: S3_VOLUME, ...CURRENT };
      const { accessKey } = await shown(cluster.om.call('lookup', args, { timeoutMs }));
      const isRight = accessKey && timingSafeEqual(digestOf(secret), digestOf(accessKey.secret));
      const nowMs = cluster.runtime.clock.wallTimeMs();
      if (accessKey === undefined || whyUnusable(accessKey, nowMs)) return undefined;
      return isRight ? accountOf(cluster, accessKey, client ?? {}, gateway) : undefined;
    },
  };
}

function accountOf(
  cluster: ClusterClient,
  key: EffectiveKey,
  client: Client,
  { presign, autoEncrypt }: Gateway,
): StoreAccount {
  const access = new Authorizer(cluster, key, client);
  const objects = new Objects(cluster, access);
  const settings = new Settings(cluster, access);
  const admin = new ClusterAdmin(cluster);
  const { user, isAdmin = false, isReadOnly = false } = key;
  const mayManage = isAdmin && isUnlimited(key);
  return {
    user,
    permissions: {
      viewCluster: isAdmin && (key.limitPolicy ?? key.suspension) === undefined,
      changeCluster: mayManage,
      manageKeys: mayManage,
      createBuckets: !isReadOnly,
    },
    status: () => shown(statusOf(cluster)),
    changeNode: (nodeId, action) => shown(admin[`${action}Node`](nodeId)),
    operate: (operation) => shown(operate(admin, operation)),
    listBuckets: (prefix, cursor) => shown(objects.listBuckets(prefix, cursor)),
    createBucket: (name, isVersioned, redundancy) =>
      shown(objects.createBucket(name, isVersioned, redundancy)),
    deleteBucket: (name) => shown(objects.deleteBucket(name)),
    readSettings: (bucket) => shown(settings.read(bucket)),
    changeSetting: (request) => shown(settings.change(request)),
    snapshots: snapshotSourceOf(cluster, access),
    listObjects: (query) => shown(objects.list(query)),
    describeObject: (name) => shown(objects.describe(name)),
    locateObject: (name) => shown(objects.locate(name)),
    upload: (request, signal) => shown(objects.upload(request, signal, autoEncrypt)),
    download: (name, signal) => shown(objects.download(name, signal)),
    deleteObject: (name) => shown(objects.delete(name)),
    share: (request) => shown(objects.share(request, presign)),
    listAccessKeys: (cursor) => shown(listAccessKeys(cluster, cursor)),
    async createAccessKey({ user, isAdmin, isReadOnly, buckets }) {
      const credentials = generateCredentials(cluster.runtime.random);
      const limits = { ...(isReadOnly && { isReadOnly }), ...(buckets && { buckets }) };
      const created = { ...credentials, user, ...(isAdmin && { isAdmin }), ...limits };
      await shown(cluster.om.call('createAccessKey', { key: created, ...callerOf(key) }));
      return credentials;
    },
    async revokeAccessKey(id) {
      await shown(cluster.om.call('revokeAccessKey', { id, ...callerOf(key) }));
    },
  };
}

async function listAccessKeys(
  { om, runtime }: ClusterClient,
  after = '',
): Promise<Page<AccessKeySummary>> {
  const page = await om.call('listAccessKeys', { after, limit: KEYS_PER_PAGE });
  const items = page.items.map((key) => {
    const { id, user, isAdmin = false, isReadOnly = false, buckets = null, createdMs } = key;
    const { policy, needsPolicy, policyNames, groups, limitPolicy, parentId } = key;
    const hasPolicy = (policy ?? needsPolicy ?? policyNames ?? groups ?? limitPolicy) !== undefined;
    const isUnusable = whyUnusable(key, runtime.clock.wallTimeMs()) !== undefined;
    const state = { ...(parentId && { parentId }), ...(isUnusable && { isUnusable }) };
    return { id, user, isAdmin, isReadOnly, buckets, hasPolicy, ...state, createdMs };
  });
  return { items, next: page.isTruncated ? (items.at(-1)?.id ?? null) : null };
}
