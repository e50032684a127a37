/** Asks `decideAccess` about a request, with the actions and keys that `OPERATIONS` gives it. */
import type { Action } from '../model/access/actions.js';
import {
  type ActionKey,
  type ConditionKey,
  isCommonKey,
  parseKey,
  type RequestValues,
} from '../model/access/condition-keys.js';
import {
  type AccessRequest,
  type Decision,
  decideAccess,
  decideDenial,
} from '../model/access/decide.js';
import { needsOf, OPERATION_NAMES } from '../model/access/operations.js';
import { hasAnyPolicy } from '../model/access/principal.js';
import { decideRead } from '../model/access/rights.js';
import { DAY_MS } from '../model/lifecycle.js';
import type { Pairs } from '../model/namespace.js';
import { assertRule } from '../model/rules.js';
import type { Call } from './call.js';
import { S3Error } from './errors.js';
import { parseIsoDate, parsePairs } from './http/encoding.js';
import type { Headers } from './http/request.js';

/** What differs from the request's own bucket, key and object, or is only in its body. */
export interface Subject extends Pick<AccessRequest, 'bucket' | 'key' | 'object' | 'onSteps'> {
  readonly headers?: Headers | undefined;
  readonly tags?: Pairs | undefined;
  /** A key that is here with `undefined` has no value, whatever the headers say. */
  readonly values?: { readonly [Key in ActionKey]?: string | undefined } | undefined;
}

/** By operation and action. */
const KEYS = new Map<string, ReadonlyMap<Action, ReadonlySet<ConditionKey>>>(
  OPERATION_NAMES.map((operation) => [
    operation,
    new Map(needsOf(operation).map(({ action, keys }) => [action, new Set(keys)])),
  ]),
);

export function requestOf(call: Call, action: Action, subject: Subject = {}): AccessRequest {
  const keys = KEYS.get(call.operation)?.get(action);
  assertRule(keys !== undefined, 'S3-72a', 'an operation asks for an action that its row lacks');
  return requestWith(call, action, subject, keys);
}

function requestWith(
  call: Call,
  action: Action,
  subject: Subject,
  keys: ReadonlySet<ConditionKey> | undefined,
): AccessRequest {
  const object = call.object?.isDeleteMarker ? undefined : call.object;
  return {
    bucket: call.bucket,
    key: call.request.key,
    object,
    ...subject,
    principal: call.accessKey,
    action,
    values: valuesOf(call, subject, keys),
    allowsAnonymousWrites: call.services.allowsAnonymousWrites,
  };
}

export function decide(call: Call, action: Action, subject?: Subject): Decision {
  return decideAccess(requestOf(call, action, subject));
}

export function may(call: Call, action: Action, subject?: Subject): boolean {
  return decide(call, action, subject).isAllowed;
}

/** It allows nothing, and only decides how much a refusal may tell. */
export function mayList(call: Call): boolean {
  return decideAccess(requestWith(call, 'ListBucket', {}, undefined)).isAllowed;
}

export function authorize(call: Call, action: Action, subject?: Subject): void {
  const request = requestOf(call, action, subject);
  enforce(decideAccess(request));
  call.rights.add(request);
}

/** Like `authorize`, but whoever may list the bucket learns that the object is missing. */
export function authorizeRead(call: Call, action: Action, subject?: Subject): void {
  const request = requestOf(call, action, subject);
  enforce(decideRead(request));
  call.rights.add(request);
}

/** For an action that the request does not need, but must not get around. */
export function obeyDenial(call: Call, action: Action, subject?: Subject): void {
  const denial = decideDenial(requestOf(call, action, subject));
  if (denial !== undefined) enforce(denial);
}

/**
 * Saves reading the body of a request that is refused whatever it holds. Only a policy asks that.
 */
export function authorizeEarly(call: Call, action: Action): void {
  const { bucket, accessKey } = call;
  if (bucket?.policy === undefined && !(accessKey && hasAnyPolicy(accessKey))) {
    enforce(decide(call, action));
  }
}

export function enforce({ isAllowed, reason }: Decision): void {
  if (!isAllowed) throw new S3Error('AccessDenied', reason);
}

