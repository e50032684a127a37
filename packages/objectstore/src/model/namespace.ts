/** Volumes, buckets, keys and access keys. Times are milliseconds since the epoch. */
import type { BlockRef } from './blocks.js';
import type { Redundancy } from './redundancy.js';
import type { SnapshotSchedule } from './snapshots.js';

/** The volume whose buckets S3 serves. It always exists. */
export const S3_VOLUME = 's3v';
/** The version id of a key that was written while versioning was not enabled. */
export const NULL_VERSION = 'null';

export const STORAGE_CLASS = 'x-amz-storage-class';

/** Whether any version could have this id. */
export function isVersionId(text: string): boolean {
  return text === NULL_VERSION || /^[01][0-9a-f]{13}$/.test(text) || isImportedVersionId(text);
}

/** A version that was imported keeps the UUID that it had. */
export function isImportedVersionId(text: string): boolean {
  return /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/.test(text);
}

/** Names and values that users choose. Not an object, where `__proto__` would be special. */
export type Pairs = readonly (readonly [name: string, value: string])[];

export interface Quota {
  readonly bytes?: number;
  readonly keys?: number;
}

/** An entry of one of Ozone's ACLs. They are stored, and not enforced. */
export interface AclEntry {
  readonly type: 'user' | 'group' | 'world' | 'anonymous' | 'ip';
  readonly name: string;
  /** From bit 0: read, write, create, list, delete, read the ACL, write the ACL, all, none. */
  readonly rights: number;
  /** It is passed on to what is created inside. */
  readonly isDefault?: true;
}

const ALL_RIGHTS = 1 << 7;

/** Without a stored ACL, the owner has all rights. */
export function aclEntriesOf({
  owner,
  acl,
}: Pick<VolumeInfo, 'owner' | 'acl'>): readonly AclEntry[] {
  return acl ?? [{ type: 'user', name: owner, rights: ALL_RIGHTS }];
}

export interface VolumeInfo {
  readonly name: string;
  readonly id: number;
  readonly owner: string;
  readonly createdMs: number;
  readonly metadata: Pairs;
  /** Here `keys` limits the number of buckets, as in Ozone. */
  readonly quota: Quota;
  /** The first owner. Present, with `modifiedMs`, once the owner or the quota was changed. */
  readonly creator?: string;
  readonly modifiedMs?: number;
  /** Absent while it only gives the owner all rights. */
  readonly acl?: readonly AclEntry[];
}

export interface BucketName {
  readonly volume: string;
  readonly bucket: string;
}

/** Where a bucket link leads. */
export interface BucketLink {
  /** What the link names, which may be another link. */
  readonly source: BucketName;
  /** The bucket at the end. Absent if there is none. */
  readonly real?: BucketName;
  /**
   * The name by which the limits and policies of access keys know the real bucket: its own if it
   * is in the S3 volume, and otherwise that of the last link in that volume.
   */
  readonly s3Name?: string;
}

/** Ozone's OBJECT_STORE and FILE_SYSTEM_OPTIMIZED. */
export type BucketLayout = 'flat' | 'directories';

export interface CorsRule {
  readonly id?: string;
  readonly allowedOrigins: readonly string[];
  readonly allowedMethods: readonly string[];
  readonly allowedHeaders: readonly string[];
  readonly exposeHeaders: readonly string[];
  readonly maxAgeSeconds?: number;
}

export interface LifecycleRule {
  readonly id: string;
  readonly isEnabled: boolean;
  readonly filter: {
    /** How the rule was written, so that it can be returned in the same form. */
    readonly form: 'prefix' | 'filter' | 'and';
    readonly prefix?: string;
    readonly tags?: Pairs;
    readonly sizeGreaterThan?: number;
    readonly sizeLessThan?: number;
  };
  readonly expiration?: {
    readonly days?: number;
    readonly dateMs?: number;
    readonly expiredDeleteMarker?: boolean;
  };
  /** With `newerVersions`, `days` may be 0: the other versions go at the next midnight. */
  readonly noncurrentExpiration?: { readonly days: number; readonly newerVersions?: number };
  readonly abortUploadsAfterDays?: number;
}

export type Permission = 'READ' | 'WRITE' | 'READ_ACP' | 'WRITE_ACP' | 'FULL_CONTROL';

/** An entry of an ACL. It has either a user or a group. */
export interface Grant {
  readonly user?: string;
  readonly group?: 'AllUsers' | 'AuthenticatedUsers' | 'LogDelivery';
  readonly permission: Permission;
}

