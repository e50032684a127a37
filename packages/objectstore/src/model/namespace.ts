/** Volumes, buckets and keys. Times are milliseconds since the epoch. */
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

/** Limits on what a bucket or a volume may hold. */
export interface Quota {
  /** The most bytes. Absent for no limit. */
  readonly bytes?: number;
  /** The most keys. Absent for no limit. */
  readonly keys?: number;
}

/** An entry of one of Ozone's ACLs. They are stored, and not enforced. */
export interface AclEntry {
  /** What kind of caller `name` stands for. */
  readonly type: 'user' | 'group' | 'world' | 'anonymous' | 'ip';
  /** The user, the group or the address. */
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

/** A volume, which is a namespace of buckets. S3 serves those of the volume `s3v`. */
export interface VolumeInfo {
  /** Unique in the store. */
  readonly name: string;
  /** Ozone's object id. */
  readonly id: number;
  /** The name of a user. */
  readonly owner: string;
  /** When it was created, in milliseconds since the epoch. */
  readonly createdMs: number;
  /** What Ozone's clients have attached to it. */
  readonly metadata: Pairs;
  /** Here `keys` limits the number of buckets, as in Ozone. */
  readonly quota: Quota;
  /** The first owner. Present, with `modifiedMs`, once the owner or the quota was changed. */
  readonly creator?: string;
  /** When its owner or its quota was last changed. */
  readonly modifiedMs?: number;
  /** Absent while it only gives the owner all rights. */
  readonly acl?: readonly AclEntry[];
}

/** The full name of a bucket, which is unique in the store. */
export interface BucketName {
  /** It is `s3v` for the buckets that S3 serves. */
  readonly volume: string;
  /** The name within the volume. */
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

/** Lets web pages of other origins make certain S3 requests to a bucket. */
export interface CorsRule {
  /** A label of your choice. */
  readonly id?: string;
  /** Each may have one `*`. */
  readonly allowedOrigins: readonly string[];
  /** Such as `GET` and `PUT`. */
  readonly allowedMethods: readonly string[];
  /** The headers that a request may have. */
  readonly allowedHeaders: readonly string[];
  /** The headers of a reply that the page may read. */
  readonly exposeHeaders: readonly string[];
  /** How long a browser may keep the reply to a preflight. */
  readonly maxAgeSeconds?: number;
}

/** Removes a bucket's objects, noncurrent versions or unfinished uploads when they are due. */
export interface LifecycleRule {
  /** Unique among the bucket's rules. */
  readonly id: string;
  /** A disabled rule is stored, and does nothing. */
  readonly isEnabled: boolean;
  /** An object must meet all of these conditions. */
  readonly filter: {
    /** How the rule was written, so that it can be returned in the same form. */
    readonly form: 'prefix' | 'filter' | 'and';
    /** Only the keys that begin with this. */
    readonly prefix?: string;
    /** Only the objects that have all of these tags. */
    readonly tags?: Pairs;
    /** Only the objects of more than this many bytes. */
    readonly sizeGreaterThan?: number;
    /** Only the objects of fewer than this many bytes. */
    readonly sizeLessThan?: number;
  };
  /** When the current version is deleted. */
  readonly expiration?: {
    /** This many days after it was written, rounded up to midnight UTC. */
    readonly days?: number;
    /** From this time on, in milliseconds since the epoch. */
    readonly dateMs?: number;
    /** Removes a delete marker once the key has no other version. */
    readonly expiredDeleteMarker?: boolean;
  };
  /** With `newerVersions`, `days` may be 0: the other versions go at the next midnight. */
  readonly noncurrentExpiration?: { readonly days: number; readonly newerVersions?: number };
  /** The age at which an unfinished multipart upload is removed. */
  readonly abortUploadsAfterDays?: number;
}

/** What a grant in an S3 ACL allows. `READ_ACP` and `WRITE_ACP` concern the ACL itself. */
export type Permission = 'READ' | 'WRITE' | 'READ_ACP' | 'WRITE_ACP' | 'FULL_CONTROL';

/** An entry of an ACL. It has either a user or a group. */
export interface Grant {
  /** The name of a user. */
  readonly user?: string;
  /** One of Amazon's fixed groups. */
  readonly group?: 'AllUsers' | 'AuthenticatedUsers' | 'LogDelivery';
  /** What the user or the group may do. */
  readonly permission: Permission;
}

/** S3's four settings that keep ACLs and the policy from making a bucket public. */
export interface PublicAccessBlock {
  /** Refuses new public ACLs. */
  readonly blockPublicAcls: boolean;
  /** Existing public ACLs have no effect. */
  readonly ignorePublicAcls: boolean;
  /** Refuses a new public policy. */
  readonly blockPublicPolicy: boolean;
  /** An existing public policy gives the public no access. */
  readonly restrictPublicBuckets: boolean;
}

/**
 * A retention in governance mode can be bypassed with a right for that. Nobody can end the other.
 */
export type RetentionMode = 'GOVERNANCE' | 'COMPLIANCE';

/** What keeps a version from being removed. */
export interface ObjectLock {
  /** It keeps the version until `untilMs`. */
  readonly retention?: { readonly mode: RetentionMode; readonly untilMs: number };
  /** It keeps the version until somebody lifts it. */
  readonly hasLegalHold?: boolean;
}

/** How SSE-KMS was asked for. The bytes are encrypted as for SSE-S3. */
export interface KmsEncryption {
  /** A name of the master key, as the request or the bucket's default spelled it. */
  readonly keyId: string;
  /** Whether S3's bucket key was asked for. */
  readonly hasBucketKey?: boolean;
}

/** Sends some events of a bucket to a webhook. */
export interface NotificationRule {
  /** The label of the rule. */
  readonly id: string;
  /** The name of the webhook. */
  readonly webhook: string;
  /** Such as `s3:ObjectCreated:*`. */
  readonly events: readonly string[];
  /** Only the keys that begin with this. */
  readonly prefix?: string;
  /** Only the keys that end with this. */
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
  /** S3's tags of the bucket. */
  readonly tags?: Pairs;
  /** Which web pages of other origins may call it over S3. */
  readonly cors?: readonly CorsRule[];
  /** Rules that remove old objects, versions and uploads. */
  readonly lifecycle?: readonly LifecycleRule[];
  /** Writes beyond it are refused. */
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
  /** Keeps ACLs and the policy from making it public. */
  readonly publicAccessBlock?: PublicAccessBlock;
  /** It needs versioning, and cannot be unset again. A default retention has days or years. */
  readonly objectLock?: {
    /** The retention of new versions that are written without one. */
    readonly defaultRetention?: {
      /** Whether the retention can be bypassed (governance) or not (compliance). */
      readonly mode: RetentionMode;
      /** How many days a version is retained after it was written. */
      readonly days?: number;
      /** How many years a version is retained after it was written. */
      readonly years?: number;
    };
  };
  /** Every new object is encrypted. */
  readonly isEncrypted?: boolean;
  /** What S3 has said of that default besides. Any other change of `isEncrypted` removes it. */
  readonly encryptionRule?: {
    /** Whether the default was asked for as SSE-KMS. */
    readonly isKms?: boolean;
    /** A name of the master key, as the request spelled it. */
    readonly keyId?: string;
    /** Whether S3's bucket key was asked for. */
    readonly hasBucketKey?: boolean;
  };
  /** Which of its events go to which webhooks. */
  readonly notifications?: readonly NotificationRule[];
  /** How new objects are stored, in place of the cluster's policy. A change moves no data. */
  readonly redundancy?: Redundancy;
  /** Only administrators may change it. Unsetting it deletes no snapshot. */
  readonly snapshotSchedule?: SnapshotSchedule;
}

/** A bucket with its settings and its usage. */
export interface BucketInfo extends BucketSettings {
  /** It is `s3v` for the buckets that S3 serves. */
  readonly volume: string;
  /** Unique in its volume. */
  readonly name: string;
  /** Differs from that of an earlier bucket with the same name. */
  readonly id: number;
  /** It is chosen at the creation, and cannot change. */
  readonly layout: BucketLayout;
  /** The user whose access keys may use it without a policy. */
  readonly owner: string;
  /** When it was created, in milliseconds since the epoch. */
  readonly createdMs: number;
  /** S3's location constraint. */
  readonly location?: string;
  /** What Ozone's clients have attached to it. */
  readonly metadata: Pairs;
  /** What counts against `quota.bytes`. */
  readonly usedBytes: number;
  /** What counts against `quota.keys`. */
  readonly keyCount: number;
  /** Absent if it has no snapshots. */
  readonly snapshotCount?: number;
  /**
   * Present for a link. If it leads to a bucket, then only `volume`, `name` and `createdMs` are
   * its own, and the rest is that bucket's.
   */
  readonly link?: BucketLink;
}

/** The algorithms of S3's additional checksums. */
export type ChecksumAlgorithm =
  | 'CRC32'
  | 'CRC32C'
  | 'CRC64NVME'
  | 'SHA1'
  | 'SHA256'
  | 'SHA512'
  | 'MD5'
  | 'XXHASH64'
  | 'XXHASH3'
  | 'XXHASH128';
/** Whether a checksum is computed from all bytes of an object, or from its parts' checksums. */
export type ChecksumType = 'FULL_OBJECT' | 'COMPOSITE';

/** An S3 checksum, as its header has it: base64, and `-count` after a composite one. */
export interface ObjectChecksum {
  /** The function that has computed it. */
  readonly algorithm: ChecksumAlgorithm;
  /** Whether it is of all bytes, or of the checksums of the parts. */
  readonly type: ChecksumType;
  /** As in S3's header. */
  readonly value: string;
}

/** What the writer of a key chooses besides its bytes. */
export interface KeyAttributes {
  /** Standard HTTP headers such as `content-type`, with lower-case names. */
  readonly headers?: Pairs;
  /** S3's `x-amz-meta-*` without that prefix; Ozone's key metadata. */
  readonly metadata?: Pairs;
  /** S3's tags, which policies and lifecycle rules can read. */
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
  /** In bytes. */
  readonly size: number;
  /** Without quotes. The MD5 in hex if the writer gave one; otherwise stable and opaque. */
  readonly etag: string;
  /** When it was written, in milliseconds since the epoch. */
  readonly modifiedMs: number;
  /** The user who owns this version. */
  readonly owner: string;
  /** The text `null` if it was written while versioning was not enabled. */
  readonly versionId: string;
  /** This version has no content, and says that the key was deleted. */
  readonly isDeleteMarker?: true;
  /** A directory, in a bucket of directories. */
  readonly isDirectory?: true;
  /** The label that an S3 client gave. All objects are stored alike. */
  readonly storageClass?: string;
  /** S3's additional checksum, if it was stored with one. */
  readonly checksum?: ObjectChecksum;
}

/** One part of a multipart upload, or of the object that it has become. */
export interface PartInfo {
  /** From 1 to 10,000. The object has its parts in this order. */
  readonly partNumber: number;
  /** In bytes. */
  readonly size: number;
  /** Identifies the part's content. */
  readonly etag: string;
  /** When it was written, in milliseconds since the epoch. */
  readonly modifiedMs: number;
  /** S3's additional checksum, if it was stored with one. */
  readonly checksum?: ObjectChecksum;
}

/** One version of a key, with its attributes and the blocks that hold its bytes. */
export interface KeyInfo extends KeySummary, KeyAttributes {
  /** Identifies this write of the key. */
  readonly objectId: number;
  /** When it was created, in milliseconds since the epoch. */
  readonly createdMs: number;
  /** The parts of a multipart upload, in order. No block belongs to two parts. */
  readonly parts?: readonly PartInfo[];
  /**
   * In order. Their lengths add up to `size`, or to a little more if the key is encrypted. Empty if
   * the caller did not ask for them.
   */
  readonly blocks: readonly BlockRef[];
  /** Its retention and its legal hold, if it has either. */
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
