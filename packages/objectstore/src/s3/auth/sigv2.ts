import { createHmac } from 'node:crypto';
import { invalidArgument, S3Error } from '../errors.js';
import { parseHttpDate, toHeaderBytes } from '../http/encoding.js';
import type { Headers, S3Request } from '../http/request.js';
import {
  checkExpiry,
  checkSkew,
  isSameSignature,
  missingDate,
  type RequestCredentials,
  signatureMismatch,
} from './credentials.js';

/** The parameters that a signature covers, besides `response-*`. */
const SIGNED_PARAMETERS = new Set(
  `accelerate acl analytics cors delete inventory lifecycle location logging metrics notification
  object-lock partNumber policy replication requestPayment restore select select-type tagging
  torrent uploadId uploads versionId versioning versions website`.split(/\s+/),
);

/** The signature in base64. */
export function signV2(secret: string, text: string | Buffer): string {
  return createHmac('sha1', secret).update(text).digest('base64');
}

export function headerCredentialsV2(request: S3Request, authorization: string): RequestCredentials {
  const [, accessKeyId, signature] = /^AWS (.+):([^:]+)$/.exec(authorization) ?? [];
  if (accessKeyId === undefined || signature === undefined) {
    throw invalidArgument('Authorization', 'The header must be AWS ACCESS-KEY:SIGNATURE.');
  }
  const { headers } = request;
  const timeMs = parseHttpDate(headers.get('x-amz-date') ?? headers.get('date'));
  if (timeMs === undefined || timeMs < 0) throw missingDate();
  const date = headers.has('x-amz-date') ? '' : (headers.get('date') ?? '');
  return {
    accessKeyId,
    signing: { authType: 'REST-HEADER', version: 'AWS', timeMs },
    headers,
    verify(secret, nowMs) {
      checkSkew(timeMs, nowMs);
      return verifyRequest({ ...request, headers }, date, signature, secret);
    },
  };
}

export function queryCredentialsV2(request: S3Request, headers: Headers): RequestCredentials {
  const { query } = request;
  const expires = query.get('Expires') ?? '';
  // A `+` of the base64 text that the client did not encode has become a space.
  const signature = query.get('Signature')?.replaceAll(' ', '+');
  if (signature === undefined || !/^-?\d{1,15}$/.test(expires)) {
    const message = 'The presigned URL needs AWSAccessKeyId, Signature, and Expires in seconds.';
    throw new S3Error('AccessDenied', message);
  }
  return {
    accessKeyId: query.get('AWSAccessKeyId') ?? '',
    signing: { authType: 'REST-QUERY-STRING', version: 'AWS' },
    headers,
    verify(secret, nowMs) {
      checkExpiry(Number(expires) * 1000, nowMs);
      return verifyRequest({ ...request, headers }, expires, signature, secret);
    },
  };
}

function verifyRequest(request: S3Request, date: string, signature: string, secret: string) {
  const { method, headers, rawPath, bucket, key } = request;
  const head = [method, headers.get('content-md5') ?? '', headers.get('content-type') ?? '', date];
  const amzNames = [...headers.keys()].filter((name) => name.startsWith('x-amz-')).sort();
  for (const name of amzNames) head.push(`${name}:${headers.get(name)}`);
  const parameters = [...request.query.keys()]
    .filter((name) => SIGNED_PARAMETERS.has(name) || name.startsWith('response-'))
    .sort()
    .map((name) => (request.query.get(name) ? `${name}=${request.query.get(name)}` : name));
  const query = parameters.length === 0 ? '' : `?${toHeaderBytes(parameters.join('&'))}`;
  // Clients differ on whether the path of a bucket ends with a slash.
  const paths =
    bucket !== undefined && key === ''
      ? [`/${bucket}/`, `/${bucket}`]
      : [request.isVirtualHost ? `/${bucket}${rawPath}` : rawPath];
  const texts = paths.map((path) => `${head.join('\n')}\n${path}${query}`);
  const candidates = texts.flatMap((text) => [Buffer.from(text, 'latin1'), Buffer.from(text)]);
  if (candidates.some((text) => isSameSignature(signV2(secret, text), signature))) return undefined;
  throw signatureMismatch({ StringToSign: String(candidates[0]), SignatureProvided: signature });
}
