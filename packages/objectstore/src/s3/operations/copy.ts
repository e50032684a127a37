/** CopyObject, which shares the blocks of its source, and UploadPartCopy, which copies bytes. */
import { isStoreError } from '../../model/errors.js';
import {
  type BucketInfo,
  type ChecksumAlgorithm,
  type KeyInfo,
  NULL_VERSION,
  S3_VOLUME,
} from '../../model/namespace.js';
import { checksumValueXml, checksumXml, requestedAlgorithm } from '../body/checksums.js';
import {
  authorize,
  type BucketCall,
  bucketRef,
  checkExpectedOwner,
  maySeeTags,
  noSuchBucket,
  refOf,
} from '../call.js';
import { compact } from '../compact.js';
import { invalidArgument, S3Error } from '../errors.js';
import { isoDate, parsePairs, uriDecode } from '../http/encoding.js';
import type { Reply } from '../http/reply.js';
import { checkKey, type Headers, splitBucket, versionIdOf } from '../http/request.js';
import { etagXml, leaf, root } from '../xml/write.js';
import { isPublicAcl } from './acl.js';
import { checkCopyConditions, writeConditions } from './conditions.js';
import { writePart } from './multipart.js';
import { metadataOf, missingObject, writtenHeaders } from './object-headers.js';
import { newOwnerOf } from './ownership.js';
import { calculateChecksum, withBytes, withHeartbeat } from './stored-bytes.js';
import { tagsOfHeader } from './tagging.js';

export const COPY_SOURCE = 'x-amz-copy-source';
const RANGE = 'x-amz-copy-source-range';
/** How often a copy starts again because its source was overwritten meanwhile. */
const MAX_ATTEMPTS = 10;

interface Source {
  readonly bucket: BucketInfo;
  readonly object: KeyInfo;
  /** As the request names it. */
  readonly key: string;
  readonly versionId: string | undefined;
}

export function parseCopySource(text: string) {
  const mark = text.indexOf('?');
  let path: string;
  let pairs: [string, string][];
  try {
    path = uriDecode(mark < 0 ? text : text.slice(0, mark));
    pairs = mark < 0 ? [] : parsePairs(text.slice(mark + 1));
  } catch {
    throw invalidArgument(COPY_SOURCE, 'The source of a copy must be UTF-8, encoded like a URL.');
  }
  const [bucket, key] = splitBucket(path.replace(/^\//, ''));
  if (bucket === '' || key === '') {
    throw invalidArgument(COPY_SOURCE, 'The source of a copy must be BUCKET/KEY.');
  }
  if (mark >= 0 && (pairs.length !== 1 || pairs[0]?.[0] !== 'versionId')) {
    const message = 'Only ?versionId=ID may follow the source. Write a ? in its key as %3F.';
    throw invalidArgument(COPY_SOURCE, message);
  }
  checkKey(key);
  return { bucket, key, versionId: versionIdOf(new Map(pairs)) };
}

/** Finds the source, and checks the access to it and the conditions on it. */
async function findSource(call: BucketCall, withBlocks: boolean): Promise<Source> {
  const { request, services } = call;
  const named = parseCopySource(request.headers.get(COPY_SOURCE) ?? '');
  const args = compact({ volume: S3_VOLUME, ...named, withBlocks });
  const { bucket, key: object } = await services.om.call('lookup', args);
  if (bucket === undefined) throw noSuchBucket(named.bucket);
  authorize(call, 'read', bucket, object);
  checkExpectedOwner(request, 'x-amz-source-expected-bucket-owner', bucket);
  const { key, versionId } = named;
  if (object?.isDeleteMarker && versionId !== undefined) {
    throw new S3Error('InvalidRequest', 'The source of a copy cannot be a delete marker.');
  }
  if (object === undefined || object.isDeleteMarker) throw missingObject(key, versionId);
  checkCopyConditions(request.headers, object);
  return { bucket, object, key, versionId };
}

function sourceHeaders({ bucket, object }: Source): string[] {
  const isShown = bucket.versioning !== undefined || object.versionId !== NULL_VERSION;
  return isShown ? ['x-amz-copy-source-version-id', object.versionId] : [];
}

function checkSize({ services }: BucketCall, size: number): void {
  const { maxUploadBytes } = services.settings;
  if (size <= maxUploadBytes) return;
  const message = `One copy may have at most ${maxUploadBytes} bytes. Copy it in parts.`;
  throw new S3Error('InvalidRequest', message);
}

function isReplaced(headers: Headers, name: string): boolean {
  const directive = headers.get(name) ?? 'COPY';
  if (directive === 'COPY' || directive === 'REPLACE') return directive === 'REPLACE';
  throw invalidArgument(name, `${name} must be COPY or REPLACE.`);
}

async function newChecksum(call: BucketCall, source: Source, algorithm: ChecksumAlgorithm) {
  const { object } = source;
  const { checksum } = object;
  if (checksum?.algorithm === algorithm && checksum.type === 'FULL_OBJECT') return checksum;
  return await withHeartbeat(
    call,
    sourceHeaders(source),
    calculateChecksum(call, object, algorithm),
  );
}

export async function copyObject(call: BucketCall): Promise<Reply> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await copyOnce(call);
    } catch (error) {
      if (!isStoreError(error) || !error.details['sourceChanged']) throw error;
      if (attempt === MAX_ATTEMPTS) {
        throw new S3Error('SlowDown', 'The source changes faster than it can be copied.');
      }
    }
  }
}

