/** Object lock as S3 shows it. The OM decides what a lock forbids. */
import type { KeyInfo, ObjectLock, RetentionMode } from '../../model/namespace.js';
import { authorize, authorizeEarly, may, type Subject } from '../access.js';
import { readXml } from '../body/transfer.js';
import { type BucketCall, changeBucket, refOf } from '../call.js';
import { compact } from '../compact.js';
import { invalidArgument, S3Error } from '../errors.js';
import { parseIsoDate } from '../http/encoding.js';
import type { Reply } from '../http/reply.js';
import type { Headers } from '../http/request.js';
import { LEGAL_HOLD, OBJECT_LOCK, RETENTION } from '../xml/documents.js';
import { malformedXml } from '../xml/shape.js';
import { element, leaf, root } from '../xml/write.js';
import { objectOf } from './object-headers.js';

const MODE = 'x-amz-object-lock-mode';
const UNTIL = 'x-amz-object-lock-retain-until-date';
const HOLD = 'x-amz-object-lock-legal-hold';
const MAX_DAYS = 36_500;
const MAX_YEARS = 100;

const timeText = (timeMs: number): string => new Date(timeMs).toISOString();

function requireObjectLock({ bucket }: BucketCall): void {
  if (bucket.objectLock !== undefined) return;
  throw new S3Error('InvalidRequest', 'Bucket is missing Object Lock Configuration');
}

function retentionOf(call: BucketCall, mode: RetentionMode, until: string) {
  const untilMs = parseIsoDate(until);
  if (untilMs === undefined)
    throw invalidArgument(UNTIL, 'The date must be in ISO 8601, with a zone.');
  if (untilMs > call.services.runtime.clock.wallTimeMs()) return { mode, untilMs };
  throw invalidArgument(UNTIL, 'The retain until date must be in the future.');
}

/** The lock that the headers of a write ask for. */
export function lockOfHeaders(
  call: BucketCall,
  headers: Headers,
  subject: Subject,
): ObjectLock | undefined {
  const mode = headers.get(MODE);
  const until = headers.get(UNTIL);
  const hold = headers.get(HOLD);
  if ((mode ?? until ?? hold) === undefined) return undefined;
  requireObjectLock(call);
  if (hold !== undefined && hold !== 'ON' && hold !== 'OFF') {
    throw invalidArgument(HOLD, `${HOLD} must be ON or OFF.`);
  }
  if (hold !== undefined) authorize(call, 'PutObjectLegalHold', subject);
  const held = hold === undefined ? {} : { hasLegalHold: hold === 'ON' };
  if (mode === undefined && until === undefined) return held;
  if ((mode !== 'GOVERNANCE' && mode !== 'COMPLIANCE') || until === undefined) {
    throw invalidArgument(
      MODE,
      `${MODE} must be GOVERNANCE or COMPLIANCE, and come with ${UNTIL}.`,
    );
  }
  authorize(call, 'PutObjectRetention', subject);
  return { retention: retentionOf(call, mode, until), ...held };
}

export function lockHeaders(call: BucketCall, { lock }: KeyInfo): string[] {
  const { retention, hasLegalHold } = lock ?? {};
  const headers: string[] = [];
  if (retention && may(call, 'GetObjectRetention')) {
    headers.push(MODE, retention.mode, UNTIL, timeText(retention.untilMs));
  }
  if (hasLegalHold !== undefined && may(call, 'GetObjectLegalHold')) {
    headers.push(HOLD, hasLegalHold ? 'ON' : 'OFF');
  }
  return headers;
}

/** Tools send the header with every deletion, so without the right it merely has no effect. */
export function bypassesGovernance(call: BucketCall, subject?: Subject): true | undefined {
  const header = call.request.headers.get('x-amz-bypass-governance-retention');
  const isAsked = call.bucket.objectLock !== undefined && header?.toLowerCase() === 'true';
  return (isAsked && may(call, 'BypassGovernanceRetention', subject)) || undefined;
}

