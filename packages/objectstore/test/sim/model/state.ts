/**
 * The state of the plain model: every bucket with one array of all its versions. Nothing in a state
 * is ever changed, so that a reply can still be compared with the states that have passed.
 */

/** Names and values, in any order. */
export type Fields = Readonly<Record<string, string>>;

export interface Acl {
  /** A grantee is a user, `AllUsers` or `AuthenticatedUsers`. */
  readonly grants: readonly (readonly [grantee: string, permission: string])[];
  /** Otherwise the owner's grant is only shown, and gives no right. */
  readonly isStored: boolean;
}

export interface Checksum {
  readonly algorithm: string;
  readonly type: string;
  readonly value: string;
}

export interface Retention {
  readonly mode: string;
  readonly untilMs: number;
}

/** What a write sets besides the bytes. */
export interface Description {
  readonly owner: string;
  /** The stored headers and the user's metadata, by the names that they have in a reply. */
  readonly headers: Fields;
  readonly tags: Fields;
  readonly acl: Acl;
  readonly retention?: Retention | undefined;
  readonly legalHold?: string | undefined;
  readonly encryption?: 'store' | 'customer' | undefined;
  readonly customerKey?: string | undefined;
  /** The id of its key, if the store's was asked for as SSE-KMS. */
  readonly kmsKeyId?: string | undefined;
}

export interface Content {
  readonly bytes: Buffer;
  readonly etag: string;
  readonly checksum?: Checksum | undefined;
}

export interface Part extends Content {
  readonly number: number;
  readonly timeMs: number;
}

export interface NewVersion extends Description, Content {
  readonly key: string;
  readonly kind: 'object' | 'marker' | 'directory';
  readonly parts?: readonly Part[] | undefined;
  readonly uploadId?: string | undefined;
}

export interface Version extends NewVersion {
  /** Counts the writes to its bucket, from 1. A rename and a change of tags keep it. */
  readonly id: number;
  /** Its `id`, or that of the write of which a restore has made it a copy. */
  readonly originalId: number;
  /** It shares this with the object that it has overwritten while the bucket had a snapshot. */
  readonly lineageId: number;
  readonly versionId: string;
  readonly timeMs: number;
}

export interface Upload {
  readonly key: string;
  readonly uploadId: string;
  readonly timeMs: number;
  readonly description: Description;
  readonly algorithm: string | undefined;
  readonly checksumType: string | undefined;
  /** By number. */
  readonly parts: readonly Part[];
}

export interface Usage {
  readonly bytes: number;
  readonly keys: number;
}

export interface Snapshot {
  readonly name: string;
  readonly timeMs: number;
  readonly origin: string;
  readonly usage: Usage;
  /** The current keys and the directories. */
  readonly versions: readonly Version[];
  /** How many changes of rights the bucket had had by then. */
  readonly rightsChanges: number;
}

/** An object got an ACL or tags, or has overwritten another. */
export interface RightsChange {
  readonly version: Version;
  /** Of the object whose own rights were set. */
  readonly originalId?: number | undefined;
  /** Of the lineage whose current object has these rights now. */
  readonly lineageId?: number | undefined;
}

export interface Restore {
  readonly wanted: Snapshot;
  readonly undo: Snapshot;
  readonly prefix: string;
  readonly isFinished: boolean;
  readonly restored: number;
  readonly deleted: number;
  /** The keys that something else has changed while it ran. */
  readonly disturbed: readonly string[];
}

export interface Statement {
  readonly effect: 'Allow' | 'Deny';
  /** A user, or `*`. */
  readonly user: string;
  /** Without `s3:`. One may end with `*`. */
  readonly actions: readonly string[];
  /** The statement names the bucket, and the keys that begin with this. */
  readonly prefix: string;
  /** The object must have this value in its tag `color`. */
  readonly color?: string | undefined;
  /** A listing's prefix must begin with this. */
  readonly listed?: string | undefined;
}

export interface LifecycleRule {
  readonly id: string;
  readonly isEnabled: boolean;
  readonly prefix: string;
  readonly color?: string | undefined;
  readonly largerThan?: number | undefined;
  readonly smallerThan?: number | undefined;
  readonly days?: number | undefined;
  readonly dateMs?: number | undefined;
  readonly removesMarkers?: boolean | undefined;
  readonly noncurrentDays?: number | undefined;
  readonly newerVersions?: number | undefined;
  readonly uploadDays?: number | undefined;
}

export interface CorsRule {
  readonly origin: string;
  readonly methods: readonly string[];
  readonly maxAgeSeconds: number;
}

export interface NotificationRule {
  readonly id: string;
  /** It names the webhook by MinIO's ARN, and so sends MinIO's records. */
  readonly isMinio: boolean;
  /** Without `s3:`. One may end with `*`. */
  readonly events: readonly string[];
  readonly prefix: string;
  readonly suffix: string;
}

export interface PublicAccessBlock {
  readonly BlockPublicAcls: boolean;
  readonly IgnorePublicAcls: boolean;
  readonly BlockPublicPolicy: boolean;
  readonly RestrictPublicBuckets: boolean;
}

