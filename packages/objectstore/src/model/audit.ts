/** The records of the audit log. They have the shape of MinIO's, with some fields of our own. */
import { isStoreError } from './errors.js';

/**
 * How an action has reached the store. `admin` is `mc admin`, and `client` includes our commands.
 * `store` marks a note of the audit log itself.
 */
export type AuditWay =
  | 's3'
  | 'sts'
  | 'admin'
  | 'console'
  | 'client'
  | 'ozone'
  | 'lifecycle'
  | 'store';

/** What an action does. A `deletion` may also be that of a bucket, a snapshot, a key or a user. */
export type AuditKind = 'deletion' | 'change' | 'read' | 'signIn';

/** One of several objects that an action names. */
export interface AuditedObject {
  /** The object's key. */
  readonly objectName: string;
  /** The version, if the action names one. */
  readonly versionId?: string | undefined;
  /** The error's code, if the action has failed for this object alone. */
  readonly error?: string | undefined;
}

/** What was asked for in an audit record, and the reply. */
export interface AuditedCall {
  /** The action, such as `PutObject`. S3's actions have the names that MinIO gives them. */
  readonly name: string;
  /** `BUCKET`, or `/VOLUME/BUCKET` outside the volume of S3. */
  readonly bucket?: string | undefined;
  /** The key of the one object that the action names. */
  readonly object?: string | undefined;
  /** The version of `object`, if the action names one. */
  readonly versionId?: string | undefined;
  /** Each object of an action on several. */
  readonly objects?: readonly AuditedObject[] | undefined;
  /** The text of `statusCode`, such as `OK` or `Forbidden`. */
  readonly status: string;
  /** The HTTP status. A protocol without one gets the status that is closest to its result. */
  readonly statusCode: number;
  /** The bytes of the request's body, over S3. */
  readonly rx?: number | undefined;
  /** The bytes of the reply's body, over S3. */
  readonly tx?: number | undefined;
  /** How long the action took, such as `1500000ns`. */
  readonly timeToResponse: string;
  /** The same without its unit. */
  readonly timeToResponseInNS: string;
}

/** One action of a user, or one step of a lifecycle rule. */
export interface AuditRecord {
  /** The version of this format. */
  readonly version: '1';
  /** The id of the cluster. */
  readonly deploymentid: string;
  /** When the action ended, in ISO 8601 and UTC. */
  readonly time: string;
  /** `ilm:expiry` for the work of a lifecycle rule, and otherwise empty. */
  readonly event: string;
  /** `ilm:expiry` for the work of a lifecycle rule, and otherwise `incoming`. */
  readonly trigger: string;
  /** What the action does. */
  readonly kind: AuditKind;
  /** How the action has reached the store. */
  readonly via: AuditWay;
  /** The address of the node that has served the action. */
  readonly node: string;
  /** The action, its objects and its status. */
  readonly api: AuditedCall;
  /** The error's code, if the action was refused or has failed. */
  readonly error?: string | undefined;
  /** The user. Absent without valid credentials. With `client` and `ozone` it is only a claim. */
  readonly user?: string | undefined;
  /** The id of the access key or session. Without `user`, a stored key that was used in vain. */
  readonly accessKey?: string | undefined;
  /** The user, if `accessKey` has another name. */
  readonly parentUser?: string | undefined;
  /** The caller's IP address. Only a trusted proxy can name another than its own. */
  readonly remotehost?: string | undefined;
  /** The id of the request, which S3 also sends as `x-amz-request-id`. */
  readonly requestID?: string | undefined;
  /** The header `User-Agent`. */
  readonly userAgent?: string | undefined;
  /** The path of an S3 request, as it was sent. */
  readonly requestPath?: string | undefined;
  /** The header `Host` of an S3 request. */
  readonly requestHost?: string | undefined;
  /** The parameters that name the subject of an S3 request. A signature is never among them. */
  readonly requestQuery?: Readonly<Record<string, string>> | undefined;
  /** Further facts, such as the `source` of a copy, or the `name` of a user who was changed. */
  readonly tags?: Readonly<Record<string, string>> | undefined;
}

/** What a front end knows of an action. */
export interface AuditEvent
  extends Pick<AuditedCall, 'name' | 'bucket' | 'object' | 'versionId' | 'objects' | 'statusCode'>,
    Pick<AuditedCall, 'rx' | 'tx'>,
    Pick<AuditRecord, 'via' | 'error' | 'user' | 'accessKey' | 'remotehost' | 'requestID'>,
    Pick<AuditRecord, 'userAgent' | 'requestPath' | 'requestHost' | 'requestQuery' | 'tags'> {
  readonly durationMs: number;
}

/** Takes the event of each action. It never throws, and never waits. */
export type Audit = (event: AuditEvent) => void;

/** Recent records are kept apart by this, so that a flood of one class pushes out no other. */
export type AuditClass = AuditKind | 'failure';

/** A record as one line of JSON, without its line feed. */
export interface AuditLine {
  readonly line: string;
  readonly class: AuditClass;
}

/** A refused request may have names of any length. No valid name is as long as this. */
const MAX_TEXT = 4096;
const MAX_USER_AGENT = 256;

