/** The calls of Amazon's STS that clients of a store use. They come as a form to the root. */

import { hash } from 'node:crypto';
import {
  createSession,
  MAX_SESSION_POLICY_BYTES,
  type SessionTerms,
} from '../../client/access/sessions.js';
import { NEEDS_CREDENTIALS } from '../../model/access/decide.js';
import { parseNewPolicy } from '../../model/access/new-policies.js';
import {
  MAX_SESSION_SECONDS,
  MAX_TOKEN_BYTES,
  MIN_SESSION_SECONDS,
} from '../../model/access/providers.js';
import { withoutStraySpace } from '../../model/credentials.js';
import { isStoreError } from '../../model/errors.js';
import { S3_VOLUME } from '../../model/namespace.js';
import { CURRENT } from '../../rpc/api/om-api.js';
import { verifyWith } from '../auth/credentials.js';
import { readCredentials } from '../auth/index.js';
import { authenticate, readSession } from '../auth/sessions.js';
import { readBody } from '../body/transfer.js';
import type { Call, CallerKey } from '../call.js';
import { notImplemented, S3Error } from '../errors.js';
import { isoDate, parsePairs } from '../http/encoding.js';
import type { Reply } from '../http/reply.js';
import type { S3Request } from '../http/request.js';
import { element, leaf } from '../xml/write.js';

const NAMESPACE = 'https://sts.amazonaws.com/doc/2011-06-15/';
const MAX_FORM_BYTES = 4 * MAX_SESSION_POLICY_BYTES + 2 * MAX_TOKEN_BYTES;
const DEFAULT_SECONDS = 3600;
const WITH_TOKEN = 'AssumeRoleWithWebIdentity';
const TERMS = /^(Policy|DurationSeconds|WebIdentity(Access)?Token|X-Amz-.*)$/;
/** These only name the session or the role. A session has the rights of its key or its token. */
const NAMES =
  /^(Action|Version|Role(Arn|SessionName)|ExternalId|SourceIdentity|(Transitive)?Tag.*)$/;

export function isStsRequest({ method, bucket, query, headers }: S3Request): boolean {
  const isForm =
    method === 'POST' && /x-www-form-urlencoded/i.test(headers.get('content-type') ?? '');
  return bucket === undefined && (isForm || query.has('Action'));
}

type Parameters = ReadonlyMap<string, string>;

/** The body is read first, because its hash is signed and is in no header. */
export async function serveSts(call: Call): Promise<Reply> {
  const body = await readBody(call, { maxBytes: MAX_FORM_BYTES });
  const pairs = [...call.request.pairs, ...parsePairs(body.toString('latin1'))];
  const parameters = new Map(pairs);
  if (parameters.size < pairs.length) throw invalid('A parameter has two values.');
  const action = parameters.get('Action') ?? '';
  if (action !== WITH_TOKEN && !/^(AssumeRole|GetSessionToken|GetCallerIdentity)$/.test(action)) {
    throw notImplemented(`the action ${JSON.stringify(action.slice(0, 64))} of STS or IAM`);
  }
  if (call.notes) call.notes.name = action;
  const result =
    action === WITH_TOKEN
      ? await resultForToken(call, parameters)
      : resultForKey(call, await signerOf(call, body), parameters);
  const metadata = element('ResponseMetadata', leaf('RequestId', call.exchange.id));
  const content = element(`${action}Result`, result) + metadata;
  return { xml: `<${action}Response xmlns="${NAMESPACE}">${content}</${action}Response>` };
}

const invalid = (message: string): S3Error => new S3Error('ValidationError', message);
const arnXml = (user: string): string => leaf('Arn', `arn:aws:iam:::user/${user}`);
const roleXml = (user: string): string =>
  element('AssumedRoleUser', arnXml(user), leaf('AssumedRoleId', user));