export interface Settings {
  readonly versioning?: 'Enabled' | 'Suspended' | undefined;
  readonly tags?: Fields | undefined;
  readonly cors?: readonly CorsRule[] | undefined;
  readonly lifecycle?: readonly LifecycleRule[] | undefined;
  readonly ownership?: string | undefined;
  readonly policy?: readonly Statement[] | undefined;
  readonly block?: PublicAccessBlock | undefined;
  /** With the default retention, if there is one. */
  readonly lock?:
    | { readonly mode?: string; readonly days?: number; readonly years?: number }
    | undefined;
  readonly isEncrypted?: boolean | undefined;
  readonly notifications?: readonly NotificationRule[] | undefined;
  readonly quota?: Partial<Usage> | undefined;
}

/** Only a `Change` assigns to a bucket, and only to its own copy. */
export interface Bucket {
  readonly name: string;
  /** Tells it from an earlier bucket of this name. */
  readonly identity: symbol;
  readonly owner: string;
  readonly timeMs: number;
  readonly isTree: boolean;
  acl: Acl;
  settings: Settings;
  /** The documents that have set them, which a read of a setting returns. */
  documents: { readonly [Name in keyof Settings]?: string | undefined };
  /** The newest first. The key of a directory has no slash at its end. */
  versions: readonly Version[];
  /** Also those that are gone, since a listing can continue after one. The newest first. */
  written: readonly Version[];
  /** The oldest first. */
  uploads: readonly Upload[];
  /** The oldest first. */
  snapshots: readonly Snapshot[];
  /** The oldest first. */
  rightsChanges?: readonly RightsChange[];
  restore?: Restore | undefined;
}

export type Namespace = ReadonlyMap<string, Bucket>;

export const SNAPSHOTS = '.snapshot/';
export const NO_BYTES = Buffer.alloc(0);

/** The version with this id, or without one the newest. It may be a delete marker. */
export function findVersion(
  { versions }: Pick<Bucket, 'versions'>,
  key: string,
  versionId?: string,
): Version | undefined {
  return versions.find((one) => one.key === key && (versionId ?? one.versionId) === one.versionId);
}

/** The current object or the directory. */
export function currentOf(bucket: Pick<Bucket, 'versions'>, key: string): Version | undefined {
  const newest = findVersion(bucket, key);
  return newest?.kind === 'marker' ? undefined : newest;
}

export function currentVersions(bucket: Bucket): Version[] {
  return bucket.versions.filter((one) => currentOf(bucket, one.key) === one);
}

/** Undefined unless the bucket takes this key or prefix for a path into its snapshots. */
export function snapshotPathOf(bucket: Bucket, path: string) {
  if (bucket.snapshots.length === 0 || !path.startsWith(SNAPSHOTS)) return undefined;
  const [, name, ...rest] = path.split('/');
  return { snapshot: bucket.snapshots.find((one) => one.name === name), key: rest.join('/') };
}

/** Like `findVersion`, but also in a snapshot. */
export function readVersion(bucket: Bucket, key: string, versionId?: string): Version | undefined {
  const path = snapshotPathOf(bucket, key);
  if (path === undefined) return findVersion(bucket, key, versionId);
  return path.snapshot && findVersion(path.snapshot, path.key, versionId);
}

/** What an object and its lineage were given last since a snapshot, and what has its key now. */
export function laterOf(bucket: Bucket, snapshot: Snapshot, old: Version) {
  const since = bucket.rightsChanges?.slice(snapshot.rightsChanges) ?? [];
  const current = currentOf(bucket, old.key);
  return {
    last: since.findLast(({ originalId }) => originalId === old.originalId)?.version,
    successor: since.findLast(({ lineageId }) => lineageId === old.lineageId)?.version,
    present: current?.kind === 'object' ? current : undefined,
  };
}

/** S3 does not show a directory under its own name. */
export function readObject(bucket: Bucket, key: string, versionId?: string): Version | undefined {
  const found = readVersion(bucket, key, versionId);
  return found?.kind === 'directory' ? undefined : found;
}

export function usageOf({ versions, uploads }: Bucket): Usage {
  const objects = versions.filter(({ kind }) => kind === 'object');
  const contents = [...objects, ...uploads.flatMap(({ parts }) => parts)];
  return { keys: objects.length, bytes: contents.reduce((sum, one) => sum + one.bytes.length, 0) };
}

export function sortedFields(fields: Fields): [name: string, value: string][] {
  return Object.entries(fields).sort(([a], [b]) => (a < b ? -1 : 1));
}

/** All that a restore brings back, and whose change a difference of snapshots must show. */
export function factsOf(version: Version): string {
  const { kind, etag, checksum, owner, headers, tags, acl, encryption, customerKey } = version;
  if (kind === 'directory') return kind;
  const fields = [headers, tags].map(sortedFields);
  return JSON.stringify([etag, checksum?.value, owner, fields, acl, encryption, customerKey]);
}

/** `pattern` may end with `*`. */
export function fits(pattern: string, name: string): boolean {
  return pattern.endsWith('*') ? name.startsWith(pattern.slice(0, -1)) : pattern === name;
}
