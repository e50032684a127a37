/** Every document that a request can carry. */
import {
  boolean,
  elements,
  integer,
  oneOf,
  optional,
  orElse,
  repeated,
  required,
  text,
  unsupported,
  withAttribute,
  word,
} from './shape.js';

/** MinIO and its clients leave out an empty Value in the filter of a lifecycle rule. */
export const TAG = elements({ Key: required(text), Value: optional(text) });
const TAGS = elements({ Tag: repeated(elements({ Key: required(text), Value: required(text) })) });

export const TAGGING = {
  roots: ['Tagging'],
  shape: elements({ TagSet: orElse(TAGS, { Tag: [] }) }),
};

export const BUCKET_CONFIGURATION = {
  roots: ['CreateBucketConfiguration', 'CreateBucketConstraint'],
  shape: elements({
    Bucket: unsupported('directory buckets'),
    Location: unsupported('directory buckets'),
    // An empty one is how S3 writes us-east-1.
    LocationConstraint: optional(text),
    Tags: optional(TAGS),
  }),
};

const SWITCH = oneOf('Enabled', 'Disabled');

export const VERSIONING = {
  roots: ['VersioningConfiguration'],
  shape: elements({
    Status: optional(oneOf('Enabled', 'Suspended')),
    MfaDelete: optional(SWITCH),
    MFADelete: optional(SWITCH),
  }),
};

export const OWNERSHIPS = ['ObjectWriter', 'BucketOwnerPreferred', 'BucketOwnerEnforced'] as const;

export const OWNERSHIP_CONTROLS = {
  roots: ['OwnershipControls'],
  shape: elements({
    Rule: required(elements({ ObjectOwnership: required(oneOf(...OWNERSHIPS)) })),
  }),
};

const USER = { ID: optional(word), DisplayName: optional(text) };
export const GRANT = elements({
  Grantee: required(
    withAttribute('type', elements({ ...USER, URI: optional(word), EmailAddress: optional(word) })),
  ),
  Permission: required(oneOf('FULL_CONTROL', 'READ', 'WRITE', 'READ_ACP', 'WRITE_ACP')),
});

export const ACCESS_CONTROL_POLICY = {
  roots: ['AccessControlPolicy'],
  shape: elements({
    Owner: optional(elements(USER)),
    AccessControlList: required(elements({ Grant: repeated(GRANT) })),
  }),
};

export const CORS_RULE = elements({
  ID: optional(text),
  AllowedOrigin: repeated(word, 1),
  AllowedMethod: repeated(word, 1),
  AllowedHeader: repeated(word),
  ExposeHeader: repeated(word),
  MaxAgeSeconds: optional(integer),
});

export const CORS = {
  roots: ['CORSConfiguration'],
  shape: elements({ CORSRule: repeated(CORS_RULE, 1) }),
};

const PREDICATES = {
  // An empty prefix is how S3 writes the whole bucket.
  Prefix: optional(text),
  Tag: repeated(TAG),
  ObjectSizeGreaterThan: optional(integer),
  ObjectSizeLessThan: optional(integer),
};

export const LIFECYCLE_RULE = elements({
  Transition: unsupported('lifecycle transitions'),
  NoncurrentVersionTransition: unsupported('lifecycle transitions'),
  ID: optional(text),
  Status: required(SWITCH),
  Prefix: optional(text),
  Filter: optional(elements({ ...PREDICATES, And: optional(elements(PREDICATES)) })),
  Expiration: optional(
    elements({
      Days: optional(integer),
      Date: optional(word),
      ExpiredObjectDeleteMarker: optional(boolean),
    }),
  ),
  NoncurrentVersionExpiration: optional(
    elements({ NoncurrentDays: optional(integer), NewerNoncurrentVersions: optional(integer) }),
  ),
  AbortIncompleteMultipartUpload: optional(elements({ DaysAfterInitiation: required(integer) })),
});

export const LIFECYCLE = {
  roots: ['LifecycleConfiguration', 'BucketLifecycleConfiguration'],
  shape: elements({ Rule: repeated(LIFECYCLE_RULE, 1) }),
};