export interface PublicAccessBlock {
  readonly blockPublicAcls: boolean;
  readonly ignorePublicAcls: boolean;
  readonly blockPublicPolicy: boolean;
  readonly restrictPublicBuckets: boolean;
}

/**
 * A retention in governance mode can be bypassed with a right for that. Nobody can end the other.
 */
export type RetentionMode = 'GOVERNANCE' | 'COMPLIANCE';

/** What keeps a version from being removed. */
export interface ObjectLock {
  readonly retention?: { readonly mode: RetentionMode; readonly untilMs: number };
  readonly hasLegalHold?: boolean;
}

/** How SSE-KMS was asked for. The bytes are encrypted as for SSE-S3. */
export interface KmsEncryption {
  /** A name of the master key, as the request or the bucket's default spelled it. */
  readonly keyId: string;
  readonly hasBucketKey?: boolean;
}

/** Sends some events of a bucket to a webhook. */
export interface NotificationRule {
  readonly id: string;
  readonly webhook: string;
  /** Such as `s3:ObjectCreated:*`. */
  readonly events: readonly string[];
  readonly prefix?: string;
  readonly suffix?: string;
  /** How S3 was told of the webhook, so that the rule can be returned in the same form. */
  readonly target?: readonly [element: 'Queue' | 'Topic' | 'CloudFunction', arn: string];
}

/** The settings of a bucket that can change. An absent one is not set. */
export interface BucketSettings {
  /** Flat buckets only. It cannot be unset again. */
  readonly versioning?: 'enabled' | 'suspended';
  /** Anyone may list the bucket. */
  readonly isPublic?: boolean;
  readonly tags?: Pairs;
  readonly cors?: readonly CorsRule[];
  readonly lifecycle?: readonly LifecycleRule[];
  readonly quota?: Quota;
  /**
   * With `BucketOwnerPreferred`, the ACL `bucket-owner-full-control` gives an object away. With
   * `BucketOwnerEnforced`, no ACL has any effect.
   */
  readonly objectOwnership?: 'ObjectWriter' | 'BucketOwnerPreferred' | 'BucketOwnerEnforced';
  /** The whole ACL, if it is more than the owner's full control and `isPublic`. */
  readonly grants?: readonly Grant[];
  /** In Amazon's language, as JSON. */
  readonly policy?: string;
  readonly publicAccessBlock?: PublicAccessBlock;
  /** It needs versioning, and cannot be unset again. A default retention has days or years. */
  readonly objectLock?: {
    readonly defaultRetention?: {
      readonly mode: RetentionMode;
      readonly days?: number;
      readonly years?: number;
    };
  };
  /** Every new object is encrypted. */
  readonly isEncrypted?: boolean;
  /** What S3 has said of that default besides. Any other change of `isEncrypted` removes it. */
  readonly encryptionRule?: {
    readonly isKms?: boolean;
    readonly keyId?: string;
    readonly hasBucketKey?: boolean;
  };
  readonly notifications?: readonly NotificationRule[];
  /** How new objects are stored, in place of the cluster's policy. A change moves no data. */
  readonly redundancy?: Redundancy;
  /** Only administrators may change it. Unsetting it deletes no snapshot. */
  readonly snapshotSchedule?: SnapshotSchedule;
}

export interface BucketInfo extends BucketSettings {
  readonly volume: string;
  readonly name: string;
  /** Differs from that of an earlier bucket with the same name. */
  readonly id: number;
  readonly layout: BucketLayout;
  readonly owner: string;
  readonly createdMs: number;
  /** S3's location constraint. */
  readonly location?: string;
  readonly metadata: Pairs;
  readonly usedBytes: number;
  readonly keyCount: number;
  /** Absent if it has no snapshots. */
  readonly snapshotCount?: number;
  /**
   * Present for a link. If it leads to a bucket, then only `volume`, `name` and `createdMs` are
   * its own, and the rest is that bucket's.
   */
  readonly link?: BucketLink;
}

export type ChecksumAlgorithm = 'CRC32' | 'CRC32C' | 'CRC64NVME' | 'SHA1' | 'SHA256';
export type ChecksumType = 'FULL_OBJECT' | 'COMPOSITE';

/** An S3 checksum, as its header has it: base64, and `-count` after a composite one. */
export interface ObjectChecksum {
  readonly algorithm: ChecksumAlgorithm;
  readonly type: ChecksumType;
  readonly value: string;
}

