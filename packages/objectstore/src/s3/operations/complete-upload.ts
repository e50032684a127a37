/** CompleteMultipartUpload. */
import { itemsOf } from '../../client/pages.js';
import { loopSize } from '../../common/loop-size.js';
import type { BlockRef } from '../../model/blocks.js';
import { isStoreError } from '../../model/errors.js';
import { ALGORITHMS, isXxHash } from '../../model/multipart-checksums.js';
import type { ChecksumAlgorithm, ObjectChecksum, PartInfo } from '../../model/namespace.js';
import type { OmCommands, Written } from '../../rpc/api/om-api.js';
import type { ArgsOf } from '../../rpc/control/service.js';
import { checksumXml, claimedChecksum, requestedType } from '../body/checksums.js';
import { digestsOf } from '../body/digests.js';
import { readBody } from '../body/transfer.js';
import type { BucketCall } from '../call.js';
import { compact } from '../compact.js';
import { invalidArgument, S3Error } from '../errors.js';
import type { Reply } from '../http/reply.js';
import { countOf, MAX_PART_NUMBER, objectUrl } from '../http/request.js';
import { COMPLETION, type PART } from '../xml/documents.js';
import { parseXml } from '../xml/parse.js';
import { malformedXml, type ValueOf } from '../xml/shape.js';
import { etagXml, leaf, root } from '../xml/write.js';
import { unquote, writeConditions } from './conditions.js';
import { openCipher, storeHeaders } from './encryption.js';
import { namesXml, uploadRef } from './multipart.js';
import { writtenHeaders } from './object-headers.js';
import { calculateChecksum, withHeartbeat } from './stored-bytes.js';

type Completion = ArgsOf<OmCommands, 'completeMultipartUpload'>;

/** With their blocks, this many parts of the largest size fit into one reply. */
const PARTS_PER_PAGE = loopSize(100, 2);