const OF_UPLOAD = new RegExp(
  `^x-amz-(${[
    'acl|grant-.*|storage-class|tagging|object-lock-.*|website-redirect-location',
    'server-side-encryption(-customer-algorithm|-aws-kms-key-id)?',
  ].join('|')})$`,
);

/** The headers that start an upload, by which its parts and its completion are judged too. */
export function uploadValuesOf(headers: Headers): Pairs {
  return [...headers].filter(([name]) => OF_UPLOAD.test(name));
}

/** Such headers have no effect on a part or a completion, so they must not count there either. */
function headersOf({ request, upload }: Call): Headers {
  if (upload === undefined) return request.headers;
  const own = [...request.headers].filter(([name]) => !OF_UPLOAD.test(name));
  return new Map([...own, ...(upload.values ?? [])]);
}

function valuesOf(
  call: Call,
  subject: Subject,
  keys: ReadonlySet<ConditionKey> | undefined,
): RequestValues {
  let { headers, tags } = subject;
  return (name) => {
    const { key, tag } = parseKey(name) ?? {};
    if (key === undefined || !(keys?.has(key) || isCommonKey(key))) return undefined;
    headers ??= headersOf(call);
    if (key === 's3:RequestObjectTagKeys' || key === 's3:RequestObjectTag/') {
      tags ??= parsePairs(headers.get('x-amz-tagging') ?? '');
      if (key === 's3:RequestObjectTagKeys') return tags.map(([one]) => one);
      return tags.flatMap(([one, value]) => (one === tag ? [value] : []));
    }
    const given: Partial<Record<ConditionKey, string | undefined>> = subject.values ?? {};
    const value = key in given ? given[key] : requestValue(call, headers, key);
    return value === undefined ? undefined : [value];
  };
}

type Sender = Pick<Call, 'request' | 'client' | 'signing' | 'timeMs' | 'operation'>;

/** For a request that is not one of S3. */
export function commonValuesOf(call: Sender): RequestValues {
  return (name) => {
    const key = parseKey(name)?.key;
    const value =
      key && isCommonKey(key) ? requestValue(call, call.request.headers, key) : undefined;
    return value === undefined ? undefined : [value];
  };
}

function requestValue(call: Sender, headers: Headers, key: ConditionKey): string | undefined {
  const { request, client, signing, timeMs } = call;
  const name = key.slice(key.indexOf(':') + 1);
  switch (key) {
    case 'aws:CurrentTime':
      return new Date(timeMs).toISOString();
    case 'aws:EpochTime':
      return `${Math.floor(timeMs / 1000)}`;
    case 'aws:SourceIp':
      return client().address;
    case 'aws:SecureTransport':
      return `${client().isSecure}`;
    case 'aws:Referer':
      return request.headers.get('referer');
    case 'aws:UserAgent':
      return request.headers.get('user-agent');
    case 's3:prefix':
    case 's3:delimiter':
    case 's3:max-keys':
      return request.query.get(name);
    case 's3:VersionId':
      return request.query.get('versionId');
    case 's3:ObjectCreationOperation':
      return `${!/^(CreateMultipartUpload|UploadPart(Copy)?)$/.test(call.operation)}`;
    case 's3:x-amz-content-sha256':
      // The signature of a form covers only its fields.
      return (call.operation === 'PostObject' ? headers : request.headers).get(name);
    case 's3:authType':
      return signing?.authType;
    case 's3:signatureversion':
      return signing?.version;
    case 's3:signatureAge':
      return signing?.timeMs === undefined ? undefined : `${timeMs - signing.timeMs}`;
    case 's3:object-lock-mode':
    case 's3:object-lock-legal-hold':
      return headers.get(`x-amz-${name}`);
    case 's3:object-lock-retain-until-date':
    case 's3:object-lock-remaining-retention-days': {
      const untilMs = parseIsoDate(headers.get('x-amz-object-lock-retain-until-date') ?? '');
      if (untilMs === undefined) return undefined;
      const days = Math.ceil((untilMs - timeMs) / DAY_MS);
      return key.endsWith('days') ? `${days}` : new Date(untilMs).toISOString();
    }
    default:
      return /^(x-amz|if)-/.test(name) ? headers.get(name) : undefined;
  }
}