/** What the writer of a key chooses besides its bytes. */
export interface KeyAttributes {
  /** Standard HTTP headers such as `content-type`, with lower-case names. */
  readonly headers?: Pairs;
  /** S3's `x-amz-meta-*` without that prefix; Ozone's key metadata. */
  readonly metadata?: Pairs;
  readonly tags?: Pairs;
  /** Anyone may read the key. */
  readonly isPublic?: boolean;
  /** The whole ACL, if it is more than that. */
  readonly grants?: readonly Grant[];
}

/** A key, or one version of it, as listings show it. */
export interface KeySummary {
  /** In a bucket of directories, the path without a slash at either end. */
  readonly key: string;
  readonly size: number;
  /** Without quotes. The MD5 in hex if the writer gave one; otherwise stable and opaque. */
  readonly etag: string;
  readonly modifiedMs: number;
  readonly owner: string;
  readonly versionId: string;
  readonly isDeleteMarker?: true;
  readonly isDirectory?: true;
  /** The label that an S3 client gave. All objects are stored alike. */
  readonly storageClass?: string;
  readonly checksum?: ObjectChecksum;
}

export interface PartInfo {
  readonly partNumber: number;
  readonly size: number;
  readonly etag: string;
  readonly modifiedMs: number;
  readonly checksum?: ObjectChecksum;
}

export interface KeyInfo extends KeySummary, KeyAttributes {
  /** Identifies this write of the key. */
  readonly objectId: number;
  readonly createdMs: number;
  /** The parts of a multipart upload, in order. No block belongs to two parts. */
  readonly parts?: readonly PartInfo[];
  /**
   * In order. Their lengths add up to `size`, or to a little more if the key is encrypted. Empty if
   * the caller did not ask for them.
   */
  readonly blocks: readonly BlockRef[];
  readonly lock?: ObjectLock;
  /** Whose key its bytes are encrypted with: the store's (SSE-S3) or the client's (SSE-C). */
  readonly encryption?: 'store' | 'customer';
  /** Present if the store's key was asked for as SSE-KMS. */
  readonly kms?: KmsEncryption;
  /** Present while one of Ozone's clients has synced it and not closed it. @internal */
  readonly openId?: number;
}

export interface MultipartUploadInfo {
  readonly key: string;
  /** Safe in a URL. */
  readonly uploadId: string;
  readonly owner: string;
  readonly createdMs: number;
  readonly checksumAlgorithm?: ChecksumAlgorithm;
  readonly checksumType?: ChecksumType;
  /** The policy that an Ozone client has asked for, in place of the bucket's. */
  readonly redundancy?: Redundancy;
}

/** A credential for S3 and the console. */
export interface AccessKey {
  readonly id: string;
  readonly secret: string;
  /** Owns the buckets that the key creates. */
  readonly user: string;
  /** May use every bucket, and manage access keys and the cluster in the console. */
  readonly isAdmin?: boolean;
  readonly isReadOnly?: boolean;
  /** If present, the only buckets that the key may use. */
  readonly buckets?: readonly string[];
  /** If present, the key may do exactly what it allows, in any user's bucket. */
  readonly policy?: string;
  /** A user that `mc admin` has made: to own a bucket gives it no right. */
  readonly needsPolicy?: boolean;
  /** The named policies that are attached to it. They allow and deny besides `policy`. */
  readonly policyNames?: readonly string[];
  /** It has the named policies of these groups too. */
  readonly groups?: readonly string[];
  readonly isDisabled?: boolean;
  /** Of a service account: the key whose rights it has, and with which it is revoked. */
  readonly parentId?: string;
  /** Of a service account. It only narrows what the parent may do. */
  readonly limitPolicy?: string;
  /** Of a service account. */
  readonly expiresMs?: number;
  readonly name?: string;
  readonly description?: string;
  readonly createdMs: number;
  /** Of the user of an OpenID provider, who acts only through sessions and service accounts. */
  readonly signIn?: {
    readonly provider: string;
    /** The time of the latest sign-in. */
    readonly atMs: number;
    /** When the last session ends. */
    readonly untilMs: number;
    /** When the user's service accounts pause. */
    readonly pausesMs: number;
    /** When the newest token was issued. */
    readonly issuedMs: number;
    /** Of what that token has claimed. */
    readonly digest: string;
    /** A session of the console holds only while this count stays the same. */
    readonly signOuts: number;
  };
  /** Of such a user: the values of the `jwt:` keys. Lists of keys leave them out. */
  readonly claims?: Readonly<Record<string, readonly string[]>>;
  /** Differs from that of an earlier key with the same id. Keys of older releases have none. */
  readonly serial?: number;
}
