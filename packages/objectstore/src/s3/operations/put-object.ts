import { followsMinio } from '../../model/access/principal.js';
import { MAX_INLINE_BYTES } from '../../model/inline.js';
import type { KeyAttributes, ObjectLock, Pairs } from '../../model/namespace.js';
import { type Conditions, GROUP_LEVEL, type Written } from '../../rpc/api/om-api.js';
import { authorize, obeyDenial, type Subject } from '../access.js';
import { checksumHeaders, requestedAlgorithm, requestedType } from '../body/checksums.js';
import type { Payload } from '../body/payload.js';
import { store, uploadPayload } from '../body/transfer.js';
import { type BucketCall, refOf } from '../call.js';
import { compact } from '../compact.js';
import { S3Error } from '../errors.js';
import type { Reply } from '../http/reply.js';
import type { Headers } from '../http/request.js';
import { aclOfNewObject } from './acl.js';
import { checkEarly, writeConditions } from './conditions.js';
import { cipherOfWrite, type OpenCipher } from './encryption.js';
import { metadataOf, writtenHeaders } from './object-headers.js';
import { lockOfHeaders } from './object-lock.js';
import { tagsOfHeader } from './tagging.js';

/** What a write sets besides the bytes. */
export interface NewObject {
  readonly key: string;
  readonly owner: string;
  readonly attributes: KeyAttributes;
  readonly lock: ObjectLock | undefined;
  readonly encryption: OpenCipher | undefined;
}

/** Reads the headers of a write, and checks the rights that they need besides `PutObject`. */
export async function describeNewObject(
  call: BucketCall,
  key: string,
  headers: Headers,
  {
    tags = tagsOfHeader(headers),
    values,
    dataKey,
  }: Pick<Subject, 'tags' | 'values'> & { dataKey?: Buffer | undefined } = {},
): Promise<NewObject> {
  const subject: Subject = { key, headers, tags, values, object: undefined };
  const { owner, acl, object } = await aclOfNewObject(call, headers, subject);
  if (tags.length > 0) {
    const check = followsMinio(call.accessKey) ? obeyDenial : authorize;
    check(call, 'PutObjectTagging', { ...subject, object });
  }
  const attributes = Object.assign(metadataOf(headers), { tags }, acl);
  const lock = lockOfHeaders(call, headers, subject);
  return { key, owner, attributes, lock, encryption: await cipherOfWrite(call, headers, dataKey) };
}

/** The arguments by which the OM learns of it. */
export function argumentsOf(
  call: BucketCall,
  { key, owner, attributes, lock, encryption }: NewObject,
) {
  return Object.assign(
    compact({ key, owner, attributes, lock, cipher: encryption?.cipher }),
    refOf(call),
  );
}

/** Encryption adds to the bytes. */
const MAX_INLINE_PAYLOAD_BYTES = MAX_INLINE_BYTES - 4096;

/**
 * The OM moves inline bytes to blocks of the cluster's policy, so not in a bucket with its own.
 * Only in a group is it certain that a declined commit has had no effect (spec: O-38a).
 */
function isTiny({ level, services, bucket }: BucketCall, { length = 0 }: Payload): boolean {
  const most = Math.min(services.settings.inlineBytes ?? 0, MAX_INLINE_PAYLOAD_BYTES);
  return level >= GROUP_LEVEL && length > 0 && length <= most && bucket.redundancy === undefined;
}

/** Stores an object, and returns it with the headers of the response. */
export async function writeObject(
  call: BucketCall,
  object: NewObject,
  payload: Payload,
  headers: Headers,
  more: { conditions?: Conditions; isForm?: boolean; isCopy?: boolean; sourceTags?: Pairs } = {},
): Promise<{ written: Written; headers: string[] }> {
  if (requestedType(headers) === 'COMPOSITE') {
    throw new S3Error('InvalidRequest', 'Only a multipart upload has a COMPOSITE checksum.');
  }
  const { key, attributes, encryption } = object;
  const algorithm = payload.algorithm ?? requestedAlgorithm(headers);
  const { commits, inlineOffers } = call.services;
  const { recalled } = call;
  const confirmed = compact({ ifRevision: recalled?.revision });
  const offers = isTiny(call, payload) ? inlineOffers : undefined;
  const options = { algorithm, encryption, partNumber: 0, offers };
  const written = await store(call, payload, options, (stored) => {
    const args = Object.assign(argumentsOf(call, object), stored, more, confirmed);
    if (recalled) recalled.hasSentCommit = true;
    return commits.commit(args, call.level, call.exchange);
  });
  const reply = writtenHeaders(call.bucket, key, written, attributes);
  reply.push(
    'ETag',
    `"${written.etag}"`,
    ...checksumHeaders(written.checksum),
    ...(encryption?.headers ?? []),
  );
  return { written, headers: reply };
}

export async function putObject(call: BucketCall): Promise<Reply> {
  const { key, headers } = call.request;
  const object = await describeNewObject(call, key, headers);
  const conditions = writeConditions(headers);
  const payload = uploadPayload(call);
  if (conditions !== undefined) checkEarly(conditions, call.object);
  const result = await writeObject(call, object, payload, headers, conditions && { conditions });
  return { headers: result.headers };
}
