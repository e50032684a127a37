/**
 * What each operation needs: its actions, and the condition keys that it supplies for each. The
 * gateway asks for no other action and shows a policy no other key. Decisions, `explain`, the
 * checks of new policies and the manual all take an action's keys from here (S3-72a).
 */
import { type Action, forVersion } from './actions.js';
import { type ActionKey, type ConditionKey, isCommonKey } from './condition-keys.js';

export interface Need {
  /** With a version id, the request needs the `Version` form instead, if there is one. */
  readonly action: Action;
  readonly keys: readonly ActionKey[];
  /** Absent if the operation always needs it. */
  readonly when?: string | undefined;
}

const need = (action: Action, keys: readonly ActionKey[] = [], when?: string): Need => ({
  action,
  keys,
  when,
});

const LISTING = ['s3:prefix', 's3:delimiter', 's3:max-keys'] as const;
const STORED = ['s3:VersionId', 's3:ExistingObjectTag/'] as const;
const READ = [...STORED, 's3:x-amz-server-side-encryption-customer-algorithm'] as const;
const ACL = [
  's3:x-amz-acl',
  's3:x-amz-grant-read',
  's3:x-amz-grant-write',
  's3:x-amz-grant-read-acp',
  's3:x-amz-grant-write-acp',
  's3:x-amz-grant-full-control',
] as const;
const TAGS = ['s3:RequestObjectTag/', 's3:RequestObjectTagKeys'] as const;
const RETENTION = [
  's3:object-lock-mode',
  's3:object-lock-retain-until-date',
  's3:object-lock-remaining-retention-days',
] as const;
const NEW_OBJECT = [
  ...ACL,
  ...TAGS,
  ...RETENTION,
  's3:object-lock-legal-hold',
  's3:ObjectCreationOperation',
  's3:x-amz-storage-class',
  's3:x-amz-server-side-encryption',
  's3:x-amz-server-side-encryption-customer-algorithm',
  's3:x-amz-server-side-encryption-aws-kms-key-id',
  's3:x-amz-website-redirect-location',
] as const;
const PUT = [...NEW_OBJECT, 's3:if-match', 's3:if-none-match'] as const;
const COPY = [...PUT, 's3:x-amz-copy-source', 's3:x-amz-metadata-directive'] as const;
const SOURCE = [...READ, 's3:x-amz-copy-source'] as const;
const DELETION = ['s3:VersionId', 's3:if-match'] as const;
const NEW_BUCKET = [...ACL, 's3:LocationConstraint', 's3:x-amz-object-ownership'] as const;

/** The names under which the manual lists keys that go together, largest first. */
export const KEY_GROUPS = { upload: COPY, ACL, retention: RETENTION, 'new tags': TAGS } as const;

const creation = (keys: readonly ActionKey[]): [Need, ...Need[]] => [
  need('PutObject', keys),
  need('PutObjectAcl', keys, 'with grants to others'),
  need('PutObjectTagging', keys, 'with tags'),
  need('PutObjectRetention', keys, 'with a retention'),
  need('PutObjectLegalHold', keys, 'with a legal hold'),
];
const READING: [Need, ...Need[]] = [
  need('GetObject', READ),
  need('GetObjectTagging', READ, 'to show tags'),
  need('GetObjectRetention', READ, 'to show a retention'),
  need('GetObjectLegalHold', READ, 'to show a legal hold'),
];
const BYPASS = 'to bypass a retention';
const DELETING: [Need, ...Need[]] = [
  need('DeleteObject', DELETION),
  need('BypassGovernanceRetention', DELETION, BYPASS),
];

