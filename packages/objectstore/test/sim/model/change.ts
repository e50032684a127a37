/** What one entry of the log does to the model. A change that is refused is simply dropped. */
import { isPublicAcl, privateAcl } from './access.js';
import { bucketIn, type Entry, refuse } from './calls.js';
import {
  type Bucket,
  currentOf,
  findVersion,
  fits,
  type Namespace,
  type NewVersion,
  NO_BYTES,
  type RightsChange,
  snapshotPathOf,
  usageOf,
  type Version,
} from './state.js';

export const DAY_MS = 86_400_000;

/** An event, which must arrive after all earlier ones of its key. */
export interface BucketEvent {
  readonly bucket: string;
  readonly key: string;
  readonly name: string;
  /** The rule that sends it to the webhook, if one does. */
  readonly ruleId: string | undefined;
  readonly user: string;
  readonly timeMs: number;
  readonly versionId: string | undefined;
  readonly size: number | undefined;
  readonly etag: string | undefined;
  readonly contentType: string | undefined;
}

export interface Conditions {
  readonly ifMatch?: readonly string[] | undefined;
  readonly ifNoneMatch?: readonly string[] | undefined;
}

export interface Deletion extends Conditions {
  readonly key: string;
  readonly versionId?: string | undefined;
  readonly isRecursive?: boolean | undefined;
  readonly bypassesGovernance?: boolean | undefined;
}

export function hasEtag({ kind, etag }: Version, etags: readonly string[]): boolean {
  return etags.includes('*') || (kind === 'object' && etags.includes(etag));
}

export function withoutContent(kind: Version['kind'], key: string, owner: string): NewVersion {
  return {
    kind,
    key,
    owner,
    bytes: NO_BYTES,
    etag: '',
    headers: {},
    tags: {},
    acl: privateAcl(owner),
  };
}

export function isLocked(
  { legalHold, retention }: Pick<Version, 'legalHold' | 'retention'>,
  nowMs: number,
  bypassesGovernance = false,
): boolean {
  if (legalHold === 'ON') return true;
  if (retention === undefined || retention.untilMs <= nowMs) return false;
  return retention.mode === 'COMPLIANCE' || !bypassesGovernance;
}