const STATUS_TEXTS: Readonly<Record<number, string>> = {
  200: 'OK',
  201: 'Created',
  204: 'No Content',
  206: 'Partial Content',
  303: 'See Other',
  304: 'Not Modified',
  400: 'Bad Request',
  401: 'Unauthorized',
  403: 'Forbidden',
  404: 'Not Found',
  405: 'Method Not Allowed',
  409: 'Conflict',
  412: 'Precondition Failed',
  416: 'Requested Range Not Satisfiable',
  429: 'Too Many Requests',
  499: 'Client Closed Request',
  500: 'Internal Server Error',
  501: 'Not Implemented',
  503: 'Service Unavailable',
};

const KINDS: readonly (readonly [AuditKind, RegExp])[] = [
  ['signIn', /^(Login|Logout|AssumeRole|GetSessionToken|Sts$|(Begin|Finish)?SignIn)/],
  // The removal of a setting is a change.
  ['change', /^Delete(Bucket.|ObjectTagging|PublicAccessBlock)|^RemoveAcl/],
  ['deletion', /^(Delete|Remove|Revoke|Dismiss|Discard|Purge|ILMExpiry|Empty(Trash|Bucket))/],
  ['read', /^(Get|Head|List|Look[uU]p|Info|Find|Describe|Read|Diff|Check|Explain|Search|Prepare)/],
  ['read', /^(ServerInfo|ServiceList|SnapshotDiff|Metrics|Unknown)/],
];

const MAX_KNOWN_KINDS = 1000;
const knownKinds = new Map<string, AuditKind>();

export function kindOf(name: string): AuditKind {
  const known = knownKinds.get(name);
  if (known !== undefined) return known;
  const kind = KINDS.find(([, names]) => names.test(name))?.[0] ?? 'change';
  if (knownKinds.size < MAX_KNOWN_KINDS) knownKinds.set(name, kind);
  return kind;
}

/** JSON leaves these characters as they are, and a terminal would obey them. */
export const jsonLine = (value: unknown): string =>
  JSON.stringify(value).replace(
    /[\x7f-\x9f\u2028-\u202e\u2066-\u2069]/g,
    (one) => `\\u${one.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );

const clipped = (text: string | undefined, most = MAX_TEXT): string | undefined =>
  text === undefined || text.length <= most ? text : `${text.slice(0, most)}...`;

export interface AuditOrigin {
  readonly clusterId: string;
  readonly node: string;
  readonly timeMs: number;
}

export function auditLineOf(event: AuditEvent, origin: AuditOrigin): AuditLine {
  const { name, via, statusCode, error, user, accessKey } = event;
  const kind = kindOf(name);
  const nanoseconds = `${Math.max(0, Math.round(event.durationMs * 1e6))}`;
  const record: AuditRecord = {
    version: '1',
    deploymentid: origin.clusterId,
    time: new Date(origin.timeMs).toISOString(),
    event: via === 'lifecycle' ? 'ilm:expiry' : '',
    trigger: via === 'lifecycle' ? 'ilm:expiry' : 'incoming',
    kind,
    via,
    node: origin.node,
    api: {
      name,
      bucket: clipped(event.bucket),
      object: clipped(event.object),
      versionId: clipped(event.versionId),
      objects: event.objects,
      status: STATUS_TEXTS[statusCode] ?? `${statusCode}`,
      statusCode,
      rx: event.rx,
      tx: event.tx,
      timeToResponse: `${nanoseconds}ns`,
      timeToResponseInNS: nanoseconds,
    },
    error,
    user: clipped(user),
    accessKey,
    parentUser: accessKey === undefined || accessKey === user ? undefined : user,
    remotehost: event.remotehost,
    requestID: event.requestID,
    userAgent: clipped(event.userAgent, MAX_USER_AGENT),
    requestPath: clipped(event.requestPath),
    requestHost: clipped(event.requestHost, MAX_USER_AGENT),
    requestQuery: event.requestQuery,
    tags: event.tags,
  };
  const { objects = [] } = event;
  const isRefused = objects.length > 0 && objects.every((one) => one.error !== undefined);
  return { line: jsonLine(record), class: error !== undefined || isRefused ? 'failure' : kind };
}

/** The named members of `source` as texts, apart from objects and empty ones. Undefined if none. */
export function textsOf(
  source: object,
  names: readonly string[],
): Record<string, string> | undefined {
  const isPlain = (one: unknown): boolean => typeof one !== 'object' && one !== undefined;
  let texts: Record<string, string> | undefined;
  for (const name of names) {
    const value: unknown = source instanceof Map ? source.get(name) : Reflect.get(source, name);
    const text = value === undefined ? '' : [value].flat().filter(isPlain).join();
    if (text !== '') texts = Object.assign(texts ?? {}, { [name]: clipped(text) });
  }
  return texts;
}

/** The result of a call that has no HTTP status. */
export function outcomeOf(failure: unknown): Pick<AuditEvent, 'statusCode' | 'error'> {
  if (failure === undefined) return { statusCode: 200 };
  const error = isStoreError(failure) ? failure.reason : 'Internal';
  if (error.startsWith('NoSuch')) return { statusCode: 404, error };
  const codes: Record<string, number> = { AccessDenied: 403, Internal: 500, Unavailable: 503 };
  return { statusCode: codes[error] ?? 400, error };
}

/** The IP address in `HOST:PORT`, or in an address alone, with IPv4 in its usual form. */
export const hostOfPeer = (address: string | undefined): string | undefined =>
  address
    ?.replace(/^\[(.*)\]:\d+$|^((?:::ffff:)?[\d.]+):\d+$/, '$1$2')
    .replace(/^::ffff:(?=\d+\.)/, '');
