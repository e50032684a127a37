import { uploadExpirationOf } from '../../model/lifecycle.js';
import { supportsType } from '../../model/multipart-checksums.js';
import type { BucketInfo, MultipartUploadInfo, PartInfo } from '../../model/namespace.js';
import type { FoundUpload, UploadRef } from '../../rpc/api/om-api.js';
import { uploadValuesOf } from '../access.js';
import {
  checksumHeaderName,
  checksumValueXml,
  requestedAlgorithm,
  requestedType,
} from '../body/checksums.js';
import type { Payload } from '../body/payload.js';
import { store, uploadPayload } from '../body/transfer.js';
import { type BucketCall, hold, refOf } from '../call.js';
import { compact } from '../compact.js';
import { invalidArgument, S3Error } from '../errors.js';
import { httpDate, isoDate } from '../http/encoding.js';
import { NO_CONTENT, type Reply } from '../http/reply.js';
import { countOf, partNumberOf } from '../http/request.js';
import { element, etagXml, leaf, root, userXml } from '../xml/write.js';
import { openCipher, SSE, STORE_KEY_HEADERS } from './encryption.js';
import { MAX_PAGE_ENTRIES, STORAGE_CLASS_XML } from './listing.js';
import { ruleIdText } from './object-headers.js';
import { argumentsOf, describeNewObject } from './put-object.js';

export function uploadRef(call: BucketCall): UploadRef {
  const { key, query } = call.request;
  return { ...refOf(call), key, uploadId: query.get('uploadId') ?? '' };
}

export function namesXml({ bucket, request }: BucketCall): string {
  return leaf('Bucket', bucket.name) + leaf('Key', request.key);
}

function abortHeaders(bucket: BucketInfo, upload: MultipartUploadInfo): string[] {
  const due = uploadExpirationOf(bucket.lifecycle, upload);
  if (due === undefined) return [];
  return ['x-amz-abort-date', httpDate(due.dueMs), 'x-amz-abort-rule-id', ruleIdText(due.ruleId)];
}

export async function createMultipartUpload(call: BucketCall): Promise<Reply> {
  const { key, headers } = call.request;
  const checksumAlgorithm = requestedAlgorithm(headers);
  const checksumType = requestedType(headers);
  if (
    checksumType !== undefined &&
    !(checksumAlgorithm && supportsType(checksumAlgorithm, checksumType))
  ) {
    const message = `x-amz-checksum-algorithm must name an algorithm that can be ${checksumType}.`;
    throw new S3Error('InvalidRequest', message);
  }
  const object = await describeNewObject(call, key, headers);
  const values = uploadValuesOf(headers);
  const upload = await call.om.call('createMultipartUpload', {
    ...argumentsOf(call, object),
    ...compact({ checksumAlgorithm, checksumType, values: values.length > 0 ? values : undefined }),
  });
  const reply = [...abortHeaders(call.bucket, upload), ...(object.encryption?.headers ?? [])];
  if (upload.checksumAlgorithm) reply.push('x-amz-checksum-algorithm', upload.checksumAlgorithm);
  if (upload.checksumType) reply.push('x-amz-checksum-type', upload.checksumType);
  const id = leaf('UploadId', upload.uploadId);
  return { headers: reply, xml: root('InitiateMultipartUploadResult', namesXml(call), id) };
}

/** Stores a part, with the checksum that its upload announced even if the sender gives none. */
export async function writePart(
  call: BucketCall,
  payload: Payload,
): Promise<{ part: PartInfo; headers: readonly string[] }> {
  const { om } = call;
  const partNumber = partNumberOf(call.request);
  if (partNumber === undefined) throw invalidArgument('partNumber', 'A part needs a partNumber.');
  const ref = uploadRef(call);
  const upload: FoundUpload = call.upload ?? (await om.call('getMultipartUpload', ref));
  const encryption = openCipher(call, upload.cipher, 'upload');
  if (
    encryption === undefined &&
    STORE_KEY_HEADERS.some((name) => call.request.headers.has(name))
  ) {
    throw invalidArgument(SSE, 'Ask for encryption when the upload starts.');
  }
  const algorithm = upload.checksumAlgorithm ?? payload.algorithm;
  if ((payload.algorithm ?? algorithm) !== algorithm) {
    const message = `The upload has ${algorithm} checksums, and the part has ${payload.algorithm}.`;
    throw new S3Error('InvalidRequest', message);
  }
  const part = await store(call, payload, { algorithm, encryption, partNumber }, (stored) =>
    om.call('commitPart', {
      ...ref,
      ...stored,
      partNumber,
      ...(encryption && { isEncrypted: true }),
    }),
  );
  return { part, headers: encryption?.headers ?? [] };
}

export async function uploadPart(call: BucketCall): Promise<Reply> {
  const written = await writePart(call, uploadPayload(call));
  const { etag, checksum } = written.part;
  const headers = ['ETag', `"${etag}"`, ...written.headers];
  if (checksum) headers.push(checksumHeaderName(checksum.algorithm), checksum.value);
  return { headers };
}

export async function abortMultipartUpload(call: BucketCall): Promise<Reply> {
  const args = { ...uploadRef(call), ...(call.level >= 4 && { mayRepeat: true }) };
  await call.om.call('abortMultipartUpload', args);
  return NO_CONTENT;
}

export async function listParts(call: BucketCall): Promise<Reply> {
  const { query } = call.request;
  const maxParts = countOf(query, 'max-parts') ?? MAX_PAGE_ENTRIES;
  const after = countOf(query, 'part-number-marker') ?? 0;
  const args = { ...uploadRef(call), after, limit: Math.min(maxParts, MAX_PAGE_ENTRIES) };
  await hold(call, call.services.buffers);
  const { upload, items, isTruncated } = await call.om.call('listParts', args);
  const xml = root(
    'ListPartsResult',
    namesXml(call),
    leaf('UploadId', upload.uploadId),
    userXml('Initiator', upload.owner),
    userXml('Owner', upload.owner),
    STORAGE_CLASS_XML,
    leaf('ChecksumAlgorithm', upload.checksumAlgorithm),
    leaf('ChecksumType', upload.checksumType),
    leaf('PartNumberMarker', after),
    leaf('NextPartNumberMarker', items.at(-1)?.partNumber ?? 0),
    leaf('MaxParts', maxParts),
    leaf('IsTruncated', isTruncated && maxParts > 0),
    items.map((part) =>
      element(
        'Part',
        leaf('PartNumber', part.partNumber),
        leaf('LastModified', isoDate(part.modifiedMs)),
        etagXml(part.etag),
        leaf('Size', part.size),
        checksumValueXml(part.checksum),
      ),
    ),
  );
  return { headers: abortHeaders(call.bucket, upload), xml };
}