/** The directories that lead to a key, from the top. */
export function parentsOf({ isTree }: Bucket, key: string): string[] {
  return isTree ? [...key.matchAll(/\//g)].map(({ index }) => key.slice(0, index)) : [];
}

export const isBelow = (key: string, directory: string): boolean => key.startsWith(`${directory}/`);

export function checkWritable(bucket: Bucket, key: string): void {
  if (snapshotPathOf(bucket, key)) refuse('403 AccessDenied', 'ReadOnlySnapshot');
}

/** Refuses a name that no key of this bucket can have now. */
export function checkName(bucket: Bucket, key: string): void {
  checkWritable(bucket, key);
  if (bucket.isTree && key.startsWith('.snapshot/')) refuse('400 InvalidArgument', 'InvalidName');
  if (parentsOf(bucket, key).some((parent) => currentOf(bucket, parent)?.kind === 'object')) {
    refuse('409 PathConflict', 'NotADirectory');
  }
}

export function checkFileName(bucket: Bucket, key: string): void {
  checkName(bucket, key);
  if (currentOf(bucket, key)?.kind === 'directory') refuse('409 PathConflict', 'NotAFile');
}

/** A write that has read the bucket before it got its default encryption is refused. */
export function checkEncrypted({ settings }: Bucket, encryption: string | undefined): void {
  if (settings.isEncrypted && !encryption) refuse('503 SlowDown', 'NotSupported');
}

/** The block also holds for a write that has read the bucket before it. */
function checkNotPublic({ settings }: Bucket, acl: Version['acl']): void {
  if (settings.block?.BlockPublicAcls && isPublicAcl(acl))
    refuse('403 AccessDenied', 'AccessDenied');
}

export function noteRights(bucket: Bucket, change: RightsChange): void {
  bucket.rightsChanges = [...(bucket.rightsChanges ?? []), change];
}

export class Change {
  readonly entry: Entry;
  readonly buckets: Map<string, Bucket>;
  readonly events: BucketEvent[] = [];
  /** Whom its events name. Default: the owner of the bucket. */
  user: string | undefined;
  readonly #before: Namespace;

  constructor(before: Namespace, entry: Entry) {
    this.entry = entry;
    this.buckets = new Map(before);
    this.#before = before;
  }

  /** This change's own copy of a bucket. */
  open(wanted: Bucket | string): Bucket {
    const bucket = { ...bucketIn(this.buckets, wanted) };
    this.buckets.set(bucket.name, bucket);
    return bucket;
  }

  /** Refuses the change if it has raised a bucket's usage to above its quota. */
  checkQuota(bucket: Bucket): void {
    const before = usageOf(bucketIn(this.#before, bucket));
    const after = usageOf(bucket);
    for (const unit of ['bytes', 'keys'] as const) {
      const limit = bucket.settings.quota?.[unit] ?? Infinity;
      if (after[unit] > before[unit] && after[unit] > limit) refuse('403 QuotaExceeded');
    }
  }

  /** Stores an object for a client. */
  write(bucket: Bucket, object: NewVersion, how: string, conditions: Conditions = {}): Version {
    const { key, owner } = object;
    const { ifMatch, ifNoneMatch } = conditions;
    checkFileName(bucket, key);
    const current = currentOf(bucket, key);
    if (ifMatch && !hasEtag(current ?? refuse('404 NoSuchKey'), ifMatch)) {
      refuse('412 PreconditionFailed');
    }
    if (ifNoneMatch && current && hasEtag(current, ifNoneMatch)) refuse('412 PreconditionFailed');
    checkNotPublic(bucket, object.acl);
    for (const parent of parentsOf(bucket, key)) {
      if (!currentOf(bucket, parent)) this.add(bucket, withoutContent('directory', parent, owner));
    }
    const lineageId = bucket.snapshots.length > 0 ? current?.lineageId : undefined;
    const fresh = { ...object, originalId: undefined, lineageId };
    const version = this.add(bucket, fresh, this.entry.result.versionId);
    noteRights(bucket, { version, lineageId });
    this.checkQuota(bucket);
    this.tell(bucket, `ObjectCreated:${how}`, version);
    return version;
  }

  /** Makes a version the newest of its key. `chosenId` is the id that the store has given it. */
  add(
    bucket: Bucket,
    fresh: NewVersion & { originalId?: number | undefined; lineageId?: number | undefined },
    chosenId?: string,
    hasId = bucket.settings.versioning === 'Enabled',
  ): Version {
    const { timeMs } = this.entry;
    const isNew = chosenId !== 'null' && !bucket.written.some((one) => one.versionId === chosenId);
    const versionId = hasId ? (isNew && chosenId) || '(a new id)' : 'null';
    const { mode, days = 0, years = 0 } = (fresh.kind === 'object' && bucket.settings.lock) || {};
    const until = new Date(timeMs + days * DAY_MS);
    const byDefault = mode && {
      mode,
      untilMs: until.setUTCFullYear(until.getUTCFullYear() + years),
    };
    const retention = fresh.retention ?? (byDefault || undefined);
    const id = bucket.written.length + 1;
    const ids = { id, originalId: fresh.originalId ?? id, lineageId: fresh.lineageId ?? id };
    const version = { ...fresh, ...ids, versionId, timeMs, retention };
    const replaced = findVersion(bucket, fresh.key, versionId);
    bucket.versions = [version, ...bucket.versions.filter((one) => one !== replaced)];
    bucket.written = [version, ...bucket.written];
    this.disturb(bucket, version.key);
    return version;
  }

  /** A directory goes with all that it holds. */
  remove(bucket: Bucket, version: Version): void {
    const isHeld = ({ key }: Version) => version.kind === 'directory' && isBelow(key, version.key);
    bucket.versions = bucket.versions.filter((one) => one !== version && !isHeld(one));
    this.disturb(bucket, version.key);
  }

  update(bucket: Bucket, version: Version, fields: Partial<Version>): void {
    const changed = { ...version, ...fields };
    const lineageId = currentOf(bucket, version.key) === version ? version.lineageId : undefined;
    bucket.versions = bucket.versions.map((one) => (one === version ? changed : one));
    if (fields.acl) checkNotPublic(bucket, fields.acl);
    if (fields.acl || fields.tags) {
      noteRights(bucket, { version: changed, originalId: version.originalId, lineageId });
    }
    this.disturb(bucket, version.key);
  }

  /** Returns the version that it has removed or the delete marker that it has added, if any. */
  delete(
    bucket: Bucket,
    { key, versionId, ifMatch, isRecursive, bypassesGovernance }: Deletion,
    chosenId?: string,
    family = 'ObjectRemoved',
  ): Version | undefined {
    checkWritable(bucket, key);
    const version = findVersion(bucket, key, versionId);
    if (ifMatch && version === undefined) return undefined;
    if (ifMatch && version && !hasEtag(version, ifMatch)) refuse('412 PreconditionFailed');
    if (bucket.settings.versioning && versionId === undefined) {
      const owner = this.user ?? bucket.owner;
      const marker = this.add(bucket, withoutContent('marker', key, owner), chosenId);
      this.tell(bucket, `${family}:DeleteMarkerCreated`, marker);
      return marker;
    }
    if (version === undefined) return undefined;
    const isFull =
      version.kind === 'directory' && bucket.versions.some((one) => isBelow(one.key, key));
    if (isFull && !isRecursive) refuse('409 PathConflict', 'DirectoryNotEmpty');
    if (isLocked(version, this.entry.trustedMs, bypassesGovernance)) refuse('403 AccessDenied');
    this.remove(bucket, version);
    this.tell(bucket, `${family}:Delete`, version);
    return version;
  }

  /** All rules name one webhook, which gets an event once, for the first rule that asks for it. */
  tell(bucket: Bucket, name: string, version: Version): void {
    const { key, kind } = version;
    const rule = bucket.settings.notifications?.find(
      ({ events, prefix, suffix }) =>
        key.startsWith(prefix) && key.endsWith(suffix) && events.some((one) => fits(one, name)),
    );
    const shown = /Removed|Expiration/.test(name) ? undefined : version;
    this.events.push({
      bucket: bucket.name,
      key: kind === 'directory' ? `${key}/` : key,
      name,
      ruleId: rule?.isMinio ? 'Config' : rule?.id,
      user: this.user ?? bucket.owner,
      timeMs: this.entry.timeMs,
      versionId: bucket.settings.versioning && version.versionId,
      size: shown?.bytes.length,
      etag: shown?.etag,
      contentType: shown?.headers['content-type'],
    });
  }

  /** A restore that is running may leave this key alone. */
  disturb(bucket: Bucket, key: string): void {
    const { restore } = bucket;
    if (restore === undefined || restore.isFinished) return;
    if (this.entry.method === 'continueRestore') return;
    bucket.restore = { ...restore, disturbed: [...restore.disturbed, key] };
  }
}
