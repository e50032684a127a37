/** The S3 operations of multipart uploads (S3-47 to S3-53). */
import { authorize } from './access.js';
import {
  type BucketCall,
  bucketIn,
  type Handlers,
  type Plan,
  type Reply,
  refuse,
} from './calls.js';
import { type Change, type Conditions, checkEncrypted, checkFileName } from './change.js';
import {
  checksumField,
  checksumFields,
  checksumHeader,
  checksumOf,
  encodePath,
  isoSeconds,
  md5Of,
  quoted,
  userOf,
  xml,
} from './formats.js';
import { abortHeaders } from './lifecycle.js';
import { checkCustomerKey, encryptionHeaders, SSE } from './object-reads.js';
import {
  ALGORITHMS,
  conditionsOf,
  describe,
  etagOf,
  isDescribed,
  ORIGIN,
  sourceOf,
  verifiedChecksum,
  writtenHeaders,
} from './object-writes.js';
import {
  type Bucket,
  type Checksum,
  currentOf,
  type Part,
  type Upload,
  type Version,
} from './state.js';

export type NamedPart = Pick<Part, 'number' | 'etag' | 'checksum'>;

export type UploadName = Pick<Upload, 'key' | 'uploadId'>;

const nameOf = ({ key, query }: BucketCall): UploadName => ({ key, uploadId: query['uploadId']! });

function findUpload({ uploads }: Bucket, { key, uploadId }: UploadName): Upload | undefined {
  return uploads.find((one) => one.key === key && one.uploadId === uploadId);
}

export function requireUpload(bucket: Bucket, name: UploadName): Upload {
  return findUpload(bucket, name) ?? refuse('404 NoSuchUpload');
}

export function addUpload(
  { entry }: Change,
  bucket: Bucket,
  fresh: Omit<Upload, 'uploadId' | 'timeMs' | 'parts'>,
): Upload {
  checkFileName(bucket, fresh.key);
  checkEncrypted(bucket, fresh.description.encryption);
  const upload = {
    ...fresh,
    uploadId: `${entry.result.uploadId}`,
    timeMs: entry.timeMs,
    parts: [],
  };
  bucket.uploads = [...bucket.uploads, upload];
  return upload;
}

export function addPart(change: Change, bucket: Bucket, name: UploadName, part: Part): void {
  const upload = requireUpload(bucket, name);
  const others = upload.parts.filter(({ number }) => number !== part.number);
  const parts = [...others, part].sort((a, b) => a.number - b.number);
  bucket.uploads = bucket.uploads.map((one) => (one === upload ? { ...one, parts } : one));
  change.checkQuota(bucket);
}

export function checksumOfParts(upload: Upload, parts: readonly Part[], bytes: Buffer) {
  const { algorithm, checksumType } = upload;
  if (algorithm === undefined) return undefined;
  if (checksumType === 'FULL_OBJECT') return checksumOf(algorithm, bytes);
  const digests = parts.map(({ checksum }) => Buffer.from(checksum!.value, 'base64'));
  const { value } = checksumOf(algorithm, Buffer.concat(digests));
  return { algorithm, type: 'COMPOSITE', value: `${value}-${parts.length}` };
}

export interface Completion extends UploadName {
  readonly parts: readonly NamedPart[];
  readonly minPartBytes: number;
  readonly conditions?: Conditions;
  /** What the client expects of the object. */
  readonly size?: string | undefined;
  readonly checksum?: string | undefined;
}

