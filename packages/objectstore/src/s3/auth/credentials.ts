import { timingSafeEqual } from 'node:crypto';
import { withoutStraySpace } from '../../model/credentials.js';
import { S3Error } from '../errors.js';
import type { Headers } from '../http/request.js';

export const MAX_SKEW_MS = 15 * 60_000;

/** Checks the signatures inside an aws-chunked body. Each one covers the one before it. */
export interface ChunkVerifier {
  /** `hash` is the SHA-256 of the chunk's data in hex. Throws SignatureDoesNotMatch. */
  verifyChunk(hash: string, signature: string): void;
  verifyTrailer(hash: string, signature: string): void;
}

/** How a request is signed, as policies name it. */
export interface Signing {
  readonly authType: 'REST-HEADER' | 'REST-QUERY-STRING' | 'POST';
  readonly version: 'AWS' | 'AWS4-HMAC-SHA256';
  readonly timeMs?: number;
}

/** Who a request says that it comes from. */
export interface RequestCredentials {
  readonly accessKeyId: string;
  readonly signing: Signing;
  /** The headers of the request, with those that a presigned URL carries in its query. */
  readonly headers: Headers;
  /** Throws unless the request was signed with this secret, and is valid at this time. */
  verify(secret: string, nowMs: number): ChunkVerifier | undefined;
}

/** Compares in constant time. */
export function isSameSignature(expected: string, given: string): boolean {
  const left = Buffer.from(expected);
  const right = Buffer.from(given);
  return left.length === right.length && timingSafeEqual(left, right);
}

export function signatureMismatch(fields: Readonly<Record<string, string>>): S3Error {
  return new S3Error(
    'SignatureDoesNotMatch',
    'The signature is not the one that we calculated. Check the secret key, and that no proxy ' +
      'changes the Host header or the path.',
    { fields },
  );
}

/** Runs `verify`. A mismatch names the commonest cause that the client's user cannot see. */
export function verifyWith<Result>(secret: string, verify: (secret: string) => Result): Result {
  const isMismatch = (error: unknown): error is S3Error =>
    error instanceof S3Error && error.code === 'SignatureDoesNotMatch';
  const fits = (other: string): boolean => {
    try {
      verify(other);
      return true;
    } catch (error) {
      if (isMismatch(error)) return false;
      throw error;
    }
  };
  try {
    return verify(secret);
  } catch (error) {
    if (!isMismatch(error)) throw error;
    const bare = withoutStraySpace(secret);
    const endings = ['', '\n', '\r\n', '\r', ' '].map((ending) => bare + ending);
    if (![...endings, ` ${bare}`, `\ufeff${bare}`].some(fits)) throw error;
    const message =
      "The client's secret key differs from the stored one only in the white space around it, " +
      'such as a final line feed or a byte order mark. Remove that white space.';
    throw new S3Error('SignatureDoesNotMatch', message, { fields: error.fields });
  }
}

function hintOnKey(id: string): string {
  if (id.startsWith('ASIA')) return ' A temporary one needs its own, whole session token.';
  if (id !== 'minioadmin') return '';
  return ' This store has no default key: start it with MINIO_ROOT_USER and MINIO_ROOT_PASSWORD.';
}

export function unknownAccessKey(id: string): S3Error {
  return new S3Error(
    'InvalidAccessKeyId',
    `This access key does not exist, or was revoked.${hintOnKey(id)}`,
    {
      fields: { AWSAccessKeyId: id },
    },
  );
}

export function missingDate(): S3Error {
  return new S3Error('AccessDenied', 'A signed request needs a valid x-amz-date or Date header.');
}

export function checkSkew(timeMs: number, nowMs: number): void {
  if (Math.abs(timeMs - nowMs) <= MAX_SKEW_MS) return;
  const message = "The request's time is more than 15 minutes off. Set the client's clock.";
  throw new S3Error('RequestTimeTooSkewed', message, {
    fields: {
      RequestTime: new Date(timeMs).toISOString(),
      ServerTime: new Date(nowMs).toISOString(),
      MaxAllowedSkewMilliseconds: MAX_SKEW_MS,
    },
  });
}

export function checkExpiry(expiresMs: number, nowMs: number): void {
  if (nowMs < expiresMs) return;
  throw new S3Error('AccessDenied', 'Request has expired', {
    fields: { ServerTime: new Date(nowMs).toISOString() },
  });
}
