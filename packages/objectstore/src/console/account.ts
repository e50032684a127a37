/** The store as one request to the console sees it. */
import type { Credentials, ObjectChange, ShareRequest, StoreAccount } from 'kontiki-console';
import { AdminAccess } from '../client/access/admin-access.js';
import { RECHECK_MS } from '../client/access/held-rights.js';
import { createSession, type Session } from '../client/access/sessions.js';
import { ClusterAdmin } from '../client/admin/admin.js';
import { type Cluster, clusterOnBehalfOf } from '../client/cluster-client.js';
import type { TransferQueue } from '../client/data/data-access.js';
import type { EffectiveKey } from '../model/access/identities.js';
import { isUnlimited } from '../model/access/rights.js';
import { StoreError } from '../model/errors.js';
import { DEFAULT_CALL_TIMEOUT_MS } from '../rpc/control/leader-client.js';
import type { Requester } from '../rpc/control/requester.js';
import { searchAuditFor } from './audit.js';
import { Authorizer, type Client } from './authorizer.js';
import { redundanciesOf } from './capacity.js';
import { Content } from './content.js';
import { missing, shown } from './errors.js';
import { Folders } from './folders.js';
import { createAccessKey, listAccessKeys } from './keys.js';
import { changeObject } from './object-changes.js';
import { Objects } from './objects.js';
import { offersNewBucket } from './offers.js';
import { operate } from './operations.js';
import { Settings } from './settings.js';
import { snapshotSourceOf } from './snapshots.js';
import { explainFinding, statusOf } from './status.js';
import { issueToken, termsOfLink, usableKey } from './tokens.js';
import { userSourceOf } from './users.js';

export type Presign = (
  request: ShareRequest,
  credentials: Credentials & { readonly token?: string },
) => string;

/** What the console takes from its node's S3 gateway. */
export interface Gateway {
  /** Absent on a node that knows no gateway. */
  readonly presign: Presign | undefined;
  readonly autoEncrypt: boolean | undefined;
  /** The address of the node itself. */
  readonly node?: string | undefined;
  /** Without it, transfers wait for nothing. */
  readonly queue?: TransferQueue | undefined;
}

interface Login {
  readonly cluster: Cluster;
  readonly gateway: Gateway;
  readonly key: EffectiveKey;
  readonly client: Client;
  /** Absent after a login with the key's secret. */
  readonly session?: Session;
}

async function share(
  { cluster, gateway: { presign }, key }: Login,
  access: Authorizer,
  request: ShareRequest,
): Promise<string> {
  if ((await access.open('GetObject', request)).object === undefined) throw missing(request);
  if (presign === undefined) {
    const next = 'use the console of a node with the role s3, or pass --console-s3-url';
    throw new StoreError('NotSupported', `a share link needs an S3 gateway: ${next}`);
  }
  if (key.signIn === undefined) return presign(request, key);
  return presign(
    request,
    createSession(key, await termsOfLink(cluster, key, request.seconds), cluster.runtime.random),
  );
}

async function delegate(
  { cluster, key, session }: Login,
  scope: string,
  { seconds, isForOthers }: { readonly seconds: number; readonly isForOthers?: boolean },
): Promise<string> {
  const expiresMs = Math.min(
    cluster.runtime.clock.wallTimeMs() + 1000 * seconds,
    session?.expiresMs ?? Number.POSITIVE_INFINITY,
  );
  const terms = isForOthers
    ? await shown(termsOfLink(cluster, key, seconds))
    : { expiresMs, signOuts: key.signIn?.signOuts };
  return issueToken(cluster, key, { ...terms, scope });
}

/** Reads the access key again in each interval (S3-67a). */
function currentContent(login: Login, first: Content): () => Promise<Content> {
  const { cluster, key, client, gateway } = login;
  const { clock } = cluster.runtime;
  let latest = { content: first, atMs: clock.nowMs() };
  return async () => {
    if (clock.nowMs() - latest.atMs < RECHECK_MS) return latest.content;
    const present = await usableKey(cluster, key.id, DEFAULT_CALL_TIMEOUT_MS);
    if (present === undefined || present.serial !== key.serial) {
      throw new StoreError('NoSuchAccessKey', `the access key ${key.id} has ended: use another`);
    }
    latest = {
      content: new Content(cluster, new Authorizer(cluster, present, client), gateway),
      atMs: clock.nowMs(),
    };
    return latest.content;
  };
}

