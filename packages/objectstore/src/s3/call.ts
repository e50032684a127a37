import type { Logger, Runtime } from 'kontiki';
import type { MessagePool, Semaphore } from 'kontiki/internal';
import type { HeldRights } from '../client/access/held-rights.js';
import type { DataAccess } from '../client/data/data-access.js';
import type { StatusSource } from '../client/status/status.js';
import { NEEDS_CREDENTIALS } from '../model/access/decide.js';
import type { EffectiveKey } from '../model/access/identities.js';
import {
  type BucketInfo,
  type BucketSettings,
  type CorsRule,
  S3_VOLUME,
} from '../model/namespace.js';
import {
  type BucketRef,
  callerOf,
  type FoundKey,
  type FoundUpload,
  type OmClient,
} from '../rpc/api/om-api.js';
import type { ServiceClient } from '../rpc/control/service.js';
import type { OmSignIn } from '../rpc/om/sign-ins.js';
import type { ChunkVerifier, Signing } from './auth/credentials.js';
import type { HashServices } from './body/hashing.js';
import type { IntakeServices } from './body/intake.js';
import type { WholeBody } from './body/whole-body.js';
import type { CommitGroups } from './commit-groups.js';
import { notImplemented, S3Error } from './errors.js';
import type { Client } from './http/client-address.js';
import type { Exchange } from './http/exchange.js';
import type { S3Request } from './http/request.js';
import type { Turnstile } from './http/turnstile.js';
import type { InlineOffers } from './inline-offers.js';
import type { S3Settings } from './settings.js';
import type { SharedCount } from './tally.js';
import type { Notes } from './telemetry.js';

type Slots = Pick<Semaphore, 'acquire' | 'release'>;
type Places = Pick<SharedCount, 'tryAcquire' | 'release' | 'used'>;

/** So little memory that the limit on connections bounds it. */
export const TINY_BODY_BYTES = 16 * 1024;

/** What all requests share. */
export interface Services extends IntakeServices, HashServices {
  readonly om: OmClient & ServiceClient<OmSignIn>;
  readonly data: DataAccess;
  readonly commits: Pick<CommitGroups, 'commit'>;
  readonly inlineOffers: Pick<InlineOffers, 'upload'>;
  /** The bodies that stream at full speed. Nobody waits for one of these places. */
  readonly transfers: Places;
  /** The other uploads, while they write a block. */
  readonly bursts: Slots;
  /** The other downloads, while they read a range. */
  readonly ranges: Pick<Semaphore, 'run'>;
  /** The same for `slowDownloads`, which so wait only for each other. */
  readonly slowRanges: Pick<Semaphore, 'run'>;
  /** They pass it before each range. */
  readonly slowWrites: Pick<Turnstile, 'pass'>;
  readonly slowDownloads: Set<Call>;
  /** Lends the buffers of decrypted bytes, and the small ones that wait for slow clients. */
  readonly slices: Pick<MessagePool, 'lend'>;
  /** The operations that read stored bytes without sending them. */
  readonly copies: Pick<Semaphore, 'run'>;
  readonly listeners: Places;
  /** Limits the number of small bodies and of pages of listings in memory. */
  readonly buffers: Slots;
  /** The larger ones among those bodies take one of these slots first. */
  readonly largeBodies: Slots;
  readonly largeDocuments: Slots;
  readonly settings: S3Settings;
  readonly runtime: Runtime;
  readonly logger: Logger;
  /** For `mc admin info` and the metrics. */
  readonly cluster: StatusSource | undefined;
  readonly hasPublicMetrics: boolean;
  readonly allowsAnonymousWrites: boolean;
  /** The CORS rules of buckets that have none. */
  readonly defaultCors: readonly CorsRule[] | undefined;
  /** Every write is encrypted, also if neither the request nor its bucket asks for that. */
  readonly encryptsAll: boolean;
  /** Resolves to the names of the master keys. Rejects, with the next step, if there is none. */
  prepareEncryption(): Promise<readonly string[]>;
  isClosing(): boolean;
  checkReady?: (() => Promise<void>) | undefined;
  isSafeToStop?: (() => Promise<boolean>) | undefined;
}

/** An access key, or temporary credentials that come from one. */
export type CallerKey = EffectiveKey & {
  readonly isSession?: boolean;
  /** What a session signs with, in place of `secret`. */
  readonly sessionSecret?: string;
  readonly sessionPolicy?: string | undefined;
};

/** The use of an earlier lookup by one request (spec: O-36). */
export interface Recalled {
  /** The revision of the buckets that the lookup has found. */
  readonly revision: number | undefined;
  /** Until the commit is sent, the request has had no effect. */
  hasSentCommit: boolean;
}

/** An authenticated or anonymous request. */
export interface Call {
  readonly services: Services;
  /** Every write of the request goes through this client, which gives up when the caller has. */
  readonly om: Services['om'];
  readonly exchange: Exchange;
  readonly request: S3Request;
  /** The name of its route. */
  readonly operation: string;
  /** The time that policies see. It stands still, so that a signature's age ends no transfer. */
  readonly timeMs: number;
  /** What `authorize` has allowed. */
  readonly rights: HeldRights;
  /** Undefined if the request is anonymous. A form upload sets it once it has read its fields. */
  accessKey: CallerKey | undefined;
  signing: Signing | undefined;
  client(): Client;
  /** That of the OM's rules. */
  readonly level: number;
  /** Set if the access key and the bucket are from an earlier lookup. */
  readonly recalled?: Recalled | undefined;
  /** Set if the request may be judged twice. It keeps the body for the second time. */
  readonly keptBody?: WholeBody | undefined;
  /** The upload that the request names, if its route asks for it. */
  readonly upload: FoundUpload | undefined;
  readonly verifier: ChunkVerifier | undefined;
  readonly bucket: BucketInfo | undefined;
  /** The object or the delete marker that the request names, if its route asks for it. */
  readonly object: FoundKey | undefined;
  /** Undefined if no log is on. */
  readonly notes: Notes | undefined;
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

/** A member below the level `since` would drop what it does not know, and report success. */
export function requireCurrent({ level }: Call, feature: string, since = 2): void {
  if (level < since) throw notImplemented(`${feature} until every member of its OM is upgraded`);
}

/** Changes settings that 0.1.0 lacks. */
export async function changeBucket(call: BucketCall, feature: string, set: BucketSettings) {
  requireCurrent(call, feature);
  await call.om.call('updateBucket', { ...refOf(call), set });
}

export function accessKeyOf({ accessKey }: Call): CallerKey {
  if (accessKey === undefined) throw new S3Error('AccessDenied', NEEDS_CREDENTIALS);
  return accessKey;
}

/**
 * Names the very bucket and access key that were authorized, so that the OM refuses the call if
 * the bucket was replaced or the key revoked in the meantime.
 */
export function bucketRef({ accessKey, client }: Call, bucket: BucketInfo): BucketRef {
  const sourceIp = bucket.notifications && client().address;
  const ref = { volume: S3_VOLUME, bucket: bucket.name, bucketId: bucket.id };
  return Object.assign(ref, sourceIp ? { sourceIp } : undefined, accessKey && callerOf(accessKey));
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
