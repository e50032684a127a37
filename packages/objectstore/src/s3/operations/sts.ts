/** The calls of Amazon's STS that clients of a store use. They come as a form to the root. */
import { hash } from 'node:crypto';
import { NEEDS_CREDENTIALS } from '../../model/access/decide.js';
import { parseNewPolicy } from '../../model/access/new-policies.js';
import { isStoreError } from '../../model/errors.js';
import { S3_VOLUME } from '../../model/namespace.js';
import { CURRENT } from '../../rpc/api/om-api.js';
import { verifyWith } from '../auth/credentials.js';
import { readCredentials } from '../auth/index.js';
import {
  authenticate,
  createSession,
  MAX_SESSION_POLICY_BYTES,
  readSession,
} from '../auth/sessions.js';
import { readBody } from '../body/transfer.js';
import type { Call, CallerKey } from '../call.js';
import { notImplemented, S3Error } from '../errors.js';
import { isoDate, parsePairs } from '../http/encoding.js';
import type { Reply } from '../http/reply.js';
import type { S3Request } from '../http/request.js';
import { element, leaf } from '../xml/write.js';

const NAMESPACE = 'https://sts.amazonaws.com/doc/2011-06-15/';
const MAX_FORM_BYTES = 4 * MAX_SESSION_POLICY_BYTES;
const MIN_SECONDS = 900;
const DEFAULT_SECONDS = 3600;
const MAX_SECONDS = 7 * 86_400;
/** These only name the session or the role. There are no roles: a session has its key's rights. */
const NAMES =
  /^(Action|Version|Role(Arn|SessionName)|ExternalId|SourceIdentity|(Transitive)?Tag.*)$/;

export function isStsRequest({ method, bucket, query, headers }: S3Request): boolean {
  const isForm =
    method === 'POST' && /x-www-form-urlencoded/i.test(headers.get('content-type') ?? '');
  return bucket === undefined && (isForm || query.has('Action'));
}

/** The body is read first, because its hash is signed and is in no header. */
export async function serveSts(call: Call): Promise<Reply> {
  const { request, services, exchange } = call;
  const body = await readBody(call, { maxBytes: MAX_FORM_BYTES });
  const pairs = [...request.pairs, ...parsePairs(body.toString('latin1'))];
  const parameters = new Map(pairs);
  if (parameters.size < pairs.length) throw invalid('A parameter has two values.');
  const action = parameters.get('Action') ?? '';
  if (!/^(AssumeRole|GetSessionToken|GetCallerIdentity)$/.test(action)) {
    throw notImplemented(`the action ${JSON.stringify(action.slice(0, 64))} of STS or IAM`);
  }
  const credentials = readCredentials(request, hash('sha256', body));
  if (credentials === undefined) throw new S3Error('AccessDenied', NEEDS_CREDENTIALS);
  const { accessKeyId: id, headers } = credentials;
  const session = readSession(id, headers.get('x-amz-security-token'));
  const args = { volume: S3_VOLUME, accessKeyId: session?.parentId ?? id, ...CURRENT };
  const { accessKey } = await services.om.call('lookup', args);
  const nowMs = services.runtime.clock.wallTimeMs();
  const [caller] = authenticate(id, { accessKey, session }, nowMs, (secret) =>
    verifyWith(secret, (one) => credentials.verify(one, nowMs)),
  );
  call.accessKey = caller;
  const { user } = caller;
  const arn = leaf('Arn', `arn:aws:iam:::user/${user}`);
  const result =
    action === 'GetCallerIdentity'
      ? [arn, leaf('UserId', user), leaf('Account', user)]
      : [credentialsXml(call, caller, parameters)];
  if (action === 'AssumeRole')
    result.push(element('AssumedRoleUser', arn, leaf('AssumedRoleId', user)));
  const metadata = element('ResponseMetadata', leaf('RequestId', exchange.id));
  const content = element(`${action}Result`, result) + metadata;
  return { xml: `<${action}Response xmlns="${NAMESPACE}">${content}</${action}Response>` };
}

const invalid = (message: string): S3Error => new S3Error('ValidationError', message);

function credentialsXml(
  call: Call,
  caller: CallerKey,
  parameters: ReadonlyMap<string, string>,
): string {
  if (caller.isSession) {
    throw new S3Error(
      'AccessDenied',
      'Temporary credentials cannot get others. Use an access key.',
    );
  }
  for (const name of parameters.keys()) {
    if (NAMES.test(name) || /^(Policy|DurationSeconds|X-Amz-.*)$/.test(name)) continue;
    throw notImplemented(`the parameter ${JSON.stringify(name.slice(0, 64))} of STS`);
  }
  const text = parameters.get('DurationSeconds') ?? `${DEFAULT_SECONDS}`;
  if (!/^\d+$/.test(text) || +text < MIN_SECONDS || +text > MAX_SECONDS) {
    throw invalid(`DurationSeconds must be from ${MIN_SECONDS} to ${MAX_SECONDS}.`);
  }
  const { clock, random } = call.services.runtime;
  const expiresMs = clock.wallTimeMs() + 1000 * Number(text);
  const policy = checkedPolicy(parameters.get('Policy'));
  const { id, secret, token } = createSession(caller, { expiresMs, policy }, random);
  const keys = leaf('AccessKeyId', id) + leaf('SecretAccessKey', secret);
  return element(
    'Credentials',
    keys,
    leaf('SessionToken', token),
    leaf('Expiration', isoDate(expiresMs)),
  );
}

function checkedPolicy(policy: string | undefined): string | undefined {
  if (policy === undefined) return undefined;
  if (Buffer.byteLength(policy) > MAX_SESSION_POLICY_BYTES) {
    const message = `The policy of a session may have ${MAX_SESSION_POLICY_BYTES} bytes.`;
    throw new S3Error('PackedPolicyTooLarge', message);
  }
  try {
    parseNewPolicy(policy);
    return policy;
  } catch (cause) {
    if (!isStoreError(cause)) throw cause;
    throw new S3Error('MalformedPolicyDocument', cause.message);
  }
}

export function stsErrorReply({ code, message, status }: S3Error, requestId: string): Reply {
  const type = leaf('Type', status < 500 ? 'Sender' : 'Receiver');
  const error = element('Error', type, leaf('Code', code), leaf('Message', message));
  const content = error + leaf('RequestId', requestId);
  return { status, xml: `<ErrorResponse xmlns="${NAMESPACE}">${content}</ErrorResponse>` };
}
