/** Describes each request that the console has served, for the store's audit log. */
import type { Outcome } from '../server/app.js';
import type { Call, Connection } from '../server/call.js';

/** A request that the console has answered. It holds no secret. */
export interface ServedRequest {
  /** What the user has asked for, such as `DeleteObject`. */
  readonly action: string;
  /** The names in the request, such as `bucket`, `key` and `versionId`. */
  readonly subject: Readonly<Record<string, string>>;
  /** The HTTP status. It is 499 if the browser has left before the end of the reply. */
  readonly status: number;
  /** The reason, if the request was refused or has failed. */
  readonly error: string | undefined;
  readonly durationMs: number;
  /** The very object that the store's other methods have got for this request. */
  readonly connection: Connection;
}

type Input = Call['input'];

const capitalized = (word: unknown): string | undefined =>
  typeof word === 'string' ? word.replace(/^./, (first) => first.toUpperCase()) : undefined;
const byAction = (fallback: string) => (input: Input) => capitalized(input['action']) ?? fallback;

const BATCHES = new Map<unknown, string>([
  ['undelete', 'UndeleteObjects'],
  ['empty', 'EmptyBucket'],
]);

/** Null marks what a page asks for by itself. Only its refusal is reported. */
export const ACTIONS: Readonly<Record<string, string | null | ((input: Input) => string)>> = {
  'GET /api/info': null,
  'GET /api/providers': null,
  'GET /api/session': null,
  'GET /api/store/status': null,
  'GET /api/store/endpoint': null,
  'GET /api/store/finding': null,
  'GET /api/store/redundancies': null,
  'POST /api/session': 'Login',
  'DELETE /api/session': 'Logout',
  'POST /api/sign-in': 'BeginSignIn',
  'POST /api/sign-in/reply': 'SignIn',
  'POST /api/store/actions': ({ action }) =>
    action === 'remove' ? 'RemoveNode' : (capitalized(action) ?? 'ChangeCluster'),
  'GET /api/store/audit': 'SearchAudit',
  'GET /api/store/buckets': 'ListBuckets',
  'POST /api/store/buckets': 'PutBucket',
  'DELETE /api/store/buckets': 'DeleteBucket',
  'GET /api/store/objects': 'ListObjectsV2',
  'POST /api/store/objects': ({ action }) => BATCHES.get(action) ?? 'DeleteMultipleObjects',
  'GET /api/store/object': 'HeadObject',
  'POST /api/store/object': (input) =>
    `${byAction('Change')(input)}Object`.replace(/^Set(.*)Object$/, 'PutObject$1'),
  'PUT /api/store/object': 'PutObject',
  'DELETE /api/store/object': 'DeleteObject',
  'GET /api/store/replicas': null,
  'POST /api/store/downloads': 'PrepareDownload',
  'POST /api/store/archives': 'PrepareArchive',
  'POST /api/store/previews': 'PreparePreview',
  'POST /api/store/shares': 'ShareObject',
  'GET /api/store/content': ({ names }) => (names ? 'GetArchive' : 'GetObject'),
  'GET /api/store/shared': 'GetSharedObject',
  'GET /api/store/settings': 'GetBucketSettings',
  'POST /api/store/settings': 'PutBucketSettings',
  'GET /api/store/snapshots': 'ListSnapshots',
  'GET /api/store/changes': 'DiffSnapshots',
  'POST /api/store/snapshots': (input) => `${byAction('Change')(input)}Snapshot`,
  'GET /api/store/keys': 'ListAccessKeys',
  'POST /api/store/keys': 'CreateAccessKey',
  'DELETE /api/store/keys': 'RevokeAccessKey',
  'GET /api/store/users': 'ListUsers',
  'POST /api/store/users': byAction('ChangeUser'),
  'GET /api/store/groups': 'ListGroups',
  'GET /api/store/policies': 'ListPolicies',
  'GET /api/store/policy': 'GetPolicy',
  'POST /api/store/policy-checks': 'CheckPolicy',
  'POST /api/store/explanations': 'ExplainAccess',
  'GET /api/store/accounts': 'ListServiceAccounts',
  'POST /api/store/accounts': 'AddServiceAccount',
};

/** Only these are reported, because others hold secrets. */
const NAMES = `bucket key versionId path prefix names to name id user node provider policies groups
  disabled isAdmin buckets seconds`.split(/\s+/);

function subjectOf(route: string, input: Input): Record<string, string> {
  // What was typed as the access key may be the secret.
  if (route === 'POST /api/session') return {};
  const entries = NAMES.flatMap((name) => {
    const text = `${input[name] ?? ''}`;
    return text === ''
      ? []
      : [[route.endsWith('/buckets') && name === 'name' ? 'bucket' : name, text]];
  });
  const change = (input['change'] as Input | undefined)?.['action'];
  return Object.fromEntries(change ? [...entries, ['change', change]] : entries);
}

/** Undefined for a request that is no action of a user. */
export function servedOf(
  call: Call,
  { status, error, durationMs }: Outcome,
): ServedRequest | undefined {
  const route = `${call.request.method} ${call.path}`;
  const named = ACTIONS[route];
  const isRoutine = named === null && status !== 403;
  if (isRoutine || !call.path.startsWith('/api/')) return undefined;
  const action = typeof named === 'function' ? named(call.input) : (named ?? 'Unknown');
  const subject = {
    ...subjectOf(route, call.input),
    ...(!named && { route: route.slice(0, 200) }),
  };
  return { action, subject, status, error, durationMs, connection: call.connection };
}
