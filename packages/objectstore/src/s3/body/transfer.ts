/** Moves payloads into the store and into memory, verifying them on the way. */
import { createHmac } from 'node:crypto';
import type { ByteSource, WriteDataOptions } from '../../client/data/data-access.js';
import { type EncryptedOutput, encrypt } from '../../client/data/encryption.js';
import { SLAB_BYTES } from '../../client/data/slabs.js';
import type { ChecksumAlgorithm, ObjectChecksum } from '../../model/namespace.js';
import { storedSizeOf } from '../../model/segments.js';
import type { WrittenData } from '../../rpc/api/om-api.js';
import { type BucketCall, type Call, hold, type Services, TINY_BODY_BYTES } from '../call.js';
import { S3Error } from '../errors.js';
import { clientGone } from '../http/exchange.js';
import { countOf } from '../http/request.js';
import { type InlineOffers, inlineDataOf } from '../inline-offers.js';
import type { OpenCipher } from '../operations/encryption.js';
import { type DocumentType, parseXml } from '../xml/parse.js';
import { announcedAlgorithm, checksumOf, SDK_ALGORITHM } from './checksums.js';
import { type DigestName, type Digests, digestsOf } from './digests.js';
import type { Source } from './flow.js';
import { BodyHashes } from './hashing.js';
import { Intake, type IntakeServices } from './intake.js';
import type { Md5Job } from './md5-lanes.js';
import { type Payload, RequestPayload } from './payload.js';
import { readAll, WHOLE_BODY_BYTES, WholeBody } from './whole-body.js';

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
  /** Given if the payload is so tiny that `commit` may get its bytes, in place of a block. */
  readonly offers?: Pick<InlineOffers, 'upload'> | undefined;
}

/** What a slow upload hands on at a time, as one block. It is a multiple of every buffer's size. */
const BURST_BYTES = 4 * 1024 * 1024;
const FEW_TRANSFERS = 16;
/** A client that takes longer than a second for this many bytes is slow. */
const SAMPLE_BYTES = 256 * 1024;
/** A longer document takes one of `largeDocuments`. */
const SMALL_DOCUMENT_BYTES = 256 * 1024;

type Commit<Result> = (stored: Stored) => Promise<Result>;

/**
 * Stores and verifies the payload, and only then calls `commit`. After any failure its blocks are
 * freed.
 */
export function store<Result>(
  call: BucketCall,
  payload: Payload,
  options: StoreOptions,
  commit: Commit<Result>,
): Promise<Result> {
  const { length = Number.POSITIVE_INFINITY } = payload;
  const run = (): Promise<Result> =>
    (length <= WHOLE_BODY_BYTES ? storeWhole : storeLarge)(call, payload, options, commit);
  return payload.isStored ? call.services.copies.run(run) : run();
}

async function storeWhole<Result>(
  call: BucketCall,
  payload: Payload,
  options: StoreOptions,
  commit: Commit<Result>,
): Promise<Result> {
  const { services, keptBody } = call;
  const body = keptBody ?? new WholeBody();
  let md5: Md5Job | undefined;
  try {
    const isTiny = (payload.length ?? 0) <= TINY_BODY_BYTES;
    const { bytes, digests } = await body.read(call, payload, namesOf(payload, options, isTiny));
    if (digests.MD5 === undefined) {
      // The bodies that arrive while this one is written share the work on their MD5.
      md5 = services.md5.start();
      md5.update(bytes);
    }
    const write = async (isInline: boolean): Promise<Result> => {
      // Ciphertext outside the pool would cost a full garbage collection for every 64 MB.
      const output = { buffers: services.slabs, slabBytes: storedSizeOf(bytes.length) };
      const stored = encrypted(call, bytes, options, isTiny ? undefined : output);
      const data = await (isInline ? inlineDataOf(stored) : writeData(call, stored, {}));
      if (md5 !== undefined) digests.MD5 ??= await md5.digest();
      return await finish(call, { data, digests }, options, commit);
    };
    return await (options.offers?.upload(write) ?? write(false));
  } finally {
    md5?.release();
    if (keptBody === undefined) body.release();
  }
}

