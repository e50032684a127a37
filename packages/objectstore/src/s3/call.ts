import type { Runtime } from 'kontiki';
import type { DataAccess } from '../client/data-access.js';
import { type AccessTarget, type Action, DENIAL_MESSAGES, decideAccess } from '../model/access.js';
import { type AccessKey, type BucketInfo, type KeyInfo, S3_VOLUME } from '../model/namespace.js';
import { type BucketRef, callerOf, type OmClient } from '../rpc/om-api.js';
import type { ChunkVerifier } from './auth/credentials.js';
import type { HashPool } from './body/hash-pool.js';
import { S3Error } from './errors.js';
import type { Exchange } from './http/exchange.js';
import type { Limiter } from './http/limiter.js';
import type { S3Request } from './http/request.js';
import type { S3Settings } from './settings.js';

type Slots = Pick<Limiter, 'acquire' | 'release'>;

/** So little memory that the limit on requests bounds it. */
export const TINY_BODY_BYTES = 16 * 1024;

/** What all requests share. */
export interface Services {
  readonly om: OmClient;
  readonly data: DataAccess;
  readonly hashes: Pick<HashPool, 'start'>;
  /** Limits the number of large bodies in transfer. */
  readonly transfers: Pick<Limiter, 'run'>;
  /** Limits the number of small bodies and of pages of listings in memory. */
  readonly buffers: Slots;
  readonly largeDocuments: Slots;
  readonly settings: S3Settings;
  readonly runtime: Runtime;
}

/** An authenticated or anonymous request. */
export interface Call {
  readonly services: Services;
  readonly exchange: Exchange;
  readonly request: S3Request;
  /** Undefined if the request is anonymous. A form upload sets it once it has read its fields. */
  accessKey: AccessKey | undefined;
  readonly verifier: ChunkVerifier | undefined;
  readonly bucket: BucketInfo | undefined;
  /** The object or the delete marker that the request names, if its route asks for it. */
  readonly object: KeyInfo | undefined;
  /** The slot that `hold` took. */
  held?: Slots | undefined;
}

/** A request to a bucket that exists. */
export interface BucketCall extends Call {
  readonly bucket: BucketInfo;
}

/** Waits for a slot, and keeps it until the response is sent. A request holds at most one. */
export async function hold(call: Call, slots: Slots): Promise<void> {
  if (call.held !== undefined) return;
  await slots.acquire();
  call.held = slots;
}

export function authorize(
  { accessKey }: Pick<Call, 'accessKey'>,
  action: Action,
  bucket: AccessTarget,
  object?: KeyInfo,
): void {
  const decision = decideAccess(
    accessKey,
    action,
    bucket,
    object?.isDeleteMarker ? undefined : object,
  );
  if (decision !== 'allowed') throw new S3Error('AccessDenied', DENIAL_MESSAGES[decision]);
}

/** A public object shows its bytes and its metadata to anyone, but not its tags. */
export function maySeeTags({ accessKey }: Call, bucket: BucketInfo): boolean {
  return decideAccess(accessKey, 'inspect', bucket) === 'allowed';
}

export function accessKeyOf({ accessKey }: Call): AccessKey {
  if (accessKey === undefined) throw new S3Error('AccessDenied', DENIAL_MESSAGES.anonymous);
  return accessKey;
}

/**
 * Names the very bucket and access key that were authorized, so that the OM refuses the call if
 * the bucket was replaced or the key revoked in the meantime.
 */
export function bucketRef({ accessKey }: Call, { name, id }: BucketInfo): BucketRef {
  const ref = { volume: S3_VOLUME, bucket: name, bucketId: id };
  return accessKey === undefined ? ref : { ...ref, ...callerOf(accessKey) };
}

export const refOf = (call: BucketCall): BucketRef => bucketRef(call, call.bucket);

export function noSuchBucket(name: string): S3Error {
  return new S3Error('NoSuchBucket', 'The specified bucket does not exist', {
    fields: { BucketName: name },
  });
}

export function checkExpectedOwner(
  request: S3Request,
  header: string,
  bucket: Pick<BucketInfo, 'owner'>,
): void {
  if ((request.headers.get(header) ?? bucket.owner) === bucket.owner) return;
  throw new S3Error('AccessDenied', `The owner of the bucket is not the one that ${header} names.`);
}
