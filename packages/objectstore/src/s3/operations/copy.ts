/** CopyObject, which shares the blocks of its source where it can, and UploadPartCopy. */
import { forVersion } from '../../model/access/actions.js';
import { s3NameOf } from '../../model/access/decide.js';
import { decideCarriedTags } from '../../model/access/rights.js';
import { isStoreError, StoreError } from '../../model/errors.js';
import { multipartChecksum, supportsType } from '../../model/multipart-checksums.js';
import { type BucketInfo, NULL_VERSION, S3_VOLUME, STORAGE_CLASS } from '../../model/namespace.js';
import { isSnapshotPath, parseSnapshotPath } from '../../model/snapshots.js';
import { CURRENT, type FoundKey, type ReadOptions, type Written } from '../../rpc/api/om-api.js';
import {
  authorize,
  authorizeEarly,
  authorizeRead,
  obeyDenial,
  requestOf,
  type Subject,
} from '../access.js';
import { checksumValueXml, checksumXml, requestedAlgorithm } from '../body/checksums.js';
import { type BucketCall, bucketRef, checkExpectedOwner, noSuchBucket } from '../call.js';
import { compact } from '../compact.js';
import { invalidArgument, S3Error } from '../errors.js';
import { isoDate, parsePairs, uriDecode } from '../http/encoding.js';
import type { Reply } from '../http/reply.js';
import { checkKey, type Headers, splitBucket, versionIdOf } from '../http/request.js';
import { etagXml, leaf, root } from '../xml/write.js';
import { checkCopyConditions, writeConditions } from './conditions.js';
import { encryptsByDefault, openCipher, SOURCE_SSE, SSE } from './encryption.js';
import { writePart } from './multipart.js';
import { missingObject, REDIRECT, versionHeaders, writtenHeaders } from './object-headers.js';
import { argumentsOf, describeNewObject, type NewObject, writeObject } from './put-object.js';
import { selectionOfRange } from './ranges.js';
import { calculateChecksum, type StoredContent, withBytes, withHeartbeat } from './stored-bytes.js';
import { tagsOfHeader } from './tagging.js';

export const COPY_SOURCE = 'x-amz-copy-source';
const RANGE = 'x-amz-copy-source-range';
/** How often a copy starts again because its source has changed meanwhile. */
const MAX_ATTEMPTS = 10;
/** The stored headers that a copy takes from its request, and never from its source. */
const NOT_INHERITED: readonly string[] = [STORAGE_CLASS, REDIRECT];