function parsePart(xml: ValueOf<typeof PART>): Completion['parts'][number] {
  const { PartNumber: partNumber } = xml;
  if (partNumber < 1 || partNumber > MAX_PART_NUMBER) {
    throw invalidArgument('PartNumber', `PartNumber must be from 1 to ${MAX_PART_NUMBER}.`);
  }
  const [checksum, another] = ALGORITHMS.flatMap((algorithm) => {
    const value = xml[`Checksum${algorithm}`];
    return value === undefined ? [] : [{ algorithm, value }];
  });
  if (another) throw new S3Error('InvalidPart', `Part ${partNumber} has only one checksum.`);
  return compact({ partNumber, etag: unquote(xml.ETag), checksum });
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
  const parts = (await parseXml(body, COMPLETION)).Part.map(parsePart);
  if (parts.length > MAX_PART_NUMBER) {
    throw malformedXml(`it must name 1 to ${MAX_PART_NUMBER} parts`);
  }
  await checkGaps(call, parts);
  const written = await complete(call, { ...uploadRef(call), ...options, parts }).catch((cause) => {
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
  const cipher = call.upload?.cipher;
  const ofCipher = cipher?.kind === 'store' ? storeHeaders(cipher.kms) : [];
  return { headers: [...writtenHeaders(bucket, key, written), ...ofCipher], xml };
}

/** Readers verify the checksum of each part by its number, so such an upload has no gaps. */
async function checkGaps(call: BucketCall, parts: Completion['parts']): Promise<void> {
  if (parts.every(({ partNumber }, index) => partNumber === index + 1)) return;
  const upload = await call.om.call('getMultipartUpload', uploadRef(call)).catch((error) => {
    // The completion tells an unknown upload from one that was completed before.
    if (!isStoreError(error, 'NoSuchUpload')) throw error;
  });
  if (!upload || !(upload.checksumAlgorithm || parts.some(({ checksum }) => checksum))) return;
  const message = 'With checksums, the part numbers must ascend from 1 without gaps.';
  throw new S3Error('InvalidPartOrder', message);
}

/**
 * A client's retry may overlap its first request, which can complete the upload while this one
 * reads the parts. Only the OM tells a completed upload from an unknown one.
 */
async function complete(call: BucketCall, args: Completion): Promise<Written> {
  try {
    return await verifyAndComplete(call, args);
  } catch (error) {
    if (call.upload === undefined || !isStoreError(error, 'NoSuchUpload')) throw error;
    return await call.om.call('completeMultipartUpload', args);
  }
}

/**
 * At Amazon, an upload that names no algorithm has a CRC64NVME of all its bytes. Few completions
 * ask for it, so it is calculated only then, by reading the parts. The second call names the parts
 * by their MD5 too, so it fails if one was replaced meanwhile.
 */
async function verifyAndComplete(call: BucketCall, args: Completion): Promise<Written> {
  const { om } = call;
  const { checksum: claimed, ...rest } = args;
  const algorithm = call.upload && (call.upload.checksumAlgorithm ?? claimed?.algorithm);
  if (algorithm !== undefined && isXxHash(algorithm)) {
    const verifiedChecksum = await combineXxHashes(call, args, algorithm);
    return await om.call('completeMultipartUpload', { ...args, verifiedChecksum });
  }
  try {
    return await om.call('completeMultipartUpload', args);
  } catch (error) {
    const lacksChecksums = isStoreError(error, 'InvalidPart') && !error.details['partNumber'];
    if (!lacksChecksums || claimed?.algorithm !== 'CRC64NVME') throw error;
  }
  const work = calculateChecksum(call, await contentOf(call, args.parts), claimed.algorithm);
  const verifiedChecksum = await withHeartbeat(call, [], work);
  if (verifiedChecksum?.value !== claimed.value) {
    throw new S3Error('BadDigest', 'The parts do not have the CRC64NVME that the request names.');
  }
  return await om.call('completeMultipartUpload', { ...rest, verifiedChecksum });
}

/** The completion names the parts by their MD5, so it fails if one is replaced after this. */
async function combineXxHashes(
  call: BucketCall,
  { parts, checksum: claimed, checksumType = 'COMPOSITE' }: Completion,
  algorithm: ChecksumAlgorithm,
): Promise<ObjectChecksum> {
  if (checksumType !== 'COMPOSITE' || (claimed?.algorithm ?? algorithm) !== algorithm) {
    throw new S3Error('InvalidRequest', `The upload can only have a COMPOSITE ${algorithm}.`);
  }
  const stored = new Map<number, PartInfo>();
  const pageAfter = (last: PartInfo | undefined) =>
    call.om.call('listParts', {
      ...uploadRef(call),
      after: last?.partNumber ?? 0,
      limit: 1000,
    });
  for await (const part of itemsOf(pageAfter)) stored.set(part.partNumber, part);
  const values = parts.map(({ partNumber, etag }) => {
    const part = stored.get(partNumber);
    if (part?.etag === etag && part.checksum?.algorithm === algorithm)
      return Buffer.from(part.checksum.value, 'base64');
    const message = `No part ${partNumber} has this ETag and an ${algorithm}. Upload it again.`;
    throw new S3Error('InvalidPart', message);
  });
  const digest = (await digestsOf([algorithm], Buffer.concat(values)))[algorithm]?.toString(
    'base64',
  );
  const value = `${digest}-${parts.length}`;
  if (claimed === undefined || claimed.value === value || claimed.value === digest)
    return { algorithm, type: 'COMPOSITE', value };
  throw new S3Error('BadDigest', `The parts have the ${algorithm} ${value}, not the given one.`);
}

async function contentOf(call: BucketCall, parts: Completion['parts']) {
  const etags = new Map(parts.map(({ partNumber, etag }) => [partNumber, etag]));
  const blocks: BlockRef[] = [];
  const sizes: { partNumber: number; size: number }[] = [];
  const args = { ...uploadRef(call), limit: PARTS_PER_PAGE, withBlocks: true };
  for (let after: number | undefined = 0; after !== undefined; ) {
    const from: number = after;
    const page = await call.om.call('listParts', { ...args, after: from });
    for (const part of page.items) {
      if (part.blocks === undefined || etags.get(part.partNumber) !== part.etag) continue;
      etags.delete(part.partNumber);
      blocks.push(...part.blocks);
      sizes.push(part);
    }
    after = page.isTruncated ? page.items.at(-1)?.partNumber : undefined;
  }
  const [missing] = etags.keys();
  if (missing === undefined) {
    const dataKey = openCipher(call, call.upload?.cipher, 'upload')?.dataKey;
    return { blocks, parts: sizes, dataKey, size: sizes.reduce((sum, { size }) => sum + size, 0) };
  }
  throw new S3Error('InvalidPart', `Part ${missing} cannot be verified. Upload it again.`);
}
