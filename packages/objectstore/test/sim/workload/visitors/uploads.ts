/** The S3 requests of multipart uploads. Any visitor may continue any upload. */
import { checksumField, checksumHeader, checksumOf, quoted, xml } from '../../model/formats.js';
import { checksumOfParts, type NamedPart } from '../../model/multipart.js';
import { ALGORITHMS } from '../../model/object-writes.js';
import { NO_BYTES, type Part, type Upload } from '../../model/state.js';
import {
  ALL_BUCKETS,
  customerHeaders,
  type Draws,
  type Errand,
  type HeaderFields,
} from './draws.js';
import { copying } from './objects.js';
import type { Visitor } from './visitor.js';

interface Chosen {
  readonly bucket: string;
  readonly key: string;
  readonly uploadId: string;
  readonly parts: readonly Part[];
  readonly upload?: Upload;
}

/** Mostly one of the newest, so that the visitors meet there. Else one that is over. */
function chooseUpload(draw: Draws, leastParts = 0): Chosen {
  const states = [...new Set(ALL_BUCKETS)].flatMap((name) => draw.stateOf(name) ?? []);
  const open = states
    .flatMap(({ name, uploads }) => uploads.map((upload) => ({ ...upload, upload, bucket: name })))
    .filter(({ parts }) => parts.length >= leastParts)
    .sort((a, b) => b.timeMs - a.timeMs);
  const completed = states.flatMap(({ name, versions }) =>
    versions.flatMap(({ key, uploadId, parts = [] }) =>
      uploadId ? [{ bucket: name, key, uploadId, parts }] : [],
    ),
  );
  const candidates: Chosen[] = draw.chance(90) ? open.slice(0, draw.one([2, 4, 99])) : completed;
  return draw.one(candidates) ?? { ...draw.place(), uploadId: 'unknown', parts: [] };
}

function create(visitor: Visitor, draw: Draws): Promise<unknown> {
  const place = draw.placeToWrite();
  const algorithm = draw.maybe(40, draw.one(['CRC32', ...ALGORITHMS]));
  const headers = {
    ...draw.description(place.bucket),
    'x-amz-checksum-algorithm': algorithm,
    'x-amz-checksum-type': algorithm && draw.one([undefined, 'COMPOSITE', 'FULL_OBJECT']),
  };
  const query = { uploads: '' };
  return visitor.send({
    operation: 'CreateMultipartUpload',
    method: 'POST',
    ...place,
    query,
    headers,
  });
}

function partOf(draw: Draws) {
  const { bucket, key, uploadId, upload, parts } = chooseUpload(draw);
  const partNumber = draw.chance(80) ? Math.min(parts.length + 1, 3) : draw.one([1, 2, 3, 17]);
  const headers = customerHeaders(draw.customerKey(upload?.description));
  return { upload, sent: { method: 'PUT', bucket, key, query: { uploadId, partNumber }, headers } };
}

function putPart(visitor: Visitor, draw: Draws): Promise<unknown> {
  const { upload, sent } = partOf(draw);
  // Of two bodies the longer one, so that few parts are too small for their upload to complete.
  const [body = NO_BYTES] = [draw.bytes(), draw.bytes()].sort((a, b) => b.length - a.length);
  const headers = { ...sent.headers, ...draw.digests(body, draw.maybe(90, upload?.algorithm)) };
  return visitor.send({
    ...sent,
    operation: 'UploadPart',
    headers,
    body,
    framing: draw.framing(body),
  });
}

function copyPart(visitor: Visitor, draw: Draws): Promise<unknown> {
  const { sent } = partOf(draw);
  const source = draw.target({ snapshotPercent: 10 });
  const { headers: named, meaning } = copying(draw, source, Object.keys(sent.headers).length > 0);
  const offsets = [0, 1].map(() => draw.offset(source.version ?? { bytes: NO_BYTES }));
  const range = draw.maybe(60, `bytes=${offsets.sort((a, b) => a - b).join('-')}`);
  const headers = { ...sent.headers, ...named, 'x-amz-copy-source-range': range };
  return visitor.send({ ...sent, operation: 'UploadPartCopy', headers, meaning });
}

/** What a client may say about the whole object, which is wrong now and then. */
function claimsOf(draw: Draws, upload: Upload | undefined, parts: readonly Part[]): HeaderFields {
  if (upload === undefined || draw.chance(60)) return {};
  const bytes = Buffer.concat(parts.map((part) => part.bytes));
  const checksum = checksumOfParts(upload, parts, bytes);
  return {
    'x-amz-mp-object-size': `${bytes.length + (draw.chance(12) ? 1 : 0)}`,
    ...(checksum && { [checksumHeader(checksum.algorithm)]: checksum.value }),
  };
}

function complete(visitor: Visitor, draw: Draws): Promise<unknown> {
  const { bucket, key, uploadId, upload, parts } = chooseUpload(draw, draw.one([1, 2, 2, 3]));
  const chosen = parts.filter(({ number }, at) => draw.chance(number === at + 1 ? 92 : 50));
  const named: NamedPart[] = chosen.map(({ number, etag, checksum }) => ({
    number,
    etag: draw.chance(97) ? etag : 'other',
    checksum: draw.maybe(
      50,
      checksum &&
        (draw.chance(92) ? checksum : checksumOf(checksum.algorithm, Buffer.from('other'))),
    ),
  }));
  if (named.length === 0) named.push({ number: 1, etag: 'none' });
  if (draw.chance(4)) named.push(draw.one(named));
  if (draw.chance(4)) named.reverse();
  const Part = named.map(({ number, etag, checksum }) => ({
    PartNumber: number,
    ETag: quoted(etag),
    ...checksumField(checksum),
  }));
  return visitor.send({
    operation: 'CompleteMultipartUpload',
    method: 'POST',
    bucket,
    key,
    query: { uploadId },
    headers: {
      ...draw.writeConditions({ bucket, key }),
      ...claimsOf(draw, upload, draw.chance(85) ? chosen : parts),
    },
    body: xml({ CompleteMultipartUpload: { Part } }),
    meaning: named,
  });
}

function abort(visitor: Visitor, draw: Draws): Promise<unknown> {
  const { bucket, key, uploadId } = chooseUpload(draw);
  const query = { uploadId };
  return visitor.send({ operation: 'AbortMultipartUpload', method: 'DELETE', bucket, key, query });
}

function listParts(visitor: Visitor, draw: Draws): Promise<unknown> {
  const { bucket, key, uploadId } = chooseUpload(draw, 1);
  const query = {
    uploadId,
    'max-parts': draw.maybe(60, draw.below(4)),
    'part-number-marker': draw.maybe(50, draw.below(4)),
  };
  return visitor.send({ operation: 'ListParts', method: 'GET', bucket, key, query });
}

export const UPLOAD_ERRANDS: readonly Errand[] = [
  { name: 'CreateMultipartUpload', weight: 26, run: create },
  { name: 'UploadPart', weight: 65, run: putPart },
  { name: 'UploadPartCopy', weight: 22, run: copyPart },
  { name: 'CompleteMultipartUpload', weight: 45, run: complete },
  { name: 'AbortMultipartUpload', weight: 6, run: abort },
  { name: 'ListParts', weight: 14, run: listParts },
];
