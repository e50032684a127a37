import { createHmac, hash } from 'node:crypto';
import { S3Error } from '../errors.js';
import { parseHttpDate, toHeaderBytes, uriDecode, uriEncode } from '../http/encoding.js';
import type { Headers, S3Request } from '../http/request.js';
import {
  type ChunkVerifier,
  checkExpiry,
  checkSkew,
  isSameSignature,
  MAX_SKEW_MS,
  missingDate,
  type RequestCredentials,
  signatureMismatch,
} from './credentials.js';

export const ALGORITHM = 'AWS4-HMAC-SHA256';
const EMPTY_SHA256 = 'e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855';
const MAX_EXPIRES_SECONDS = 604_800;
const MAX_CACHED_KEYS = 1024;
const MAX_CACHED_LENGTH = 1024;

export interface Credential {
  readonly accessKeyId: string;
  /** `date/region/s3/aws4_request`. */
  readonly scope: string;
}

/** The list of the signed headers, as it was sent and as its names. */
interface SignedHeaders {
  readonly text: string;
  readonly names: readonly string[];
}

const signedHeadersOf = (text: string): SignedHeaders => ({ text, names: text.split(';') });

interface Signed extends Credential {
  /** As in `20240131T235959Z`. */
  readonly time: string;
  readonly signedHeaders: SignedHeaders;
  readonly payloadHash: string;
  readonly signature: string;
}

export const CREDENTIAL_FORM = 'the credential must be ACCESS-KEY/YYYYMMDD/REGION/s3/aws4_request';

/** Any region is accepted. */
export function parseCredential(text: string | undefined, service = 's3'): Credential | undefined {
  const match = /^(.{1,256})\/(\d{8}\/[^/]{0,64}\/(\w+)\/aws4_request)$/.exec(text ?? '');
  return match?.[3] !== service
    ? undefined
    : { accessKeyId: match[1] ?? '', scope: match[2] ?? '' };
}

const signingKeys = new Map<string, Buffer>();

/** The signature in hex. */
export function signV4(secret: string, scope: string, text: string): string {
  const name = `${scope}/${secret}`;
  let key = signingKeys.get(name);
  if (key === undefined) {
    key = Buffer.from(`AWS4${secret}`);
    for (const part of scope.split('/')) key = createHmac('sha256', key).update(part).digest();
    if (signingKeys.size >= MAX_CACHED_KEYS) signingKeys.clear();
    signingKeys.set(name, key);
  }
  return createHmac('sha256', key).update(text).digest('hex');
}

/** Most requests have the time of the one before. */
let lastTime: { readonly time: string; readonly timeMs: number } | undefined;

export function parseTime(time: string): number | undefined {
  if (time === lastTime?.time) return lastTime.timeMs;
  const iso = time.replace(/^(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)Z$/, '$1-$2-$3T$4:$5:$6Z');
  const timeMs = iso === time ? Number.NaN : Date.parse(iso);
  if (Number.isNaN(timeMs)) return undefined;
  lastTime = { time, timeMs };
  return timeMs;
}

/** What an Authorization header says besides the signature. A missing or bad part is undefined. */
interface Signer {
  readonly service: string;
  readonly credential: Credential | undefined;
  readonly signedHeaders: SignedHeaders | undefined;
}

/** By the header without its signature. A client sends the same few texts for a whole day. */
const signers = new Map<string, Signer>();

/** Splits an Authorization header into its signature, and a text that has all its other fields. */
function splitSignature(authorization: string): { signature: string | undefined; rest: string } {
  const match = /[ ,]Signature=([^ ,]+)/.exec(authorization);
  if (match === null) return { signature: undefined, rest: authorization };
  const [field, signature] = match;
  // A credential may have spaces, so a field with a slash may be the end of the credential too.
  const isLast = match.index + field.length === authorization.length && !field.includes('/');
  // A slice keeps all of its header in memory, so a long header stays whole and is not cached.
  const isCut = isLast && authorization.length <= MAX_CACHED_LENGTH;
  return { signature, rest: isCut ? authorization.slice(0, match.index) : authorization };
}

function signerOf(text: string, service: string): Signer {
  const known = signers.get(text);
  if (known?.service === service) return known;
  const credential = /[ ,]Credential=([^,]{1,400}\/aws4_request)(?![^ ,])/.exec(text)?.[1];
  const list = /[ ,]SignedHeaders=([^ ,]+)/.exec(text)?.[1];
  const signer = {
    service,
    credential: parseCredential(credential, service),
    signedHeaders: list === undefined ? undefined : signedHeadersOf(list),
  };
  if (signers.size >= MAX_CACHED_KEYS) signers.clear();
  if (text.length <= MAX_CACHED_LENGTH) signers.set(text, signer);
  return signer;
}