export function completeUpload(change: Change, bucket: Bucket, completion: Completion): Version {
  const { key, uploadId, parts: named, minPartBytes, conditions } = completion;
  const isNamed = (part: Part, { number, etag, checksum = part.checksum }: NamedPart): boolean =>
    part.number === number && part.etag === etag && part.checksum?.value === checksum?.value;
  const current = currentOf(bucket, key);
  const earlier = current?.uploadId === uploadId ? current.parts! : [];
  if (earlier.length === named.length && earlier.every((part, at) => isNamed(part, named[at]!))) {
    const { bytes, checksum } = current!;
    if (Number(completion.size ?? bytes.length) !== bytes.length) refuse('400 InvalidRequest');
    if ((completion.checksum ?? checksum?.value) !== checksum?.value) refuse('400 BadDigest');
    return current!;
  }
  const upload = requireUpload(bucket, completion);
  if (named.some(({ number }, at) => at > 0 && number <= named[at - 1]!.number)) {
    refuse('400 InvalidPartOrder');
  }
  const parts = named.map(
    (one) => upload.parts.find((part) => isNamed(part, one)) ?? refuse('400 InvalidPart'),
  );
  if (parts.slice(0, -1).some(({ bytes }) => bytes.length < minPartBytes)) {
    refuse('400 EntityTooSmall', 'PartTooSmall');
  }
  const bytes = Buffer.concat(parts.map((part) => part.bytes));
  // The store's own client sends no MD5, and so the ETag of its part is text.
  const digests = parts.map(({ etag }) => Buffer.from(etag, etag.includes('-') ? 'utf8' : 'hex'));
  const etag = `${md5Of(Buffer.concat(digests))}-${parts.length}`;
  const checksum = checksumOfParts(upload, parts, bytes);
  if (Number(completion.size ?? bytes.length) !== bytes.length) refuse('400 InvalidRequest');
  if ((completion.checksum ?? checksum?.value) !== checksum?.value) refuse('400 BadDigest');
  const content = { kind: 'object', key, bytes, etag, checksum, parts, uploadId } as const;
  bucket.uploads = bucket.uploads.filter((one) => one !== upload);
  change.user ??= upload.description.owner;
  const object = { ...upload.description, ...content };
  return change.write(bucket, object, 'CompleteMultipartUpload', conditions);
}

function create(call: BucketCall): Plan {
  const { found, key } = call;
  authorize(call, 'PutObject');
  const algorithm = call.headers['x-amz-checksum-algorithm'];
  const checksumType = algorithm && (call.headers['x-amz-checksum-type'] ?? 'COMPOSITE');
  if (checksumType === 'FULL_OBJECT' && !algorithm?.startsWith('CRC')) refuse('400 InvalidRequest');
  const description = describe(call);
  return {
    method: 'createMultipartUpload',
    fits: (args) => isDescribed(args, description) && args.cipher?.kind === description.encryption,
    commit(change) {
      const fresh = { key, description, algorithm, checksumType };
      const upload = addUpload(change, change.open(found), fresh);
      const headers = {
        ...abortHeaders(found, upload),
        ...encryptionHeaders(description),
        'x-amz-checksum-algorithm': algorithm,
        'x-amz-checksum-type': checksumType,
      };
      const result = { Bucket: found.name, Key: key, UploadId: upload.uploadId };
      return { status: '200', headers, body: xml({ InitiateMultipartUploadResult: result }) };
    },
  };
}

function writePart(
  call: BucketCall,
  bytes: Buffer,
  replyOf: (part: Part) => Omit<Reply, 'status'>,
): Plan {
  const { found, headers } = call;
  const { description, algorithm } = requireUpload(found, nameOf(call));
  checkCustomerKey(description, headers[`${SSE}-customer-key`], '400 InvalidRequest');
  const sent = ALGORITHMS.find((one) => checksumHeader(one) in headers);
  if (sent && algorithm && sent !== algorithm) refuse('400 InvalidRequest');
  const checksum: Checksum | undefined =
    verifiedChecksum(call) ?? (algorithm ? checksumOf(algorithm, bytes) : undefined);
  return {
    method: 'commitPart',
    fits: ({ etag }) => description.encryption === 'customer' || etag === md5Of(bytes),
    commit(change) {
      const number = Number(call.query['partNumber']);
      const etag = etagOf(change, bytes, description);
      const part = { number, bytes, etag, checksum, timeMs: change.entry.timeMs };
      addPart(change, change.open(found), nameOf(call), part);
      const reply = replyOf(part);
      const all = { ...reply.headers, ...encryptionHeaders(description) };
      return { ...reply, status: '200', headers: all };
    },
  };
}

function uploadPart(call: BucketCall): Plan {
  authorize(call, 'PutObject');
  return writePart(call, call.body, ({ etag, checksum }) => ({
    headers: {
      etag: quoted(etag),
      ...(checksum && { [checksumHeader(checksum.algorithm)]: checksum.value }),
    },
  }));
}