interface Source {
  readonly bucket: BucketInfo;
  readonly object: FoundKey & StoredContent;
  readonly subject: Subject;
  /** What policies see of the write. */
  readonly target: Pick<Subject, 'tags' | 'values'>;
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

/** The source may be a whole URL. One with another host may name an object of another store. */
function sourcePathOf({ headers, isVirtualHost, bucket }: BucketCall['request']): string {
  const text = headers.get(COPY_SOURCE) ?? '';
  const [, host, path = ''] = /^https?:\/\/([^/]*)(.*)$/is.exec(text) ?? [];
  if (host === undefined) return text;
  if (host.toLowerCase() !== headers.get('host')?.toLowerCase()) {
    throw invalidArgument(
      COPY_SOURCE,
      'The source has another host than the request. Write BUCKET/KEY.',
    );
  }
  return isVirtualHost ? `${bucket}${path}` : path;
}

/** `BUCKET/KEY` of the object itself, whichever link or snapshot leads to it. */
function pathOf(bucket: BucketInfo | undefined, named: { bucket: string; key: string }): string {
  if (bucket === undefined) return `${named.bucket}/${named.key}`;
  const inSnapshot = isSnapshotPath(bucket, named.key) ? parseSnapshotPath(named.key) : undefined;
  return `${s3NameOf(bucket)}/${(inSnapshot ?? named).key}`;
}

/** The tags that a copy gets. Those of a part are its upload's. */
function tagsOfCopy({ operation, request }: BucketCall, source: FoundKey | undefined) {
  if (operation !== 'CopyObject') return undefined;
  const hasTags = isReplaced(request.headers, 'x-amz-tagging-directive');
  return hasTags ? tagsOfHeader(request.headers) : (source?.tags ?? []);
}

/**
 * Finds the source, and checks the conditions on it, the right to read it, and the right to write
 * the copy, which can depend on what the source is.
 */
async function findSource(call: BucketCall, wanted: ReadOptions): Promise<Source> {
  const { request, services } = call;
  authorizeEarly(call, 'PutObject');
  const text = sourcePathOf(request);
  const find = async (named: ReturnType<typeof parseCopySource>) => {
    const args = compact({ volume: S3_VOLUME, ...named, ...wanted, ...CURRENT });
    return [named, await services.om.call('lookup', args)] as const;
  };
  let [named, { bucket, key: object }] = await find(parseCopySource(text));
  if (object === undefined && text.includes('+')) {
    // Clients that encode it as a form write a space so.
    const spaced = await find(parseCopySource(text.replaceAll('+', '%20')));
    if (spaced[1].key !== undefined) [named, { bucket, key: object }] = spaced;
  }
  const found = object?.isDeleteMarker ? undefined : object;
  const path = { 's3:x-amz-copy-source': pathOf(bucket, named) };
  const algorithm = request.headers.get(`${SOURCE_SSE}-customer-algorithm`);
  const values = {
    ...path,
    's3:VersionId': named.versionId,
    's3:x-amz-server-side-encryption-customer-algorithm': algorithm,
  };
  const subject = { bucket, key: named.key, object: found, values };
  const action = forVersion('GetObject', named.versionId);
  // The decision on the write shows something of the source's tags.
  if (found !== undefined) authorizeRead(call, action, subject);
  const target = { tags: tagsOfCopy(call, found), values: path };
  authorize(call, 'PutObject', target);
  const asNamed = { 's3:x-amz-copy-source': `${named.bucket}/${named.key}` };
  obeyDenial(call, 'PutObject', { ...target, values: asNamed });
  if (bucket === undefined) throw noSuchBucket(named.bucket);
  if (found === undefined) authorizeRead(call, action, subject);
  checkExpectedOwner(request, 'x-amz-source-expected-bucket-owner', bucket);
  const { key, versionId } = named;
  if (object?.isDeleteMarker && versionId !== undefined) {
    throw new S3Error('InvalidRequest', 'The source of a copy cannot be a delete marker.');
  }
  if (object === undefined || object.isDeleteMarker) throw missingObject(key, versionId);
  checkCopyConditions(request.headers, object);
  const dataKey = openCipher(call, object.cipher, 'source')?.dataKey;
  return { bucket, object: { ...object, dataKey }, subject, target, key, versionId };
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

/** The source once more, with its blocks and all its parts. */
async function wholeSource(call: BucketCall, named: Source): Promise<Source['object']> {
  const { object } = await findSource(call, { withBlocks: true });
  if (object.objectId === named.object.objectId) return object;
  throw new StoreError('PreconditionFailed', 'the source was overwritten', {
    details: { sourceChanged: true },
  });
}

/**
 * Undefined if the copy has the checksum of its source. A copy is one write, so its checksum is
 * that of all its bytes. A CRC follows from those of the parts, and the others need the bytes.
 */
async function newChecksum(call: BucketCall, source: Source) {
  const { checksum } = source.object;
  const algorithm = requestedAlgorithm(call.request.headers) ?? checksum?.algorithm;
  if (algorithm === undefined) return undefined;
  if (checksum?.algorithm === algorithm && checksum.type === 'FULL_OBJECT') return undefined;
  const object = await wholeSource(call, source);
  const combined =
    object.parts && supportsType(algorithm, 'FULL_OBJECT')
      ? multipartChecksum(algorithm, 'FULL_OBJECT', object.parts)
      : undefined;
  if (combined !== undefined) return combined;
  const work = calculateChecksum(call, object, algorithm);
  return await withHeartbeat(call, sourceHeaders(source), work);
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
  const hasMetadata = isReplaced(headers, 'x-amz-metadata-directive');
  const hasTags = isReplaced(headers, 'x-amz-tagging-directive');
  const algorithm = requestedAlgorithm(headers);
  const source = await findSource(call, { select: {} });
  const { object, versionId } = source;
  const isItself = source.bucket.id === call.bucket.id && source.key === key && !versionId;
  const changesMore = [
    ...NOT_INHERITED,
    SSE,
    `${SSE}-customer-key`,
    `${SOURCE_SSE}-customer-key`,
  ].some((name) => headers.has(name));
  const isChange = hasMetadata || hasTags || algorithm || changesMore || encryptsByDefault(call);
  if (isItself && !isChange) {
    const message = 'A copy of an object onto itself must change something, such as its metadata.';
    throw new S3Error('InvalidRequest', message);
  }
  if (
    !hasTags &&
    object.tags?.length &&
    !decideCarriedTags(requestOf(call, forVersion('GetObjectTagging', versionId), source.subject))
      .isAllowed
  ) {
    const message = "The source's tags are not public. Set x-amz-tagging-directive to REPLACE.";
    throw new S3Error('AccessDenied', message);
  }
  checkSize(call, object.size);
  const isCustomers = object.encryption === 'customer';
  const described = await describeNewObject(call, key, headers, {
    ...source.target,
    dataKey: isCustomers ? object.dataKey : undefined,
  });
  const target = hasMetadata ? described : withMetadataOf(object, described);
  const isStoredAlike =
    target.encryption?.cipher.kind === object.encryption &&
    call.bucket.redundancy === source.bucket.redundancy;
  const written = await (isStoredAlike ? shareBlocks : copyBytes)(call, source, target);
  const modified = leaf('LastModified', isoDate(written.modifiedMs));
  return {
    headers: [
      ...sourceHeaders(source),
      ...writtenHeaders(call.bucket, key, written, target.attributes),
      ...(written.versionId === NULL_VERSION ? versionHeaders(call.bucket, NULL_VERSION) : []),
      ...(target.encryption?.headers ?? []),
    ],
    xml: root('CopyObjectResult', modified, etagXml(written.etag), checksumXml(written.checksum)),
  };
}

function withMetadataOf({ headers = [], metadata = [] }: FoundKey, target: NewObject): NewObject {
  const own = target.attributes.headers?.filter(([name]) => NOT_INHERITED.includes(name)) ?? [];
  const kept = headers.filter(([name]) => !NOT_INHERITED.includes(name));
  return { ...target, attributes: { ...target.attributes, headers: [...kept, ...own], metadata } };
}

async function shareBlocks(call: BucketCall, source: Source, target: NewObject): Promise<Written> {
  const { headers } = call.request;
  const checksum = await newChecksum(call, source);
  const kms = target.encryption?.cipher.kms ?? (source.object.kms && null);
  const encryption = source.object.encryption === 'customer' ? target.encryption : undefined;
  return await call.om.call('copyKey', {
    ...argumentsOf(call, { ...target, encryption }),
    ...compact({ checksum, kms, conditions: writeConditions(headers) }),
    source: compact({
      ...bucketRef(call, source.bucket),
      key: source.key,
      versionId: source.versionId,
    }),
    sourceObjectId: source.object.objectId,
    sourceTags: source.object.tags ?? [],
  });
}

/** For a copy that is encrypted in another way than its source, or has another redundancy. */
async function copyBytes(call: BucketCall, named: Source, target: NewObject): Promise<Written> {
  const { headers } = call.request;
  const object = await wholeSource(call, named);
  // A copy onto itself must not undo a write or a change of tags that came in between.
  const isItself =
    named.bucket.id === call.bucket.id && named.key === target.key && !named.versionId;
  const conditions = {
    ...writeConditions(headers),
    ...(isItself && { ifObjectId: object.objectId }),
  };
  const sourceTags = isItself && { sourceTags: named.object.tags ?? [] };
  const more = { conditions, isCopy: true, ...sourceTags };
  const algorithm = requestedAlgorithm(headers) ?? object.checksum?.algorithm;
  const work = withBytes(call, object, { start: 0, end: object.size }, (payload) =>
    writeObject(call, target, { ...payload, algorithm }, headers, more),
  );
  return (await withHeartbeat(call, sourceHeaders(named), work)).written;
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
  const source = await findSource(call, {
    withBlocks: true,
    select: selectionOfRange(call.request.headers.get(RANGE)) ?? {},
  });
  const range = copiedRange(call.request.headers.get(RANGE), source.object.size);
  checkSize(call, range.end - range.start);
  const headers = sourceHeaders(source);
  const work = withBytes(call, source.object, range, (payload) => writePart(call, payload));
  const { part, headers: more } = await withHeartbeat(call, headers, work);
  const { modifiedMs, etag, checksum } = part;
  const modified = leaf('LastModified', isoDate(modifiedMs));
  return {
    headers: [...headers, ...more],
    xml: root('CopyPartResult', modified, etagXml(etag), checksumValueXml(checksum)),
  };
}