async function copyOnce(call: BucketCall): Promise<Reply> {
  const { key, headers } = call.request;
  const metadata = isReplaced(headers, 'x-amz-metadata-directive') && metadataOf(headers);
  const tags = isReplaced(headers, 'x-amz-tagging-directive') && tagsOfHeader(headers);
  const isPublic = isPublicAcl(headers);
  const algorithm = requestedAlgorithm(headers);
  const source = await findSource(call, algorithm !== undefined);
  const { object, versionId } = source;
  const isItself = source.bucket.id === call.bucket.id && source.key === key && !versionId;
  if (isItself && !metadata && !tags && !algorithm && !headers.has('x-amz-storage-class')) {
    const message = 'A copy of an object onto itself must change something, such as its metadata.';
    throw new S3Error('InvalidRequest', message);
  }
  if (!tags && object.tags?.length && !maySeeTags(call, source.bucket)) {
    const message = "The source's tags are not public. Set x-amz-tagging-directive to REPLACE.";
    throw new S3Error('AccessDenied', message);
  }
  checkSize(call, object.size);
  const attributes = {
    ...(metadata || { headers: object.headers ?? [], metadata: object.metadata ?? [] }),
    tags: tags || (object.tags ?? []),
    isPublic,
  };
  const checksum = algorithm && (await newChecksum(call, source, algorithm));
  const written = await call.services.om.call('copyKey', {
    ...refOf(call),
    ...compact({ checksum, conditions: writeConditions(headers) }),
    key,
    source: compact({ ...bucketRef(call, source.bucket), key: source.key, versionId }),
    sourceObjectId: object.objectId,
    owner: newOwnerOf(call, headers),
    attributes,
  });
  const modified = leaf('LastModified', isoDate(written.modifiedMs));
  return {
    headers: [...sourceHeaders(source), ...writtenHeaders(call.bucket, key, written, attributes)],
    xml: root('CopyObjectResult', modified, etagXml(written.etag), checksumXml(written.checksum)),
  };
}

function copiedRange(text: string | undefined, size: number): { start: number; end: number } {
  if (text === undefined) return { start: 0, end: size };
  const [, first, last] = /^bytes=(\d+)-(\d+)$/.exec(text) ?? [];
  if (first === undefined || Number(first) > Number(last)) {
    throw invalidArgument(RANGE, 'The range of a copy must be bytes=FIRST-LAST.');
  }
  if (Number(last) < size) return { start: Number(first), end: Number(last) + 1 };
  throw new S3Error('InvalidRange', `The range is not inside the source, which has ${size} bytes.`);
}

export async function uploadPartCopy(call: BucketCall): Promise<Reply> {
  const source = await findSource(call, true);
  const range = copiedRange(call.request.headers.get(RANGE), source.object.size);
  checkSize(call, range.end - range.start);
  const headers = sourceHeaders(source);
  const work = withBytes(call, source.object, range, (payload) => writePart(call, payload));
  const { modifiedMs, etag, checksum } = await withHeartbeat(call, headers, work);
  const modified = leaf('LastModified', isoDate(modifiedMs));
  return {
    headers,
    xml: root('CopyPartResult', modified, etagXml(etag), checksumValueXml(checksum)),
  };
}