function copyPart(call: BucketCall): Plan {
  authorize(call, 'PutObject');
  const { object, headers } = sourceOf(call);
  const range = call.headers['x-amz-copy-source-range']?.match(/\d+/g)?.map(Number);
  const [first = 0, last = object.bytes.length - 1] = range ?? [];
  if (last >= object.bytes.length) refuse('416 InvalidRange');
  return writePart(call, object.bytes.subarray(first, last + 1), ({ timeMs, etag, checksum }) => {
    const result = { LastModified: isoSeconds(timeMs), ETag: quoted(etag) };
    return { headers, body: xml({ CopyPartResult: { ...result, ...checksumField(checksum) } }) };
  });
}

function complete(call: BucketCall): Plan {
  const { found, key, minPartBytes } = call;
  const parts = call.meaning as NamedPart[];
  authorize(call, 'PutObject');
  if (parts.some(({ number }, at) => number !== at + 1)) {
    const later = findUpload(bucketIn(call.second, found), nameOf(call));
    if (later && (later.algorithm || parts.some(({ checksum }) => checksum)))
      refuse('400 InvalidPartOrder');
  }
  const described = findUpload(found, nameOf(call))?.description;
  const ofCipher = described?.encryption === 'store' && encryptionHeaders(described);
  return {
    method: 'completeMultipartUpload',
    commit(change) {
      const completion = {
        ...nameOf(call),
        parts,
        minPartBytes,
        conditions: conditionsOf(call),
        size: call.headers['x-amz-mp-object-size'],
        checksum: ALGORITHMS.map((one) => call.headers[checksumHeader(one)]).find(Boolean),
      };
      const version = completeUpload(change, change.open(found), completion);
      const result = {
        Location: `${ORIGIN}/${found.name}/${encodePath(key)}`,
        Bucket: found.name,
        Key: key,
        ETag: quoted(version.etag),
        ...checksumFields(version.checksum),
      };
      // The gateway does not know the upload's tags, so no rule that names one is shown here.
      const headers = writtenHeaders(found, { ...version, tags: {} });
      return {
        status: '200',
        headers: { ...headers, ...ofCipher },
        body: xml({ CompleteMultipartUploadResult: result }),
      };
    },
  };
}

function abort(call: BucketCall): Plan {
  authorize(call, 'AbortMultipartUpload');
  return {
    method: 'abortMultipartUpload',
    commit(change) {
      const bucket = change.open(call.found);
      const name = nameOf(call);
      const isObject = currentOf(bucket, name.key)?.uploadId === name.uploadId;
      if (isObject || name.uploadId === 'unknown') refuse('404 NoSuchUpload');
      const upload = findUpload(bucket, name);
      bucket.uploads = bucket.uploads.filter((one) => one !== upload);
      return { status: '204' };
    },
  };
}

function listParts(call: BucketCall): Reply {
  const { found, query } = call;
  authorize(call, 'ListMultipartUploadParts');
  const upload = requireUpload(bucketIn(call.second, found), nameOf(call));
  const marker = Number(query['part-number-marker'] ?? 0);
  const most = Number(query['max-parts'] ?? 1000);
  const left = upload.parts.filter(({ number }) => number > marker);
  const page = left.slice(0, most);
  const ListPartsResult = {
    Bucket: found.name,
    Key: upload.key,
    UploadId: upload.uploadId,
    Initiator: userOf(upload.description.owner),
    Owner: userOf(upload.description.owner),
    StorageClass: 'STANDARD',
    ChecksumAlgorithm: upload.algorithm,
    ChecksumType: upload.checksumType,
    PartNumberMarker: marker,
    NextPartNumberMarker: page.at(-1)?.number ?? 0,
    MaxParts: most,
    IsTruncated: most > 0 && left.length > most,
    Part: page.map(({ number, timeMs, etag, bytes, checksum }) => ({
      PartNumber: number,
      LastModified: isoSeconds(timeMs),
      ETag: quoted(etag),
      Size: bytes.length,
      ...checksumField(checksum),
    })),
  };
  return { status: '200', headers: abortHeaders(found, upload), body: xml({ ListPartsResult }) };
}

export const MULTIPART: Handlers = {
  CreateMultipartUpload: create,
  UploadPart: uploadPart,
  UploadPartCopy: copyPart,
  CompleteMultipartUpload: complete,
  AbortMultipartUpload: abort,
  ListParts: listParts,
};