const OTHER_CONDITION = unsupported('deletions on condition of size or time. Use the ETag');
export const OBJECT_TO_DELETE = elements({
  Size: OTHER_CONDITION,
  LastModifiedTime: OTHER_CONDITION,
  Key: required(text),
  // An empty one fails the deletion of this object alone.
  VersionId: optional(text),
  ETag: optional(text),
});

export const DELETE = {
  roots: ['Delete'],
  shape: elements({ Object: repeated(OBJECT_TO_DELETE, 1), Quiet: optional(boolean) }),
};

export const PART = elements({
  PartNumber: required(integer),
  ETag: required(text),
  ChecksumCRC32: optional(word),
  ChecksumCRC32C: optional(word),
  ChecksumCRC64NVME: optional(word),
  ChecksumSHA1: optional(word),
  ChecksumSHA256: optional(word),
  ChecksumSHA512: optional(word),
  ChecksumMD5: optional(word),
  ChecksumXXHASH64: optional(word),
  ChecksumXXHASH3: optional(word),
  ChecksumXXHASH128: optional(word),
  // Some clients send back the entries of ListParts. The ETag identifies the part.
  LastModified: optional(word),
  Size: optional(integer),
});

export const COMPLETION = {
  roots: ['CompleteMultipartUpload', 'CompletedMultipartUpload'],
  shape: elements({ Part: repeated(PART, 1) }),
};

export const PUBLIC_ACCESS_BLOCK = {
  roots: ['PublicAccessBlockConfiguration'],
  shape: elements({
    BlockPublicAcls: optional(boolean),
    IgnorePublicAcls: optional(boolean),
    BlockPublicPolicy: optional(boolean),
    RestrictPublicBuckets: optional(boolean),
  }),
};

const MODE = oneOf('GOVERNANCE', 'COMPLIANCE');
const DEFAULT_RETENTION = elements({
  Mode: required(MODE),
  Days: optional(integer),
  Years: optional(integer),
});

export const OBJECT_LOCK = {
  roots: ['ObjectLockConfiguration'],
  shape: elements({
    ObjectLockEnabled: required(oneOf('Enabled')),
    // Only a document without a Rule removes the default.
    Rule: optional(elements({ DefaultRetention: required(DEFAULT_RETENTION) })),
  }),
};

export const RETENTION = {
  roots: ['Retention', 'ObjectLockRetention'],
  shape: elements({ Mode: optional(MODE), RetainUntilDate: optional(word) }),
};

export const LEGAL_HOLD = {
  roots: ['LegalHold', 'ObjectLockLegalHold'],
  shape: elements({ Status: required(oneOf('ON', 'OFF')) }),
};

const DEFAULT_ENCRYPTION = elements({
  SSEAlgorithm: required(oneOf('AES256', 'aws:kms', 'aws:kms:dsse')),
  KMSMasterKeyID: optional(text),
});

export const ENCRYPTION = {
  roots: ['ServerSideEncryptionConfiguration'],
  shape: elements({
    Rule: required(
      elements({
        BlockedEncryptionTypes: unsupported('blocking types of encryption. Use a policy'),
        ApplyServerSideEncryptionByDefault: required(DEFAULT_ENCRYPTION),
        // It saves calls to a key service. Here it is only stored and shown.
        BucketKeyEnabled: optional(boolean),
      }),
    ),
  }),
};

const FILTER_RULE = elements({ Name: required(word), Value: required(text) });
export const NOTIFICATION_FILTER = elements({
  S3Key: optional(elements({ FilterRule: repeated(FILTER_RULE) })),
});
const NOTIFICATION = {
  Id: optional(text),
  Event: repeated(word, 1),
  Filter: optional(NOTIFICATION_FILTER),
};

export const NOTIFICATIONS = {
  roots: ['NotificationConfiguration'],
  shape: elements({
    EventBridgeConfiguration: unsupported('EventBridge'),
    QueueConfiguration: repeated(elements({ ...NOTIFICATION, Queue: required(word) })),
    TopicConfiguration: repeated(elements({ ...NOTIFICATION, Topic: required(word) })),
    CloudFunctionConfiguration: repeated(
      elements({ ...NOTIFICATION, CloudFunction: required(word) }),
    ),
  }),
};
