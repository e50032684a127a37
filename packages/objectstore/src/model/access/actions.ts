/** The actions that policies name, and what each needs of an ACL. */
import type { Permission } from '../namespace.js';

export interface ActionKind {
  /** What its resource is. */
  readonly of: 'service' | 'bucket' | 'object';
  readonly isWrite: boolean;
  /** The permission that allows it, in the ACL of the bucket or of the object. */
  readonly acl?: readonly [of: 'bucket' | 'object', permission: Permission];
  /** Whoever may do that action may do this one too, unless it is denied. */
  readonly impliedBy?: 'ListBucket' | 'GetObject' | 'GetObjectVersion';
  /** No policy allows it by itself. */
  readonly isOnlyImplied?: true;
}

const read = (of: ActionKind['of'], acl?: ActionKind['acl']): ActionKind => ({
  of,
  isWrite: false,
  ...(acl && { acl }),
});
const write: typeof read = (of, acl) => ({ ...read(of, acl), isWrite: true });

const LIST = read('bucket', ['bucket', 'READ']);
const READ_SETTING = read('bucket');
const WRITE_SETTING = write('bucket');
const READ_OBJECT = read('object', ['object', 'READ']);
const WRITE_OBJECT = write('object', ['bucket', 'WRITE']);
const READ_ACL = read('object', ['object', 'READ_ACP']);
const WRITE_ACL = write('object', ['object', 'WRITE_ACP']);
const READ_TAGS = read('object', ['object', 'FULL_CONTROL']);
const WRITE_TAGS = write('object', ['object', 'FULL_CONTROL']);

/** By name, without `s3:`. */
export const ACTIONS = {
  ListAllMyBuckets: read('service'),
  ListenNotification: read('service'),
  CreateBucket: WRITE_SETTING,
  DeleteBucket: WRITE_SETTING,
  ListBucket: LIST,
  ListBucketVersions: LIST,
  // At Amazon READ allows this too. Here a public bucket has never shown its uploads.
  ListBucketMultipartUploads: read('bucket', ['bucket', 'WRITE']),
  // MinIO's clients ask for it before anything else.
  GetBucketLocation: { ...LIST, impliedBy: 'ListBucket' },
  GetBucketAcl: read('bucket', ['bucket', 'READ_ACP']),
  PutBucketAcl: write('bucket', ['bucket', 'WRITE_ACP']),
  GetBucketPolicy: READ_SETTING,
  PutBucketPolicy: WRITE_SETTING,
  DeleteBucketPolicy: WRITE_SETTING,
  GetBucketPolicyStatus: READ_SETTING,
  GetBucketPublicAccessBlock: READ_SETTING,
  PutBucketPublicAccessBlock: WRITE_SETTING,
  GetBucketOwnershipControls: READ_SETTING,
  PutBucketOwnershipControls: WRITE_SETTING,
  GetBucketVersioning: READ_SETTING,
  PutBucketVersioning: WRITE_SETTING,
  GetBucketTagging: READ_SETTING,
  PutBucketTagging: WRITE_SETTING,
  GetBucketCORS: READ_SETTING,
  PutBucketCORS: WRITE_SETTING,
  GetLifecycleConfiguration: READ_SETTING,
  PutLifecycleConfiguration: WRITE_SETTING,
  GetBucketObjectLockConfiguration: READ_SETTING,
  PutBucketObjectLockConfiguration: WRITE_SETTING,
  GetEncryptionConfiguration: READ_SETTING,
  PutEncryptionConfiguration: WRITE_SETTING,
  GetBucketNotification: READ_SETTING,
  PutBucketNotification: WRITE_SETTING,
  ListenBucketNotification: READ_SETTING,
  GetBucketWebsite: READ_SETTING,
  GetReplicationConfiguration: READ_SETTING,
  GetAccelerateConfiguration: READ_SETTING,
  GetBucketLogging: READ_SETTING,
  GetBucketRequestPayment: READ_SETTING,
  GetObject: READ_OBJECT,
  GetObjectVersion: READ_OBJECT,
  GetObjectAttributes: { ...read('object'), impliedBy: 'GetObject', isOnlyImplied: true },
  GetObjectVersionAttributes: {
    ...read('object'),
    impliedBy: 'GetObjectVersion',
    isOnlyImplied: true,
  },
  PutObject: WRITE_OBJECT,
  DeleteObject: WRITE_OBJECT,
  // As at Amazon, no ACL lets another user destroy a version.
  DeleteObjectVersion: write('object'),
  AbortMultipartUpload: WRITE_OBJECT,
  ListMultipartUploadParts: read('object', ['bucket', 'WRITE']),
  GetObjectAcl: READ_ACL,
  GetObjectVersionAcl: READ_ACL,
  PutObjectAcl: WRITE_ACL,
  PutObjectVersionAcl: WRITE_ACL,
  GetObjectTagging: READ_TAGS,
  GetObjectVersionTagging: READ_TAGS,
  PutObjectTagging: WRITE_TAGS,
  PutObjectVersionTagging: WRITE_TAGS,
  DeleteObjectTagging: WRITE_TAGS,
  DeleteObjectVersionTagging: WRITE_TAGS,
  GetObjectRetention: read('object'),
  PutObjectRetention: write('object'),
  GetObjectLegalHold: read('object'),
  PutObjectLegalHold: write('object'),
  BypassGovernanceRetention: write('object'),
} as const satisfies Record<string, ActionKind>;

export type Action = keyof typeof ACTIONS;

export const ACTION_NAMES = Object.keys(ACTIONS) as readonly Action[];

/**
 * Actions of Amazon and MinIO that no request here needs. Policies that come from there name them,
 * and they allow nothing.
 */
export const UNUSED_ACTIONS: readonly string[] = `HeadBucket ForceDeleteBucket
  DeleteBucketCors DeleteBucketWebsite PutBucketWebsite
  PutBucketRequestPayment PutAccelerateConfiguration PutReplicationConfiguration ReplicateObject
  ReplicateDelete ReplicateTags GetObjectVersionForReplication ResetBucketReplicationState
  ObjectOwnerOverrideToBucketOwner RestoreObject GetObjectTorrent GetObjectVersionTorrent
  GetAnalyticsConfiguration PutAnalyticsConfiguration GetInventoryConfiguration
  PutInventoryConfiguration GetMetricsConfiguration PutMetricsConfiguration
  GetIntelligentTieringConfiguration PutIntelligentTieringConfiguration GetAccountPublicAccessBlock
  ListAccessPoints TagResource UntagResource ListTagsForResource PutObjectFanOut
  PutBucketLogging`.split(/\s+/);

/** The unused actions whose requests the store does serve, and the actions that those need. */
export const ASKED_AS: ReadonlyMap<string, Action> = new Map([
  ['HeadBucket', 'ListBucket'],
  ['DeleteBucketCors', 'PutBucketCORS'],
]);

/** The action for a request that names a version. */
export function forVersion(action: Action, versionId: string | undefined): Action {
  if (versionId === undefined) return action;
  const name = action.replace('Object', 'ObjectVersion');
  return Object.hasOwn(ACTIONS, name) ? (name as Action) : action;
}
