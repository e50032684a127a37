import { isStoreError } from '../../model/errors.js';
import { uploadExpirationOf } from '../../model/lifecycle.js';
import type { BucketInfo, MultipartUploadInfo, PartInfo } from '../../model/namespace.js';
import type { UploadRef } from '../../rpc/om-api.js';
import {
  checksumHeaderName,
  checksumValueXml,
  checksumXml,
  claimedChecksum,
  parseAlgorithm,
  requestedAlgorithm,
  requestedType,
} from '../body/checksums.js';
import type { Payload } from '../body/payload.js';
import { readBody, store, uploadPayload } from '../body/transfer.js';
import { accessKeyOf, type BucketCall, hold, refOf } from '../call.js';
import { compact } from '../compact.js';
import { invalidArgument, S3Error } from '../errors.js';
import { httpDate, isoDate } from '../http/encoding.js';
import { NO_CONTENT, type Reply } from '../http/reply.js';
import { countOf, MAX_PART_NUMBER, objectUrl, partNumberOf } from '../http/request.js';
import { malformedXml, parseXml, type XmlElement } from '../xml/parse.js';
import { element, etagXml, leaf, root, userXml } from '../xml/write.js';
import { unquote, writeConditions } from './conditions.js';
import { MAX_PAGE_ENTRIES, STORAGE_CLASS_XML } from './listing.js';
import { ruleIdText, writtenHeaders } from './object-headers.js';
import { attributesOf } from './put-object.js';

function uploadRef(call: BucketCall): UploadRef {
  const { key, query } = call.request;
  return { ...refOf(call), key, uploadId: query.get('uploadId') ?? '' };
}

function namesXml({ bucket, request }: BucketCall): string {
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
  const refused = checksumType === 'COMPOSITE' ? 'CRC64' : 'SHA';
  if (checksumType !== undefined && (checksumAlgorithm?.startsWith(refused) ?? true)) {
    const message = `x-amz-checksum-algorithm must name an algorithm that can be ${checksumType}.`;
    throw new S3Error('InvalidRequest', message);
  }
  const upload = await call.services.om.call('createMultipartUpload', {
    ...refOf(call),
    ...compact({ checksumAlgorithm, checksumType }),
    key,
    owner: accessKeyOf(call).user,
    attributes: attributesOf(headers),
  });
  const reply = abortHeaders(call.bucket, upload);
  if (upload.checksumAlgorithm) reply.push('x-amz-checksum-algorithm', upload.checksumAlgorithm);
  if (upload.checksumType) reply.push('x-amz-checksum-type', upload.checksumType);
  const id = leaf('UploadId', upload.uploadId);
  return { headers: reply, xml: root('InitiateMultipartUploadResult', namesXml(call), id) };
}

/** Stores a part, with the checksum that its upload announced even if the sender gives none. */
export async function writePart(call: BucketCall, payload: Payload): Promise<PartInfo> {
  const { om } = call.services;
  const partNumber = partNumberOf(call.request);
  if (partNumber === undefined) throw invalidArgument('partNumber', 'A part needs a partNumber.');
  const ref = uploadRef(call);
  const upload = await om.call('getMultipartUpload', ref);
  const algorithm = upload.checksumAlgorithm ?? payload.algorithm;
  if ((payload.algorithm ?? algorithm) !== algorithm) {
    const message = `The upload has ${algorithm} checksums, and the part has ${payload.algorithm}.`;
    throw new S3Error('InvalidRequest', message);
  }
  return store(call, payload, algorithm, (stored) =>
    om.call('commitPart', { ...ref, ...stored, partNumber }),
  );
}

export async function uploadPart(call: BucketCall): Promise<Reply> {
  const { etag, checksum } = await writePart(call, uploadPayload(call));
  const headers = ['ETag', `"${etag}"`];
  if (checksum) headers.push(checksumHeaderName(checksum.algorithm), checksum.value);
  return { headers };
}

function parsePart(xml: XmlElement) {
  const partNumber = xml.integerOf('PartNumber');
  if (partNumber === undefined) throw malformedXml('a Part has no PartNumber');
  if (partNumber < 1 || partNumber > MAX_PART_NUMBER) {
    throw invalidArgument('PartNumber', `PartNumber must be from 1 to ${MAX_PART_NUMBER}.`);
  }
  const [checksum, another] = xml.children
    .filter(({ name, text }) => name.startsWith('Checksum') && text !== '')
    .map(({ name, text }) => ({
      algorithm: parseAlgorithm(name.slice('Checksum'.length)),
      value: text,
    }));
  if (another) throw new S3Error('InvalidPart', `Part ${partNumber} has only one checksum.`);
  return compact({ partNumber, etag: unquote(xml.required('ETag').text), checksum });
}

export async function completeMultipartUpload(call: BucketCall): Promise<Reply> {
  const { request, bucket } = call;
  const { headers, key } = request;
  const claimed = claimedChecksum(headers);
  const checksumType = requestedType(headers);
  const options = compact({
    checksum: claimed && compact({ ...claimed, type: checksumType }),
    checksumType,
    size: countOf(headers, 'x-amz-mp-object-size'),
    conditions: writeConditions(headers),
  });
  const body = await readBody(call, { ignoresChecksum: true });
  const document = await parseXml(body, 'CompleteMultipartUpload', 'CompletedMultipartUpload');
  const parts = document.all('Part').map(parsePart);
  if (parts.length === 0 || parts.length > MAX_PART_NUMBER) {
    throw malformedXml(`it must name 1 to ${MAX_PART_NUMBER} parts`);
  }
  const args = { ...uploadRef(call), ...options, parts };
  const written = await call.services.om.call('completeMultipartUpload', args).catch((cause) => {
    // Another size or checksum algorithm than the upload has.
    if (!isStoreError(cause, 'InvalidArgument')) throw cause;
    throw new S3Error('InvalidRequest', cause.message, { cause });
  });
  const xml = root(
    'CompleteMultipartUploadResult',
    leaf('Location', objectUrl(request, key, call.exchange.isSecure)),
    namesXml(call),
    etagXml(written.etag),
    checksumXml(written.checksum),
  );
  return { headers: writtenHeaders(bucket, key, written), xml };
}

export async function abortMultipartUpload(call: BucketCall): Promise<Reply> {
  await call.services.om.call('abortMultipartUpload', uploadRef(call));
  return NO_CONTENT;
}

export async function listParts(call: BucketCall): Promise<Reply> {
  const { query } = call.request;
  const maxParts = countOf(query, 'max-parts') ?? MAX_PAGE_ENTRIES;
  const after = countOf(query, 'part-number-marker') ?? 0;
  const args = { ...uploadRef(call), after, limit: Math.min(maxParts, MAX_PAGE_ENTRIES) };
  await hold(call, call.services.buffers);
  const { upload, items, isTruncated } = await call.services.om.call('listParts', args);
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
