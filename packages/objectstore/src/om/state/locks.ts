/** Object lock (spec: O-32 to O-32b). */
import type { Reader } from '../../db/types.js';
import { StoreError } from '../../model/errors.js';
import { DAY_MS } from '../../model/lifecycle.js';
import type { ObjectLock } from '../../model/namespace.js';
import { type Bucket, type KeyRow, TRUSTED_TIME } from './tables.js';

/** What the leader logs with a command that may end a retention. */
export type ClockNote = { readonly isTimeInDoubt: true } | undefined;

/** A clock that has jumped ends no retention, so the last trusted time counts (spec: O-32b). */
export function safeTimeOf(reader: Reader, timeMs: number, note: ClockNote): number {
  return note?.isTimeInDoubt ? Math.min(timeMs, reader.get(TRUSTED_TIME, '') ?? 0) : timeMs;
}

/** Why a version cannot be removed. Undefined if it can. */
export function protectionOf(
  { lock }: Pick<KeyRow, 'lock'>,
  nowMs: number,
  bypassesGovernance = false,
): string | undefined {
  if (lock?.hasLegalHold) return 'it is under a legal hold: release that first';
  const retention = lock?.retention;
  if (retention === undefined || retention.untilMs <= nowMs) return undefined;
  const until = `it is retained until ${new Date(retention.untilMs).toISOString()}`;
  if (retention.mode === 'COMPLIANCE') return `${until} in compliance mode: wait until then`;
  return bypassesGovernance ? undefined : `${until}: wait, or bypass the governance retention`;
}

export function lockedError(protection: string): StoreError {
  return new StoreError('AccessDenied', `the version is protected by object lock; ${protection}`, {
    details: { isLocked: true },
  });
}

export function requireObjectLock(bucket: Bucket): void {
  if (bucket.objectLock !== undefined) return;
  const message = `the bucket ${bucket.name} has no object lock configuration: enable that first`;
  throw new StoreError('InvalidArgument', message, { details: { s3Code: 'InvalidRequest' } });
}

/** The lock that its writer has asked for, with the bucket's default retention if it names none. */
export function lockOfNewVersion(
  bucket: Bucket,
  given: ObjectLock | undefined,
  timeMs: number,
): ObjectLock | undefined {
  if (given !== undefined) requireObjectLock(bucket);
  const rule = bucket.objectLock?.defaultRetention;
  if (rule === undefined || given?.retention !== undefined) return given;
  const until = new Date(timeMs + (rule.days ?? 0) * DAY_MS);
  const untilMs = until.setUTCFullYear(until.getUTCFullYear() + (rule.years ?? 0));
  return { ...given, retention: { mode: rule.mode, untilMs } };
}