/** With `stsHash`, the hash of the body, it reads a request to STS. */
export function headerCredentialsV4(
  request: S3Request,
  authorization: string,
  stsHash?: string,
): RequestCredentials {
  const malformed = (problem: string): S3Error =>
    new S3Error('AuthorizationHeaderMalformed', `The Authorization header is wrong: ${problem}.`);
  const { headers } = request;
  const { signature, rest } = splitSignature(authorization);
  const { credential, signedHeaders } = signerOf(rest, stsHash ? 'sts' : 's3');
  if (credential === undefined) throw malformed(CREDENTIAL_FORM);
  if (signedHeaders === undefined || signature === undefined) {
    throw malformed('it needs Credential, SignedHeaders and Signature');
  }
  let time = headers.get('x-amz-date') ?? headers.get('date') ?? '';
  let timeMs = parseTime(time);
  if (timeMs === undefined) {
    timeMs = parseHttpDate(time);
    if (timeMs === undefined) throw missingDate();
    time = new Date(timeMs).toISOString().replace(/[-:]|\.\d+/g, '');
  }
  const payloadHash = stsHash ?? headers.get('x-amz-content-sha256') ?? hashOfNoBody(headers);
  if (payloadHash === undefined) {
    throw new S3Error('InvalidRequest', 'A signed body needs the header x-amz-content-sha256.');
  }
  const { accessKeyId, scope } = credential;
  return {
    accessKeyId,
    signing: { authType: 'REST-HEADER', version: ALGORITHM, timeMs },
    headers,
    verify(secret, nowMs) {
      checkSkew(timeMs, nowMs);
      if (!scope.startsWith(time.slice(0, 8))) {
        throw malformed('the date of the credential is not that of the request');
      }
      const signed = { accessKeyId, scope, time, signedHeaders, payloadHash, signature };
      return verifyRequest(request, signed, secret);
    },
  };
}

/** Undefined if the request has a body, which a signature over this hash would not cover. */
function hashOfNoBody(headers: Headers): string | undefined {
  const hasBody = headers.has('transfer-encoding') || Number(headers.get('content-length')) > 0;
  return hasBody ? undefined : EMPTY_SHA256;
}

export function queryCredentialsV4(request: S3Request, headers: Headers): RequestCredentials {
  const malformed = (problem: string): S3Error =>
    new S3Error('AuthorizationQueryParametersError', `The presigned URL is wrong: ${problem}.`);
  const required = (name: string): string => {
    const value = request.query.get(name);
    if (value === undefined) throw malformed(`it has no ${name}`);
    return value;
  };
  if (required('X-Amz-Algorithm') !== ALGORITHM) throw malformed(`it must use ${ALGORITHM}`);
  const credential = parseCredential(required('X-Amz-Credential'));
  if (credential === undefined) throw malformed(CREDENTIAL_FORM);
  const time = required('X-Amz-Date');
  const timeMs = parseTime(time);
  if (timeMs === undefined || !credential.scope.startsWith(time.slice(0, 8))) {
    throw malformed('X-Amz-Date must be YYYYMMDDTHHMMSSZ, on the date of the credential');
  }
  if (!/^-?\d+$/.test(required('X-Amz-Expires'))) throw malformed('X-Amz-Expires is no number');
  const seconds = Number(required('X-Amz-Expires'));
  const signedHeaders = signedHeadersOf(required('X-Amz-SignedHeaders'));
  const signature = required('X-Amz-Signature');
  const isHashSigned = signedHeaders.names.includes('x-amz-content-sha256');
  const payloadHash =
    (isHashSigned ? headers.get('x-amz-content-sha256') : undefined) ??
    request.query.get('X-Amz-Content-Sha256') ??
    'UNSIGNED-PAYLOAD';
  return {
    accessKeyId: credential.accessKeyId,
    signing: { authType: 'REST-QUERY-STRING', version: ALGORITHM, timeMs },
    headers,
    verify(secret, nowMs) {
      if (seconds < 1 || seconds > MAX_EXPIRES_SECONDS) {
        const message = `X-Amz-Expires must be from 1 to ${MAX_EXPIRES_SECONDS} seconds.`;
        throw new S3Error('AccessDenied', message);
      }
      if (timeMs > nowMs + MAX_SKEW_MS)
        throw new S3Error('AccessDenied', 'Request is not yet valid');
      checkExpiry(timeMs + seconds * 1000, nowMs);
      const { accessKeyId, scope } = credential;
      const signed = { accessKeyId, scope, time, signedHeaders, payloadHash, signature };
      return verifyRequest(request, signed, secret);
    },
  };
}