/** The first need of an operation is its own action. */
export const OPERATIONS = {
  ListBuckets: [need('ListAllMyBuckets')],
  CreateBucket: [
    need('CreateBucket', NEW_BUCKET),
    need('PutBucketAcl', NEW_BUCKET, 'with grants to others'),
    need('PutBucketObjectLockConfiguration', NEW_BUCKET, 'with object lock'),
    need('PutBucketVersioning', NEW_BUCKET, 'with object lock, only as a Deny'),
    need('PutBucketTagging', NEW_BUCKET, 'with tags, only as a Deny'),
    need('PutBucketOwnershipControls', NEW_BUCKET, 'with an ownership, only as a Deny'),
  ],
  HeadBucket: [need('ListBucket', LISTING)],
  DeleteBucket: [need('DeleteBucket')],
  ListObjects: [need('ListBucket', LISTING)],
  ListObjectsV2: [need('ListBucket', LISTING)],
  ListObjectVersions: [need('ListBucketVersions', LISTING)],
  ListMultipartUploads: [need('ListBucketMultipartUploads', ['s3:prefix', 's3:delimiter'])],
  GetBucketLocation: [need('GetBucketLocation')],
  GetBucketAcl: [need('GetBucketAcl')],
  PutBucketAcl: [need('PutBucketAcl', ACL)],
  GetBucketPolicy: [need('GetBucketPolicy')],
  PutBucketPolicy: [need('PutBucketPolicy')],
  DeleteBucketPolicy: [need('DeleteBucketPolicy')],
  GetBucketPolicyStatus: [need('GetBucketPolicyStatus')],
  GetPublicAccessBlock: [need('GetBucketPublicAccessBlock')],
  PutPublicAccessBlock: [need('PutBucketPublicAccessBlock')],
  DeletePublicAccessBlock: [need('PutBucketPublicAccessBlock')],
  GetObjectLockConfiguration: [need('GetBucketObjectLockConfiguration')],
  PutObjectLockConfiguration: [need('PutBucketObjectLockConfiguration')],
  GetBucketEncryption: [need('GetEncryptionConfiguration')],
  PutBucketEncryption: [need('PutEncryptionConfiguration')],
  DeleteBucketEncryption: [need('PutEncryptionConfiguration')],
  GetBucketNotification: [need('GetBucketNotification')],
  PutBucketNotification: [need('PutBucketNotification')],
  ListenNotification: [
    need('ListenBucketNotification', ['s3:prefix'], 'to one bucket'),
    need('ListenNotification', ['s3:prefix'], 'to the whole store'),
  ],
  GetBucketVersioning: [need('GetBucketVersioning')],
  PutBucketVersioning: [need('PutBucketVersioning')],
  GetBucketTagging: [need('GetBucketTagging')],
  PutBucketTagging: [need('PutBucketTagging')],
  DeleteBucketTagging: [need('PutBucketTagging')],
  GetBucketCors: [need('GetBucketCORS')],
  PutBucketCors: [need('PutBucketCORS')],
  DeleteBucketCors: [need('PutBucketCORS')],
  GetBucketLifecycle: [need('GetLifecycleConfiguration')],
  PutBucketLifecycle: [need('PutLifecycleConfiguration')],
  DeleteBucketLifecycle: [need('PutLifecycleConfiguration')],
  GetBucketOwnershipControls: [need('GetBucketOwnershipControls')],
  PutBucketOwnershipControls: [need('PutBucketOwnershipControls')],
  DeleteBucketOwnershipControls: [need('PutBucketOwnershipControls')],
  GetUnsetSetting: [
    need('GetBucketWebsite', [], 'website'),
    need('GetReplicationConfiguration', [], 'replication'),
    need('GetAccelerateConfiguration', [], 'accelerate'),
    need('GetBucketLogging', [], 'logging'),
    need('GetBucketRequestPayment', [], 'requestPayment'),
  ],
  GetObject: READING,
  HeadObject: READING,
  GetObjectAttributes: [need('GetObjectAttributes', READ)],
  PutObject: creation(PUT),
  PostObject: creation(NEW_OBJECT),
  CopyObject: [
    ...creation(COPY),
    need('GetObject', SOURCE, 'of the source'),
    need('GetObjectTagging', SOURCE, 'of the source, to copy its tags'),
  ],
  DeleteObject: DELETING,
  DeleteObjects: DELETING,
  GetObjectAcl: [need('GetObjectAcl', STORED)],
  PutObjectAcl: [need('PutObjectAcl', [...STORED, ...ACL, 's3:x-amz-storage-class'])],
  GetObjectTagging: [need('GetObjectTagging', STORED)],
  PutObjectTagging: [need('PutObjectTagging', [...STORED, ...TAGS])],
  DeleteObjectTagging: [need('DeleteObjectTagging', STORED)],
  GetObjectRetention: [need('GetObjectRetention', STORED)],
  PutObjectRetention: [
    need('PutObjectRetention', [...STORED, ...RETENTION]),
    need('BypassGovernanceRetention', ['s3:VersionId', ...RETENTION], BYPASS),
  ],
  GetObjectLegalHold: [need('GetObjectLegalHold', STORED)],
  PutObjectLegalHold: [need('PutObjectLegalHold', [...STORED, 's3:object-lock-legal-hold'])],
  CreateMultipartUpload: creation(NEW_OBJECT),
  UploadPart: [need('PutObject', NEW_OBJECT)],
  UploadPartCopy: [
    need('PutObject', [...NEW_OBJECT, 's3:x-amz-copy-source']),
    need('GetObject', SOURCE, 'of the source'),
  ],
  CompleteMultipartUpload: [need('PutObject', PUT)],
  ListParts: [need('ListMultipartUploadParts')],
  AbortMultipartUpload: [need('AbortMultipartUpload')],
} as const satisfies Record<string, readonly Need[]>;

export type Operation = keyof typeof OPERATIONS;

/** The needs of an operation, each also in its `Version` form, which alone has the version id. */
export function needsOf(operation: Operation): Need[] {
  const needs: readonly Need[] = OPERATIONS[operation];
  return needs.flatMap((one) => {
    const action = one.keys.includes('s3:VersionId') ? forVersion(one.action, '') : one.action;
    if (action === one.action) return [one];
    const keys = one.keys.filter((key) => key !== 's3:VersionId');
    return [
      { ...one, keys },
      { ...one, action },
    ];
  });
}

export const OPERATION_NAMES = Object.keys(OPERATIONS) as readonly Operation[];

/** Operations are often mistaken for actions, as in `s3:HeadObject`. */
export function actionOfOperation(text: string): Action | undefined {
  const name = text.replace(/^s3:/i, '').toLowerCase();
  const operation = OPERATION_NAMES.find((one) => one.toLowerCase() === name);
  return operation && OPERATIONS[operation][0].action;
}

const KEYS_OF_ACTION = new Map<Action, Set<ConditionKey>>();
for (const { action, keys } of OPERATION_NAMES.flatMap(needsOf)) {
  KEYS_OF_ACTION.set(action, new Set([...(KEYS_OF_ACTION.get(action) ?? []), ...keys]));
}

/** Whether some request for this action can have a value for the key. */
export function hasKey(action: Action, key: ConditionKey): boolean {
  return KEYS_OF_ACTION.get(action)?.has(key) || isCommonKey(key);
}
