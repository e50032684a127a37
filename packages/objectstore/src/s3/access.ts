/** Asks `decideAccess` about a request. */
import type { Action } from '../model/access/actions.js';
import { HEADER_KEYS, type RequestValues, TAG_KEY } from '../model/access/condition-keys.js';
import { type AccessRequest, type Decision, decideAccess } from '../model/access/decide.js';
import { decideRead } from '../model/access/rights.js';
import { DAY_MS } from '../model/lifecycle.js';
import type { Pairs } from '../model/namespace.js';
import type { Call } from './call.js';
import { S3Error } from './errors.js';
import { parseIsoDate, parsePairs } from './http/encoding.js';
import type { Headers } from './http/request.js';

/** What differs from the request's own bucket, key and object, or is only in its body. */
export interface Subject extends Pick<AccessRequest, 'bucket' | 'key' | 'object'> {
  readonly headers?: Headers | undefined;
  readonly tags?: Pairs | undefined;
  /** By lower-case condition key. */
  readonly values?: Readonly<Record<string, string | undefined>> | undefined;
}

function requestOf(call: Call, action: Action, subject: Subject): AccessRequest {
  const object = call.object?.isDeleteMarker ? undefined : call.object;
  return {
    bucket: call.bucket,
    key: call.request.key,
    object,
    ...subject,
    principal: call.accessKey,
    action,
    values: valuesOf(call, subject),
    allowsAnonymousWrites: call.services.allowsAnonymousWrites,
  };
}

export function decide(call: Call, action: Action, subject: Subject = {}): Decision {
  return decideAccess(requestOf(call, action, subject));
}

export function may(call: Call, action: Action, subject?: Subject): boolean {
  return decide(call, action, subject).isAllowed;
}

export function authorize(call: Call, action: Action, subject?: Subject): void {
  enforce(decide(call, action, subject));
}

/** Like `authorize`, but whoever may list the bucket learns that the object is missing. */
export function authorizeRead(call: Call, action: Action, subject: Subject = {}): void {
  enforce(decideRead(requestOf(call, action, subject)));
}

/**
 * Saves reading the body of a request that is refused whatever it holds. Only a policy asks that.
 */
export function authorizeEarly(call: Call, action: Action): void {
  const { bucket, accessKey } = call;
  if ((bucket?.policy ?? accessKey?.policy ?? accessKey?.sessionPolicy) === undefined)
    authorize(call, action);
}

function enforce({ isAllowed, reason }: Decision): void {
  if (!isAllowed) throw new S3Error('AccessDenied', reason);
}

/** The headers that start an upload, by which its parts and its completion are judged too. */
export function uploadValuesOf(headers: Headers): Pairs {
  const kept = /^x-amz-(acl|grant-.*|storage-class|tagging|object-lock-.*)$/;
  const encryption = /^x-amz-server-side-encryption(-customer-algorithm)?$/;
  return [...headers].filter(([name]) => kept.test(name) || encryption.test(name));
}

function valuesOf(call: Call, { headers: given, tags, values }: Subject): RequestValues {
  return (key) => {
    const lower = key.toLowerCase();
    const started = call.upload?.values;
    const headers =
      given ?? (started ? new Map([...call.request.headers, ...started]) : call.request.headers);
    const tagsOfRequest = (): Pairs => tags ?? parsePairs(headers.get('x-amz-tagging') ?? '');
    if (lower === 's3:requestobjecttagkeys') return tagsOfRequest().map(([name]) => name);
    const [, , tag] = TAG_KEY.exec(key) ?? [];
    const value =
      tag === undefined
        ? (values?.[lower] ?? headerValue(call, headers, lower) ?? requestValue(call, lower))
        : tagsOfRequest().find(([name]) => name === tag)?.[1];
    return value === undefined ? undefined : [value];
  };
}

function headerValue({ services }: Call, headers: Headers, key: string): string | undefined {
  const name = key.slice('s3:'.length);
  if (HEADER_KEYS.includes(name)) return headers.get(name);
  if (name !== 'object-lock-remaining-retention-days') {
    return name.startsWith('object-lock-') ? headers.get(`x-amz-${name}`) : undefined;
  }
  const untilMs = parseIsoDate(headers.get('x-amz-object-lock-retain-until-date') ?? '');
  const nowMs = services.runtime.clock.wallTimeMs();
  return untilMs === undefined ? undefined : `${Math.ceil((untilMs - nowMs) / DAY_MS)}`;
}

function requestValue(call: Call, key: string): string | undefined {
  const { request, client, signing } = call;
  const nowMs = call.services.runtime.clock.wallTimeMs();
  switch (key) {
    case 'aws:currenttime':
      return new Date(nowMs).toISOString();
    case 'aws:epochtime':
      return `${Math.floor(nowMs / 1000)}`;
    case 'aws:sourceip':
      return client().address;
    case 'aws:securetransport':
      return `${client().isSecure}`;
    case 'aws:referer':
      return request.headers.get('referer');
    case 'aws:useragent':
      return request.headers.get('user-agent');
    case 's3:prefix':
    case 's3:delimiter':
    case 's3:max-keys':
      // Only a listing uses them. A read of an object ignores them, and must gain nothing by one.
      return request.key === '' ? request.query.get(key.slice('s3:'.length)) : undefined;
    case 's3:versionid':
      return request.query.get('versionId');
    case 's3:objectcreationoperation': {
      const isPart = request.query.has('uploadId') && request.method === 'PUT';
      return `${!isPart && !request.query.has('uploads')}`;
    }
    case 's3:authtype':
      return signing?.authType;
    case 's3:signatureversion':
      return signing?.version;
    case 's3:signatureage':
      return signing?.timeMs === undefined ? undefined : `${nowMs - signing.timeMs}`;
    default:
      return undefined;
  }
}