const requesterOf = (client: Client): Requester => ({
  get isGone() {
    return client.isGone?.() ?? false;
  },
});

/** The account gives up its calls to the cluster when the browser leaves (spec: O-38d). */
export function accountOf(login: Login): StoreAccount {
  const { cluster: lasting, key, client, gateway } = login;
  const cluster = clusterOnBehalfOf(requesterOf(client), lasting);
  const { om } = cluster;
  const access = new Authorizer(cluster, key, client);
  const objects = new Objects(cluster, access);
  const content = new Content(cluster, access, gateway);
  const folders = new Folders(cluster, access);
  const settings = new Settings(cluster, access);
  const admin = new ClusterAdmin(cluster);
  const { user, isAdmin = false, signIn } = key;
  const mayManage = isAdmin && isUnlimited(key);
  const notes = Object.assign(client.notes ?? {}, { user, accessKey: key.id });
  const noted = <Key extends Credentials>(made: Key): Key => {
    Object.assign(notes, { createdKey: made.id });
    return made;
  };
  const change = (one: ObjectChange): Promise<void> => {
    if (one.action === 'rename') return content.rename(one);
    return one.action === 'restore' ? content.restore(one) : changeObject(cluster, access, one);
  };
  const users = userSourceOf(cluster, new AdminAccess(key, access.valuesOf({})));
  return {
    user,
    displayName: signIn && key.name,
    permissions: {
      viewCluster: isAdmin && (key.limitPolicy ?? key.ownPolicy ?? key.suspension) === undefined,
      changeCluster: mayManage,
      manageKeys: mayManage,
      createBuckets: offersNewBucket(access),
    },
    users: { ...users, createAccount: (account) => users.createAccount(account).then(noted) },
    // A user may close the tab right after signing out.
    signOut: async () =>
      void (await shown(lasting.om.call('changeSessions', { ...access.caller, signsOut: true }))),
    delegate: (scope, terms) => delegate(login, scope, terms),
    // Other requests share the status, and use this account while the OM is away.
    status: () => shown(statusOf(lasting)),
    // A removal has several steps, and nothing takes it back.
    changeNode: (nodeId, action) =>
      shown((action === 'remove' ? new ClusterAdmin(lasting) : admin)[`${action}Node`](nodeId)),
    operate: (operation) => shown(operate(admin, operation)),
    listRedundancies: () => shown(cluster.scm.call('getStatus', {}).then(redundanciesOf)),
    explainFinding,
    listBuckets: (prefix, cursor) => shown(objects.listBuckets(prefix, cursor)),
    createBucket: (...bucket) => shown(objects.createBucket(...bucket)),
    deleteBucket: (name) => shown(objects.deleteBucket(name)),
    readSettings: (bucket) => shown(settings.read(bucket)),
    changeSetting: (request) => shown(settings.change(request)),
    snapshots: snapshotSourceOf(cluster, access),
    listObjects: (query) => shown(objects.list(query)),
    describeObject: (name) => shown(objects.describe(name)),
    locateObject: (name) => shown(objects.locate(name)),
    upload: (request, signal) => shown(content.upload(request, signal)),
    download: (name, signal) => shown(content.download(name, signal)),
    deleteObject: (name) => shown(objects.delete(name)),
    changeObject: (one) => shown(change(one)),
    changeBatch: (request) => shown(folders.change(request)),
    openArchive: (selection, signal) =>
      shown(folders.read(selection, currentContent(login, content), signal)),
    share: (request) => shown(share(login, access, request)),
    listAccessKeys: (cursor) => shown(listAccessKeys(cluster, cursor)),
    createAccessKey: (wanted) => shown(createAccessKey(cluster, access.caller, wanted).then(noted)),
    searchAudit: (question) => shown(searchAuditFor(admin, gateway.node, question)),
    revokeAccessKey: async (id) =>
      void (await shown(om.call('revokeAccessKey', { id, ...access.caller }))),
  };
}
