import type { KeyAttributes } from '../../model/namespace.js';
import type { Conditions, Written } from '../../rpc/om-api.js';
import { checksumHeaders, requestedAlgorithm, requestedType } from '../body/checksums.js';
import type { Payload } from '../body/payload.js';
import { store, uploadPayload } from '../body/transfer.js';
import { type BucketCall, refOf } from '../call.js';
import { S3Error } from '../errors.js';
import type { Reply } from '../http/reply.js';
import type { Headers } from '../http/request.js';
import { isPublicAcl } from './acl.js';
import { checkEarly, writeConditions } from './conditions.js';
import { metadataOf, writtenHeaders } from './object-headers.js';
import { newOwnerOf } from './ownership.js';
import { tagsOfHeader } from './tagging.js';

/** What the headers of an upload set besides the bytes. */
export function attributesOf(headers: Headers): KeyAttributes {
  return { ...metadataOf(headers), tags: tagsOfHeader(headers), isPublic: isPublicAcl(headers) };
}

export interface NewObject {
  readonly key: string;
  readonly payload: Payload;
  readonly headers: Headers;
  readonly attributes: KeyAttributes;
  readonly conditions?: Conditions | undefined;
}

/** Stores an object, and returns it with the headers of the response. */
export async function writeObject(
  call: BucketCall,
  { key, payload, headers, attributes, conditions }: NewObject,
): Promise<{ written: Written; headers: string[] }> {
  const owner = newOwnerOf(call, headers);
  if (requestedType(headers) === 'COMPOSITE') {
    throw new S3Error('InvalidRequest', 'Only a multipart upload has a COMPOSITE checksum.');
  }
  const algorithm = payload.algorithm ?? requestedAlgorithm(headers);
  const written = await store(call, payload, algorithm, (stored) => {
    const args = Object.assign({ key, owner, attributes }, refOf(call), stored);
    return call.services.om.call('commitKey', conditions ? { ...args, conditions } : args);
  });
  const reply = writtenHeaders(call.bucket, key, written, attributes);
  reply.push('ETag', `"${written.etag}"`, ...checksumHeaders(written.checksum));
  return { written, headers: reply };
}

export async function putObject(call: BucketCall): Promise<Reply> {
  const { key, headers } = call.request;
  const attributes = attributesOf(headers);
  const conditions = writeConditions(headers);
  const payload = uploadPayload(call);
  if (conditions !== undefined) checkEarly(conditions, call.object);
  const result = await writeObject(call, { key, payload, headers, attributes, conditions });
  return { headers: result.headers };
}
