/** The S3 operations on buckets and their settings. */
import { listingOf } from '#src/om/plain-model.test-support.js';
import { authorize, cannedAcl, isPublicAcl, isPublicPolicy, privateAcl } from './access.js';
import {
  type BucketCall,
  type Call,
  type Handlers,
  type Plan,
  type Reply,
  refuse,
} from './calls.js';
import type { Change } from './change.js';
import { isoSeconds, taggingXml, userOf, xml } from './formats.js';
import { TOKEN } from './listings.js';
import { aclXml } from './object-reads.js';
import { checkAclAllowed } from './object-writes.js';
import type { Bucket, Fields, Namespace, Settings } from './state.js';

const REGION = 'us-east-1';

interface Setting {
  /** Its operations are named by `Get`, `Put` or `Delete` and this. */
  readonly operation: string;
  /** The same for its actions, if they have another name. */
  readonly action?: string;
  /** The reply to a read while it is unset: an error, or a document. */
  readonly unset: string;
  readonly putStatus?: string;
  readonly headers?: Fields;
}

const SETTINGS: { readonly [Name in keyof Settings]: Setting } = {
  versioning: { operation: 'BucketVersioning', unset: xml({ VersioningConfiguration: {} }) },
  tags: { operation: 'BucketTagging', unset: '404 NoSuchTagSet', putStatus: '204' },
  cors: { operation: 'BucketCors', action: 'BucketCORS', unset: '404 NoSuchCORSConfiguration' },
  lifecycle: {
    operation: 'BucketLifecycle',
    action: 'LifecycleConfiguration',
    unset: '404 NoSuchLifecycleConfiguration',
    headers: { 'x-amz-transition-default-minimum-object-size': 'all_storage_classes_128K' },
  },
  ownership: { operation: 'BucketOwnershipControls', unset: '404 OwnershipControlsNotFoundError' },
  policy: { operation: 'BucketPolicy', unset: '404 NoSuchBucketPolicy', putStatus: '204' },
  block: {
    operation: 'PublicAccessBlock',
    action: 'BucketPublicAccessBlock',
    unset: '404 NoSuchPublicAccessBlockConfiguration',
  },
  lock: {
    operation: 'ObjectLockConfiguration',
    action: 'BucketObjectLockConfiguration',
    unset: '404 ObjectLockConfigurationNotFoundError',
  },
  isEncrypted: {
    operation: 'BucketEncryption',
    action: 'EncryptionConfiguration',
    unset: '404 ServerSideEncryptionConfigurationNotFoundError',
  },
  notifications: { operation: 'BucketNotification', unset: xml({ NotificationConfiguration: {} }) },
};

/** The settings that the store lacks, by subresource. */
export const UNSET_SETTINGS: Readonly<Record<string, readonly [action: string, reply: string]>> = {
  website: ['GetBucketWebsite', '404 NoSuchWebsiteConfiguration'],
  replication: ['GetReplicationConfiguration', '404 ReplicationConfigurationNotFoundError'],
  accelerate: ['GetAccelerateConfiguration', xml({ AccelerateConfiguration: {} })],
  logging: ['GetBucketLogging', xml({ BucketLoggingStatus: {} })],
};

export const operationOf = (name: keyof Settings): string => SETTINGS[name]!.operation;

function read(call: BucketCall, action: string, text: string, headers: Fields = {}): Reply {
  authorize(call, action);
  return text.startsWith('404') ? refuse(text) : { status: '200', headers, body: text };
}

/** The rules between the settings of a bucket, of which `name` has just been changed. */
function checkSettings({ settings, isTree, acl }: Bucket, name: string): void {
  const { versioning, lock, ownership, block, policy } = settings;
  if (versioning && isTree) refuse('501 NotImplemented');
  if (lock && versioning !== 'Enabled') refuse('409 InvalidBucketState');
  if (ownership === 'BucketOwnerEnforced' && isPublicAcl(acl)) {
    const isAcl = name === 'acl';
    refuse(isAcl ? '400 AccessControlListNotSupported' : '400 InvalidBucketAclWithObjectOwnership');
  }
  if (name === 'acl' && block?.BlockPublicAcls && isPublicAcl(acl)) refuse('403 AccessDenied');
  if (name === 'policy' && block?.BlockPublicPolicy && isPublicPolicy(policy)) {
    refuse('403 AccessDenied');
  }
}

function set(call: BucketCall, name: keyof Settings, document: string | undefined, reply: Reply) {
  return {
    method: 'updateBucket',
    commit(change: Change): Reply {
      const bucket = change.open(call.found);
      bucket.settings = { ...bucket.settings, [name]: call.meaning };
      bucket.documents = { ...bucket.documents, [name]: document };
      checkSettings(bucket, name);
      return reply;
    },
  };
}

/** The clients write each document as the store does, so a read returns it as it was put. */
function handlersOf(name: keyof Settings, setting: Setting): Handlers {
  const { operation, action = operation, unset, putStatus = '200', headers = {} } = setting;
  return {
    [`Get${operation}`]: (call) =>
      read(call, `Get${action}`, call.found.documents[name] ?? unset, headers),
    [`Put${operation}`](call) {
      authorize(call, `Put${action}`);
      const reply = { status: putStatus, headers };
      // A document without rules removes the notifications, and is not logged if there are none.
      if (call.meaning === undefined && call.found.settings[name] === undefined) return reply;
      const document = name === 'tags' ? taggingXml(call.meaning as Fields) : `${call.body}`;
      return set(call, name, document, reply);
    },
    [`Delete${operation}`](call) {
      authorize(call, name === 'policy' ? 'DeleteBucketPolicy' : `Put${action}`);
      return set(call, name, undefined, { status: '204' });
    },
  };
}

