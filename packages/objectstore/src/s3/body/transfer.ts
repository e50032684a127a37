/** Moves payloads into the store and into memory, verifying them on the way. */
import { createHmac } from 'node:crypto';
import type { ByteSource, WriteDataOptions } from '../../client/data/data-access.js';
import { encrypt } from '../../client/data/encryption.js';
import { SLAB_BYTES } from '../../client/data/slabs.js';
import { SMALL_BLOCK_BYTES } from '../../model/blocks.js';
import type { ChecksumAlgorithm, ObjectChecksum } from '../../model/namespace.js';
import { storedSizeOf } from '../../model/segments.js';
import type { WrittenData } from '../../rpc/api/om-api.js';
import { type BucketCall, type Call, hold, type Services, TINY_BODY_BYTES } from '../call.js';
import { S3Error } from '../errors.js';
import { countOf } from '../http/request.js';
import { inlineDataOf } from '../inline-commits.js';
import type { OpenCipher } from '../operations/encryption.js';
import { type DocumentType, parseXml } from '../xml/parse.js';
import { announcedAlgorithm, checksumOf, SDK_ALGORITHM } from './checksums.js';
import { type DigestName, type Digests, digestsOf } from './digests.js';
import type { Source } from './flow.js';
import { BodyHashes } from './hashing.js';
import { Intake } from './intake.js';
import { type Payload, RequestPayload } from './payload.js';

/** Verified bytes on the datanodes, which no key refers to yet. */
export interface Stored {
  readonly data: WrittenData;
  readonly etag: string;
  readonly checksum?: ObjectChecksum;
}

/** The body of PutObject or UploadPart. */
export function uploadPayload({ exchange, request, verifier, services }: Call): Payload {
  const { headers } = request;
  if (!headers.has('content-length') && !headers.has('transfer-encoding')) {
    throw new S3Error('MissingContentLength', 'An upload needs a Content-Length header.');
  }
  const maxBytes = services.settings.maxUploadBytes;
  const options = { verifier, maxBytes, tooLarge: 'EntityTooLarge' } as const;
  const payload = new RequestPayload(exchange, headers, options);
  if (payload.algorithm !== undefined || announcedAlgorithm(headers) === undefined) return payload;
  throw new S3Error('InvalidRequest', `${SDK_ALGORITHM} needs a checksum in a header or trailer.`);
}

export interface StoreOptions {
  /** That of the checksum to keep. */
  readonly algorithm: ChecksumAlgorithm | undefined;
  readonly encryption: Pick<OpenCipher, 'cipher' | 'dataKey'> | undefined;
  readonly partNumber: number;
  /** The payload is tiny and is not written: `commit` gets its bytes. */
  readonly isInline?: boolean;
}

/** What a slow upload hands on at a time, as one block. It is a multiple of every buffer's size. */
const BURST_BYTES = 4 * 1024 * 1024;
const FEW_TRANSFERS = 16;

/**
 * Stores and verifies the payload, and only then calls `commit`. After any failure its blocks are
 * freed.
 */
export async function store<Result>(
  call: BucketCall,
  payload: Payload,
  { algorithm, encryption, partNumber, isInline }: StoreOptions,
  commit: (stored: Stored) => Promise<Result>,
): Promise<Result> {
  const { services } = call;
  const { redundancy } = call.bucket;
  const names: DigestName[] = ['MD5'];
  for (const name of payload.digestNames) if (!names.includes(name)) names.push(name);
  if (algorithm !== undefined && !names.includes(algorithm)) names.push(algorithm);
  const write: Write = (source, options) => {
    const isSmall = source instanceof Uint8Array;
    const output = isSmall
      ? undefined
      : { buffers: services.slabs, pausesEvery: options.blockBytes && BURST_BYTES };
    const stored = encryption
      ? encrypt(source, { ...encryption, partNumber }, services.runtime.random, output)
      : source;
    if (isInline) return inlineDataOf(stored);
    return services.data.write(stored, redundancy ? { ...options, redundancy } : options);
  };
  let data: WrittenData;
  let digests: Digests;
  if (payload.length !== undefined && payload.length <= SMALL_BLOCK_BYTES) {
    const bytes = await receive(call, payload);
    digests = await digestsOf(names, bytes);
    payload.verify(digests);
    data = await write(bytes, {});
  } else {
    using hashes = new BodyHashes(services, names);
    const sizeOf = encryption ? storedSizeOf : (bytes: number): number => bytes;
    const verified = payload.digestNames;
    const verify = (found: Digests): void => payload.verify(found);
    data = await writeLarge(call, payload, sizeOf, (source, options) =>
      write(
        hashes.pass(source, { slabBytes: slabBytesOf(services, options), verified, verify }),
        options,
      ),
    );
    digests = await hashes.digests();
  }
  const md5 = digests.MD5 ?? Buffer.alloc(0);
  // The MD5 would tell whoever lacks the client's key what the object holds.
  const isHidden = encryption?.cipher.kind === 'customer';
  const etag = (
    isHidden ? createHmac('md5', encryption.dataKey).update(md5).digest() : md5
  ).toString('hex');
  const checksum = checksumOf(digests, algorithm);
  try {
    await call.rights.confirm(call.accessKey);
    return await commit(checksum === undefined ? { data, etag } : { data, etag, checksum });
  } catch (error) {
    services.data.discard(data);
    throw error;
  }
}