function verifyRequest(request: S3Request, signed: Signed, secret: string): ChunkVerifier {
  const { method, rawPath, headers } = request;
  const { time, scope, signedHeaders, signature } = signed;
  const { names } = signedHeaders;
  checkSignedHeaders(request, names);
  let tail = '\n';
  for (const name of names) {
    // A proxy answers Expect itself and drops it. The header has only this one value.
    const value = headers.get(name) ?? (name === 'expect' ? '100-continue' : '');
    tail += `${name}:${canonicalValue(value)}\n`;
  }
  tail += `\n${signedHeaders.text}\n${signed.payloadHash}`;
  const rest = `\n${canonicalQuery(request, true)}${tail}`;

  const toSign = (canonical: string | Buffer): string =>
    `${ALGORITHM}\n${time}\n${scope}\n${hash('sha256', canonical)}`;
  const matches = (canonical: string | Buffer): boolean =>
    isSameSignature(signV4(secret, scope, toSign(canonical)), signature);
  const canonical = `${method}\n${canonicalPath(rawPath)}${rest}`;
  // A client may sign a header as UTF-8 and send it as Latin-1, or sign the path as it sends it.
  // MinIO's leave the values of a repeated parameter in their order.
  if (
    matches(canonical) ||
    matches(Buffer.from(canonical, 'latin1')) ||
    matches(Buffer.from(`${method}\n${rawPath}${rest}`, 'latin1')) ||
    matches(`${method}\n${canonicalPath(rawPath)}\n${canonicalQuery(request, false)}${tail}`)
  ) {
    return new SignatureChain(signed, secret);
  }
  const bytes = Buffer.from(canonical, 'latin1');
  throw signatureMismatch({
    AWSAccessKeyId: signed.accessKeyId,
    StringToSign: toSign(bytes),
    SignatureProvided: signature,
    CanonicalRequest: bytes.toString(),
  });
}

/** Whether a header only repeats a parameter of a presigned URL, which the signature covers. */
function repeatsUrl({ headers, query }: S3Request, header: string): boolean {
  const isSame = ([name, text]: [string, string]): boolean =>
    name.toLowerCase() === header && toHeaderBytes(text) === headers.get(header);
  return query.has('X-Amz-Signature') && [...query].some(isSame);
}

function checkSignedHeaders(request: S3Request, names: readonly string[]): void {
  const unsigned = names.includes('host') ? [] : ['host'];
  for (const name of request.headers.keys()) {
    if (name.startsWith('x-amz-') && name !== 'x-amz-content-sha256' && !names.includes(name)) {
      if (!repeatsUrl(request, name)) unsigned.push(name);
    }
  }
  if (unsigned.length === 0) return;
  throw new S3Error('AccessDenied', 'The request has headers that must be signed and are not.', {
    fields: { HeadersNotSigned: unsigned.join(', ') },
  });
}

function canonicalPath(rawPath: string): string {
  if (/^[\w.~/-]*$/.test(rawPath)) return rawPath;
  return rawPath.replace(/[^/]+/g, (segment) => uriEncode(uriDecode(segment)));
}

function canonicalQuery({ pairs }: S3Request, sortsValues: boolean): string {
  if (pairs.length === 0) return '';
  return pairs
    .filter(([name]) => name !== 'X-Amz-Signature')
    .map(([name, value]) => ({ name: uriEncode(name), value: uriEncode(value) }))
    .sort((a, b) => compare(a.name, b.name) || (sortsValues ? compare(a.value, b.value) : 0))
    .map(({ name, value }) => `${name}=${value}`)
    .join('&');
}

const compare = (a: string, b: string): number => (a < b ? -1 : Number(a > b));

/** Node has trimmed the value already. */
function canonicalValue(value: string): string {
  return /\t| {2}/.test(value) ? value.replace(/[ \t]+/g, ' ') : value;
}

class SignatureChain implements ChunkVerifier {
  readonly #signed: Signed;
  readonly #secret: string;
  #previous: string;

  constructor(signed: Signed, secret: string) {
    this.#signed = signed;
    this.#secret = secret;
    this.#previous = signed.signature;
  }

  verifyChunk(dataHash: string, signature: string): void {
    this.#verify('PAYLOAD', `${EMPTY_SHA256}\n${dataHash}`, signature);
  }

  verifyTrailer(trailerHash: string, signature: string): void {
    this.#verify('TRAILER', trailerHash, signature);
  }

  #verify(kind: string, hashes: string, signature: string): void {
    const { time, scope } = this.#signed;
    const text = `${ALGORITHM}-${kind}\n${time}\n${scope}\n${this.#previous}\n${hashes}`;
    if (!isSameSignature(signV4(this.#secret, scope, text), signature)) {
      throw signatureMismatch({ StringToSign: text, SignatureProvided: signature });
    }
    this.#previous = signature;
  }
}