export function addBucket(change: Change, name: string, owner: string, isTree: boolean): Bucket {
  if (change.buckets.has(name)) refuse('409 BucketAlreadyExists', 'BucketExists');
  const bucket = {
    name,
    identity: Symbol(name),
    owner,
    timeMs: change.entry.timeMs,
    isTree,
    acl: privateAcl(owner),
    settings: {},
    documents: {},
    versions: [],
    written: [],
    uploads: [],
    snapshots: [],
  };
  change.buckets.set(name, bucket);
  return bucket;
}

export function createBucket(call: Call, state: Namespace, later: Namespace): Reply | Plan {
  const { bucket: name, headers } = call;
  const { user: owner } = call.principal ?? refuse('403 AccessDenied');
  const hasLock = headers['x-amz-bucket-object-lock-enabled'] === 'true';
  const subject = { bucket: { name, owner, acl: privateAcl(owner), settings: {}, snapshots: [] } };
  authorize(call, 'CreateBucket', subject);
  if (hasLock) authorize(call, 'PutBucketObjectLockConfiguration', subject);
  const reply = { status: '200', headers: { location: `/${name}` } };
  const existing = state.get(name) ?? later.get(name);
  if (existing && existing.owner !== owner) refuse('409 BucketAlreadyExists');
  if (existing && hasLock && !existing.settings.lock) refuse('409 BucketAlreadyOwnedByYou');
  if (existing) return reply;
  return {
    method: 'createBucket',
    commit(change) {
      // The gateway then reads the bucket. It gives up only if that is gone again.
      if (change.buckets.has(name)) refuse('503 SlowDown');
      const bucket = addBucket(change, name, owner, false);
      if (!hasLock) return reply;
      bucket.settings = { versioning: 'Enabled', lock: {} };
      bucket.documents = {
        versioning: xml({ VersioningConfiguration: { Status: 'Enabled' } }),
        lock: xml({ ObjectLockConfiguration: { ObjectLockEnabled: 'Enabled' } }),
      };
      return reply;
    },
  };
}

/** The meaning of a call with a token is the last name of the page that gave it. */
export function listBuckets({ principal, query, meaning }: Call, state: Namespace): Reply {
  const { user, isAdmin, buckets, policy } = principal ?? refuse('403 AccessDenied');
  const { prefix = '', 'max-buckets': most = '10000' } = query;
  const shown = [...state.values()]
    .filter(
      ({ name, owner }) =>
        buckets?.includes(name) !== false && (policy || isAdmin || owner === user),
    )
    .map(({ name, timeMs }) => ({ key: name, timeMs }));
  const after = (meaning as string | undefined) ?? '';
  const all = listingOf(shown, { prefix, delimiter: '', after }) as typeof shown;
  const Bucket = all.slice(0, Number(most)).map(({ key, timeMs }) => ({
    Name: key,
    CreationDate: isoSeconds(timeMs),
    BucketRegion: REGION,
  }));
  const ListAllMyBucketsResult = {
    Owner: userOf(user),
    Buckets: { Bucket },
    ContinuationToken: all.length > Bucket.length ? TOKEN : undefined,
    Prefix: prefix,
  };
  return { status: '200', body: xml({ ListAllMyBucketsResult }) };
}

export function removeBucket(change: Change, wanted: Bucket | string): void {
  const { name, snapshots, versions } = change.open(wanted);
  if (snapshots.length > 0) refuse('409 BucketNotEmpty', 'BucketHasSnapshots');
  if (versions.length > 0) refuse('409 BucketNotEmpty');
  change.buckets.delete(name);
}

function deleteBucket(call: BucketCall): Plan {
  authorize(call, 'DeleteBucket');
  return {
    method: 'deleteBucket',
    commit(change) {
      removeBucket(change, call.found);
      return { status: '204' };
    },
  };
}

function putAcl(call: BucketCall): Plan {
  const { found, headers } = call;
  authorize(call, 'PutBucketAcl');
  const acl = cannedAcl(headers['x-amz-acl']!, found.owner, found.owner);
  checkAclAllowed(found, acl);
  return {
    method: 'updateBucket',
    commit(change) {
      const bucket = change.open(found);
      bucket.acl = acl;
      checkSettings(bucket, 'acl');
      return { status: '200' };
    },
  };
}

export const BUCKETS: Handlers = Object.assign(
  {
    HeadBucket: (call) => read(call, 'ListBucket', '', { 'x-amz-bucket-region': REGION }),
    DeleteBucket: deleteBucket,
    GetBucketLocation(call) {
      return read(call, 'GetBucketLocation', xml({ LocationConstraint: '' }));
    },
    GetBucketAcl: (call) => read(call, 'GetBucketAcl', aclXml(call.found, call.found)),
    PutBucketAcl: putAcl,
    GetBucketPolicyStatus(call) {
      const IsPublic = isPublicAcl(call.found.acl) || isPublicPolicy(call.found.settings.policy);
      return read(call, 'GetBucketPolicyStatus', xml({ PolicyStatus: { IsPublic } }));
    },
    GetUnsetSetting: (call) => read(call, ...UNSET_SETTINGS[Object.keys(call.query)[0]!]!),
    // The clients ask for an event that does not exist, since a response that never ends has no
    // place in a history.
    ListenNotification(call) {
      authorize(call, 'ListenBucketNotification');
      return refuse('400 InvalidArgument');
    },
  } satisfies Handlers,
  ...Object.entries(SETTINGS).map(([name, setting]) => handlersOf(name as keyof Settings, setting)),
);