export function getObjectLockConfiguration({ bucket: { objectLock } }: BucketCall): Reply {
  if (objectLock === undefined) {
    const message = 'Object Lock configuration does not exist for this bucket';
    throw new S3Error('ObjectLockConfigurationNotFoundError', message);
  }
  const { mode, days, years } = objectLock.defaultRetention ?? {};
  const retention = element(
    'DefaultRetention',
    leaf('Mode', mode),
    leaf('Days', days),
    leaf('Years', years),
  );
  const rule = mode === undefined ? '' : element('Rule', retention);
  return { xml: root('ObjectLockConfiguration', leaf('ObjectLockEnabled', 'Enabled'), rule) };
}

export async function putObjectLockConfiguration(call: BucketCall): Promise<Reply> {
  const rule = (await readXml(call, OBJECT_LOCK)).Rule?.DefaultRetention;
  const { Days: days, Years: years } = rule ?? {};
  if (rule && (days === undefined) === (years === undefined)) {
    throw malformedXml('a DefaultRetention has either Days or Years');
  }
  if ((days ?? years ?? 1) < 1 || (days ?? 0) > MAX_DAYS || (years ?? 0) > MAX_YEARS) {
    const message = `A retention lasts 1 to ${MAX_DAYS} days, or 1 to ${MAX_YEARS} years.`;
    throw new S3Error('InvalidRetentionPeriod', message);
  }
  const objectLock = rule ? { defaultRetention: compact({ mode: rule.Mode, days, years }) } : {};
  await changeBucket(call, 'object lock', { objectLock });
  return {};
}

function lockOf(call: BucketCall): ObjectLock {
  requireObjectLock(call);
  return objectOf(call).lock ?? {};
}

const noLock = (): S3Error =>
  new S3Error(
    'NoSuchObjectLockConfiguration',
    'The specified object does not have a ObjectLock configuration',
  );

export function getObjectRetention(call: BucketCall): Reply {
  const { retention } = lockOf(call);
  if (retention === undefined) throw noLock();
  const until = leaf('RetainUntilDate', timeText(retention.untilMs));
  return { xml: root('Retention', leaf('Mode', retention.mode), until) };
}

export function getObjectLegalHold(call: BucketCall): Reply {
  const { hasLegalHold } = lockOf(call);
  if (hasLegalHold === undefined) throw noLock();
  return { xml: root('LegalHold', leaf('Status', hasLegalHold ? 'ON' : 'OFF')) };
}

/** It names the very version that was authorized. */
function versionRef(call: BucketCall) {
  requireObjectLock(call);
  return { ...refOf(call), key: call.request.key, versionId: objectOf(call).versionId };
}

export async function putObjectRetention(call: BucketCall): Promise<Reply> {
  authorizeEarly(call, 'PutObjectRetention');
  const { Mode: mode, RetainUntilDate: until } = await readXml(call, RETENTION);
  const headers = new Map(Object.entries(compact({ [MODE]: mode, [UNTIL]: until })));
  authorize(call, 'PutObjectRetention', { headers });
  const ref = versionRef(call);
  if ((mode === undefined) !== (until === undefined)) {
    throw malformedXml('a Retention has both a Mode and a RetainUntilDate, or neither');
  }
  const retention = mode && until ? retentionOf(call, mode, until) : null;
  const bypasses = bypassesGovernance(call, { headers });
  const args = compact({ ...ref, retention, bypassesGovernance: bypasses });
  await call.om.call('setLock', args);
  return {};
}

export async function putObjectLegalHold(call: BucketCall): Promise<Reply> {
  authorizeEarly(call, 'PutObjectLegalHold');
  const { Status: status } = await readXml(call, LEGAL_HOLD);
  authorize(call, 'PutObjectLegalHold', { headers: new Map([[HOLD, status]]) });
  await call.om.call('setLock', { ...versionRef(call), hasLegalHold: status === 'ON' });
  return {};
}
