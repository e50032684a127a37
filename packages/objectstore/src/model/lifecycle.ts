/** Decides what the lifecycle rules of a bucket expire, and when. */
import type { LifecycleRule, Pairs } from './namespace.js';

export const DAY_MS = 24 * 60 * 60 * 1000;

/** What S3 and the console accept. */
export const LIFECYCLE_LIMITS = {
  rules: 1000,
  idCharacters: 255,
  /** Keeps every due date within what a date can show. */
  days: 1_000_000,
  newerVersions: 100,
};

/** What rules look at in a version of a key. */
export interface LifecycleSubject {
  readonly key: string;
  readonly size: number;
  readonly modifiedMs: number;
  readonly tags?: Pairs | undefined;
  readonly isDeleteMarker?: boolean | undefined;
}

/** The place of a noncurrent version in the history of its key. */
export interface Noncurrency {
  /** When its successor was written. */
  readonly sinceMs: number;
  /** The noncurrent versions that are newer, without delete markers. */
  readonly newerVersions: number;
}

export interface Expiration {
  readonly dueMs: number;
  readonly ruleId: string;
}

type Rules = readonly LifecycleRule[] | undefined;

/** When a current version expires. With the default day, this is S3's `x-amz-expiration`. */
export function expirationOf(
  rules: Rules,
  subject: LifecycleSubject,
  dayMs = DAY_MS,
): Expiration | undefined {
  if (subject.isDeleteMarker) return undefined;
  return earliest(rules, subject, ({ expiration }) =>
    expiration?.days === undefined
      ? expiration?.dateMs
      : dueAfter(subject.modifiedMs, expiration.days, dayMs),
  );
}

/** When a delete marker expires that has no version under it. */
export function markerExpirationOf(
  rules: Rules,
  marker: LifecycleSubject,
  dayMs = DAY_MS,
): Expiration | undefined {
  return earliest(rules, marker, ({ expiration }) => {
    if (expiration?.expiredDeleteMarker) return 0;
    const days = expiration?.days;
    return days === undefined ? undefined : dueAfter(marker.modifiedMs, days, dayMs);
  });
}

export function noncurrentExpirationOf(
  rules: Rules,
  subject: LifecycleSubject,
  { sinceMs, newerVersions }: Noncurrency,
  dayMs = DAY_MS,
): Expiration | undefined {
  return earliest(rules, subject, ({ noncurrentExpiration: action }) =>
    action === undefined || newerVersions < (action.newerVersions ?? 0)
      ? undefined
      : dueAfter(sinceMs, action.days, dayMs),
  );
}

/** When an incomplete multipart upload is aborted: S3's `x-amz-abort-date`. */
export function uploadExpirationOf(
  rules: Rules,
  { key, createdMs }: { readonly key: string; readonly createdMs: number },
  dayMs = DAY_MS,
): Expiration | undefined {
  return earliest(rules, { key }, ({ abortUploadsAfterDays: days }) =>
    days === undefined ? undefined : dueAfter(createdMs, days, dayMs),
  );
}

/** Rounded up to midnight. */
function dueAfter(startMs: number, days: number, dayMs: number): number {
  return (Math.ceil(startMs / dayMs) + days) * dayMs;
}

type Filtered = Pick<LifecycleSubject, 'key'> & Partial<LifecycleSubject>;

function earliest(
  rules: Rules,
  subject: Filtered,
  dueOf: (rule: LifecycleRule) => number | undefined,
): Expiration | undefined {
  let first: Expiration | undefined;
  for (const rule of rules ?? []) {
    const dueMs = rule.isEnabled && matches(rule.filter, subject) ? dueOf(rule) : undefined;
    if (dueMs !== undefined && (first === undefined || dueMs < first.dueMs)) {
      first = { dueMs, ruleId: rule.id };
    }
  }
  return first;
}

/** Delete markers and uploads have no size, so a filter by size never matches them. */
function matches(filter: LifecycleRule['filter'], subject: Filtered): boolean {
  const { prefix = '', tags = [], sizeGreaterThan, sizeLessThan } = filter;
  const size = subject.isDeleteMarker ? undefined : subject.size;
  return (
    subject.key.startsWith(prefix) &&
    (sizeGreaterThan === undefined || (size !== undefined && size > sizeGreaterThan)) &&
    (sizeLessThan === undefined || (size !== undefined && size < sizeLessThan)) &&
    tags.every(([name, value]) => subject.tags?.some((tag) => tag[0] === name && tag[1] === value))
  );
}
