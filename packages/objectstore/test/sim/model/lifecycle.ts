/** When lifecycle rules make a version or an upload due (S3-61, S3-62). */
import { ABANDONED_UPLOAD_MS } from '../settings.js';
import { type Change, DAY_MS, isLocked } from './change.js';
import { httpDate } from './formats.js';
import {
  type Bucket,
  type Fields,
  findVersion,
  type LifecycleRule,
  type Upload,
  type Version,
} from './state.js';

interface Due {
  readonly atMs: number;
  readonly ruleId: string;
}

/** A version that the store has expired, with the id of the delete marker that it put over it. */
export interface Expired {
  readonly key: string;
  readonly versionId: string;
  readonly markerId: string | undefined;
}

function after(startMs: number, days: number | undefined, dayMs: number): number | undefined {
  return days === undefined ? undefined : Math.ceil(startMs / dayMs) * dayMs + days * dayMs;
}

function earliest(
  { settings }: Bucket,
  { key, kind, bytes, tags }: Pick<Version, 'key'> & Partial<Version>,
  timeOf: (rule: LifecycleRule) => number | undefined,
): Due | undefined {
  const size = kind === 'object' ? bytes!.length : Number.NaN;
  const all = (settings.lifecycle ?? []).flatMap((rule) => {
    const { id: ruleId, isEnabled, prefix, color, largerThan, smallerThan } = rule;
    const applies =
      isEnabled &&
      key.startsWith(prefix) &&
      (color === undefined || tags?.['color'] === color) &&
      (largerThan === undefined || size > largerThan) &&
      (smallerThan === undefined || size < smallerThan);
    const atMs = applies ? timeOf(rule) : undefined;
    return atMs === undefined ? [] : [{ atMs, ruleId }];
  });
  return all.sort((a, b) => a.atMs - b.atMs)[0];
}

function dueAsCurrent(bucket: Bucket, version: Version, dayMs: number): Due | undefined {
  return earliest(
    bucket,
    version,
    (rule) => after(version.timeMs, rule.days, dayMs) ?? rule.dateMs,
  );
}

/** `version` must be one of the bucket's. */
function dueOfVersion(bucket: Bucket, version: Version, dayMs: number): Due | undefined {
  const all = bucket.versions.filter(({ key }) => key === version.key);
  const newer = all.slice(0, all.indexOf(version));
  const successor = newer.at(-1);
  if (successor !== undefined) {
    const { length } = newer.slice(1).filter(({ kind }) => kind === 'object');
    return earliest(bucket, version, ({ noncurrentDays, newerVersions = 0 }) =>
      length < newerVersions ? undefined : after(successor.timeMs, noncurrentDays, dayMs),
    );
  }
  if (version.kind === 'object') return dueAsCurrent(bucket, version, dayMs);
  if (version.kind === 'directory' || all.length > 1) return undefined;
  return earliest(bucket, version, ({ removesMarkers, days }) =>
    removesMarkers ? 0 : after(version.timeMs, days, dayMs),
  );
}

function dueOfUpload(bucket: Bucket, { key, timeMs }: Upload, dayMs: number): Due | undefined {
  return earliest(bucket, { key }, ({ uploadDays }) => after(timeMs, uploadDays, dayMs));
}

/** Without a rule, an upload ends some time after its last part (O-145). */
function endOfUpload(bucket: Bucket, upload: Upload, dayMs: number): Due {
  const lastMs = Math.max(upload.timeMs, ...upload.parts.map(({ timeMs }) => timeMs));
  return dueOfUpload(bucket, upload, dayMs) ?? { atMs: lastMs + ABANDONED_UPLOAD_MS, ruleId: '' };
}

const hasCome = (due: Due | undefined, nowMs: number): boolean => (due?.atMs ?? Infinity) <= nowMs;

export function expirationHeaders(bucket: Bucket, version: Version): Fields {
  const due = dueAsCurrent(bucket, version, DAY_MS);
  if (due === undefined) return {};
  return { 'x-amz-expiration': `expiry-date="${httpDate(due.atMs)}", rule-id="${due.ruleId}"` };
}

export function abortHeaders(bucket: Bucket, upload: Upload): Fields {
  const due = dueOfUpload(bucket, upload, DAY_MS);
  if (due === undefined) return {};
  return { 'x-amz-abort-date': httpDate(due.atMs), 'x-amz-abort-rule-id': due.ruleId };
}

/**
 * Follows the store in expiring a version, and returns what is wrong with that, if anything. The
 * sweep has counted the newer versions in one of the `recent` states, but the rules are today's.
 */
export function expireVersion(
  change: Change,
  bucket: Bucket,
  { key, versionId, markerId }: Expired,
  { recent, dayMs }: { readonly recent: readonly Bucket[]; readonly dayMs: number },
): string | undefined {
  const { timeMs } = change.entry;
  const version = findVersion(bucket, key, versionId);
  // With suspended versioning, the marker of an earlier expiry in this entry has replaced it.
  if (version === undefined || !recent.at(-1)?.versions.includes(version)) return undefined;
  const isNewest = findVersion(bucket, key) === version;
  const wasDue = (state: Bucket): boolean => {
    const versions = state.versions.map((one) => (one.id === version.id ? version : one));
    const then = { ...bucket, versions };
    return versions.includes(version) && hasCome(dueOfVersion(then, version, dayMs), timeMs);
  };
  if (!wasDue(bucket) && (isNewest || !recent.some(wasDue))) {
    return `the version ${versionId} of ${bucket.name}/${key} expires, although it is not due`;
  }
  const isCurrent = isNewest && version.kind === 'object';
  if (!isCurrent && isLocked(version, timeMs)) return `a locked version of ${key} expires`;
  change.delete(bucket, isCurrent ? { key } : { key, versionId }, markerId, 'LifecycleExpiration');
  return undefined;
}

/** The same for an upload. */
export function expireUpload(change: Change, bucket: Bucket, uploadId: string, dayMs: number) {
  const upload = bucket.uploads.find((one) => one.uploadId === uploadId);
  bucket.uploads = bucket.uploads.filter((one) => one !== upload);
  if (upload && hasCome(endOfUpload(bucket, upload, dayMs), change.entry.timeMs)) return undefined;
  return `the upload ${uploadId} of ${bucket.name} is aborted, although it is not due`;
}

/** Something that the rules should have removed by this time. */
export function overdueIn(bucket: Bucket, nowMs: number, dayMs: number): string | undefined {
  const version = bucket.versions.find(
    (one) => !isLocked(one, nowMs) && hasCome(dueOfVersion(bucket, one, dayMs), nowMs),
  );
  const { key } =
    version ?? bucket.uploads.find((one) => hasCome(endOfUpload(bucket, one, dayMs), nowMs)) ?? {};
  return key && `${version ? 'a version' : 'an upload'} of ${bucket.name}/${key} has not expired`;
}