async function storeLarge<Result>(
  call: BucketCall,
  payload: Payload,
  options: StoreOptions,
  commit: Commit<Result>,
): Promise<Result> {
  const { services } = call;
  using hashes = new BodyHashes(services, namesOf(payload, options, true));
  const sizeOf = options.encryption ? storedSizeOf : (bytes: number): number => bytes;
  const verified = payload.digestNames;
  const verify = (found: Digests): void => payload.verify(found);
  const data = await writeLarge(call, payload, sizeOf, (source, how) => {
    const slabs = hashes.pass(source, { slabBytes: slabBytesOf(services, how), verified, verify });
    const output = { buffers: services.slabs, pausesEvery: how.blockBytes && BURST_BYTES };
    return writeData(call, encrypted(call, slabs, options, output), how);
  });
  return await finish(call, { data, digests: await hashes.digests() }, options, commit);
}

/** The digests that the sender has promised, and those that are kept. */
function namesOf(payload: Payload, { algorithm }: StoreOptions, withMd5: boolean): DigestName[] {
  const names: DigestName[] = withMd5 ? ['MD5'] : [];
  for (const name of payload.digestNames) if (!names.includes(name)) names.push(name);
  if (algorithm !== undefined && !names.includes(algorithm)) names.push(algorithm);
  return names;
}

function encrypted(
  { services }: Call,
  source: ByteSource,
  { encryption, partNumber }: StoreOptions,
  output?: EncryptedOutput,
): ByteSource {
  if (encryption === undefined) return source;
  return encrypt(source, { ...encryption, partNumber }, services.runtime.random, output);
}

function writeData({ services, bucket }: BucketCall, source: ByteSource, how: WriteDataOptions) {
  const { redundancy } = bucket;
  return services.data.write(source, redundancy ? Object.assign({}, how, { redundancy }) : how);
}

async function finish<Result>(
  call: BucketCall,
  { data, digests }: { readonly data: WrittenData; readonly digests: Digests },
  { algorithm, encryption }: StoreOptions,
  commit: Commit<Result>,
): Promise<Result> {
  const md5 = digests.MD5 ?? Buffer.alloc(0);
  // The MD5 would tell whoever lacks the client's key what the object holds.
  const isHidden = encryption?.cipher.kind === 'customer';
  const etag = (
    isHidden ? createHmac('md5', encryption.dataKey).update(md5).digest() : md5
  ).toString('hex');
  const checksum = checksumOf(digests, algorithm);
  try {
    const confirming = call.rights.confirm(call.accessKey);
    if (confirming !== undefined) await confirming;
    // A client that has timed out may have repeated the upload, and then changed the key again.
    if (call.exchange.isGone) throw clientGone();
    return await commit(checksum === undefined ? { data, etag } : { data, etag, checksum });
  } catch (error) {
    call.services.data.discard(data);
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

export interface LargeUpload {
  readonly services: IntakeServices & Pick<Services, 'transfers' | 'bursts' | 'copies'>;
  readonly exchange: Pick<Call['exchange'], 'signal' | 'pauseBody'>;
}

/**
 * A fast client streams, if a transfer is free. Any other body is gathered, and handed on in bursts
 * of one block each, so that the hash, the cipher and the writer hold nothing between two bursts.
 */
export async function writeLarge(
  { services, exchange }: LargeUpload,
  payload: Source & Pick<Payload, 'isStored' | 'length'>,
  storedBytesOf: (bytes: number) => number,
  write: (source: Source, options: WriteDataOptions) => Promise<WrittenData>,
): Promise<WrittenData> {
  const { transfers, bursts } = services;
  const { signal } = exchange;
  if (payload.isStored) return await write(payload, { signal });
  using intake = new Intake(payload, { services, exchange });
  await intake.fill(SAMPLE_BYTES);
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

/** The whole of a document. Only once it is there does it take one of the buffers in memory. */
async function receive(call: Call, payload: Payload): Promise<Buffer> {
  const { services } = call;
  if (payload.length !== undefined && payload.length <= TINY_BODY_BYTES) {
    return await readAll(payload, payload.length);
  }
  using intake = new Intake(payload, call);
  await intake.fill(Number.POSITIVE_INFINITY);
  const { length } = intake;
  if (length > TINY_BODY_BYTES) {
    await hold(call, length > SMALL_DOCUMENT_BYTES ? services.largeDocuments : services.buffers);
  }
  return await readAll(intake, length);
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