async function signerOf(call: Call, body: Buffer): Promise<CallerKey> {
  const { request, services } = call;
  const credentials = readCredentials(request, hash('sha256', body));
  if (credentials === undefined) throw new S3Error('AccessDenied', NEEDS_CREDENTIALS);
  const { accessKeyId: id, headers } = credentials;
  const session = readSession(id, headers.get('x-amz-security-token'));
  const args = { volume: S3_VOLUME, accessKeyId: session?.parentId ?? id, ...CURRENT };
  const { accessKey } = await services.om.call('lookup', args);
  if (call.notes) call.notes.storedKeyId = accessKey?.id;
  const nowMs = services.runtime.clock.wallTimeMs();
  const [caller] = authenticate(id, { accessKey, session }, nowMs, (secret) =>
    verifyWith(secret, (one) => credentials.verify(one, nowMs)),
  );
  call.accessKey = caller;
  return caller;
}

function resultForKey(call: Call, key: CallerKey, parameters: Parameters): string[] {
  const { user } = key;
  const action = parameters.get('Action');
  if (action === 'GetCallerIdentity')
    return [arnXml(user), leaf('UserId', user), leaf('Account', user)];
  if (key.isSession) {
    throw new S3Error(
      'AccessDenied',
      'Temporary credentials cannot get others. Use an access key.',
    );
  }
  const { seconds = DEFAULT_SECONDS, policy } = termsOf(parameters);
  const expiresMs = call.services.runtime.clock.wallTimeMs() + 1000 * seconds;
  return [
    credentialsXml(call, key, { expiresMs, policy }),
    action === 'AssumeRole' ? roleXml(user) : '',
  ];
}

async function resultForToken(call: Call, parameters: Parameters): Promise<string[]> {
  const { seconds, policy } = termsOf(parameters);
  const token = withoutStraySpace(parameters.get('WebIdentityToken') ?? '');
  if (token === '') throw invalid('Give the token as WebIdentityToken.');
  // The provider may be slow, and requests to S3 must not queue behind it.
  call.exchange.leaveQueue();
  call.held?.release();
  call.held = undefined;
  const { key, expiresMs } = await call.om.call('signInWithToken', {
    token,
    seconds,
    roleArn: parameters.get('RoleArn'),
    accessToken: parameters.get('WebIdentityAccessToken'),
  });
  call.accessKey = key;
  const claimXml = (name: string, claim: string): string => leaf(name, key.claims?.[claim]?.[0]);
  return [
    credentialsXml(call, key, { expiresMs, policy }),
    claimXml('SubjectFromWebIdentityToken', 'sub'),
    roleXml(key.user),
    claimXml('Provider', 'iss'),
    claimXml('Audience', 'aud'),
  ];
}

function termsOf(parameters: Parameters): {
  seconds: number | undefined;
  policy: string | undefined;
} {
  for (const name of parameters.keys()) {
    if (NAMES.test(name) || TERMS.test(name)) continue;
    throw notImplemented(`the parameter ${JSON.stringify(name.slice(0, 64))} of STS`);
  }
  const text = parameters.get('DurationSeconds');
  if (
    text !== undefined &&
    (!/^\d+$/.test(text) || +text < MIN_SESSION_SECONDS || +text > MAX_SESSION_SECONDS)
  ) {
    throw invalid(`DurationSeconds must be from ${MIN_SESSION_SECONDS} to ${MAX_SESSION_SECONDS}.`);
  }
  return {
    seconds: text ? Number(text) : undefined,
    policy: checkedPolicy(parameters.get('Policy')),
  };
}

function credentialsXml(call: Call, key: CallerKey, terms: SessionTerms): string {
  const { id, secret, token } = createSession(key, terms, call.services.runtime.random);
  if (call.notes) call.notes.tags = { createdKey: id };
  const keys = leaf('AccessKeyId', id) + leaf('SecretAccessKey', secret);
  return element(
    'Credentials',
    keys,
    leaf('SessionToken', token),
    leaf('Expiration', isoDate(terms.expiresMs)),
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