/**
 * Larger slabs halve the steps of a long body, and are what a coded write sends at a time, so that
 * it needs no copy. Many such bodies would hold too much memory in slabs that are still filling.
 */
function slabBytesOf({ transfers }: Services, { expectedBytes = 0 }: WriteDataOptions): number {
  return expectedBytes >= BURST_BYTES && transfers.used <= FEW_TRANSFERS
    ? 2 * SLAB_BYTES
    : SLAB_BYTES;
}

type Write<Bytes = ByteSource> = (source: Bytes, options: WriteDataOptions) => Promise<WrittenData>;

/**
 * A fast client streams, if a transfer is free. Any other body is gathered, and handed on in bursts
 * of one block each, so that the hash, the cipher and the writer hold nothing between two bursts.
 */
async function writeLarge(
  { services, exchange }: Call,
  payload: Payload,
  storedBytesOf: (bytes: number) => number,
  write: Write<Source>,
): Promise<WrittenData> {
  const { transfers, bursts } = services;
  const { signal } = exchange;
  if (payload.isStored) return await services.copies.run(() => write(payload, { signal }));
  using intake = new Intake(payload, { services, exchange });
  await intake.fill(SMALL_BLOCK_BYTES);
  if (!intake.isSlow && transfers.tryAcquire()) {
    const expectedBytes = payload.length && storedBytesOf(payload.length);
    return await write(intake, { signal, expectedBytes }).finally(() => transfers.release());
  }
  let left = 0;
  let isHeld = false;
  const release = (): void => {
    if (isHeld) bursts.release();
    isHeld = false;
  };
  const read = async (): Promise<Uint8Array | undefined> => {
    if (left === 0) {
      release();
      await intake.fill(BURST_BYTES);
      await bursts.acquire(true);
      [left, isHeld] = [BURST_BYTES, true];
    }
    const bytes = await intake.take(left);
    left -= bytes?.length ?? 0;
    return bytes;
  };
  return await write({ read }, { signal, blockBytes: storedBytesOf(BURST_BYTES) }).finally(release);
}

/** The whole of a payload. Only once it is there does it take one of the buffers in memory. */
async function receive(call: Call, payload: Payload): Promise<Buffer> {
  const { services } = call;
  if (payload.length !== undefined && payload.length <= TINY_BODY_BYTES) {
    return await readAll(payload, payload.length);
  }
  using intake = new Intake(payload, call);
  await intake.fill(Number.POSITIVE_INFINITY);
  const { length } = intake;
  if (length > TINY_BODY_BYTES) {
    await hold(call, length > SMALL_BLOCK_BYTES ? services.largeDocuments : services.buffers);
  }
  return await readAll(intake, length);
}

async function readAll(source: Source, length: number): Promise<Buffer> {
  let all: Buffer | undefined;
  let offset = 0;
  for (let bytes = await source.read(); bytes !== undefined; bytes = await source.read()) {
    if (bytes.length === length) all = Buffer.from(bytes.buffer, bytes.byteOffset, length);
    else if (bytes.length > 0) {
      all ??= Buffer.alloc(length);
      all.set(bytes, offset);
    }
    offset += bytes.length;
  }
  return all ?? Buffer.alloc(0);
}

/** The verified body of a request that carries a document, or none. */
export async function readBody(
  call: Call,
  { ignoresChecksum = false, maxBytes = Number.POSITIVE_INFINITY } = {},
): Promise<Buffer> {
  const { settings } = call.services;
  const { headers } = call.request;
  const payload = new RequestPayload(call.exchange, headers, {
    verifier: call.verifier,
    maxBytes: Math.min(maxBytes, settings.maxXmlBytes),
    tooLarge: 'MaxMessageLengthExceeded',
    ignoresChecksum,
  });
  const bytes = await receive(call, payload);
  payload.verify(await digestsOf(payload.digestNames, bytes));
  return bytes;
}

export async function readXml<Value>(call: Call, type: DocumentType<Value>): Promise<Value> {
  return parseXml(await readBody(call), type);
}

/** A deletion that comes with a list of what to delete must not delete everything. */
export async function refuseBody(call: Call, operation: string): Promise<void> {
  const { headers } = call.request;
  if (!headers.has('transfer-encoding') && !countOf(headers, 'content-length')) return;
  // Only reading tells whether a chunked body is empty.
  if ((await readBody(call)).length === 0) return;
  throw new S3Error('InvalidRequest', `${operation} takes no body. Send the request without one.`);
}
