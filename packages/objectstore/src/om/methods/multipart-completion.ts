import * as v from 'valibot';
import { numberKey } from '../../db/keys.js';
import { readEach } from '../../db/load-many.js';
import type { Reader } from '../../db/types.js';
import { StoreError } from '../../model/errors.js';
import {
  defaultType,
  levelOfAlgorithm,
  multipartChecksum,
  multipartEtag,
  supportsType,
} from '../../model/multipart-checksums.js';
import type { MultipartUploadInfo, ObjectChecksum, PartInfo } from '../../model/namespace.js';
import type { OmCommands, Written } from '../../rpc/api/om-api.js';
import { count } from '../../rpc/control/parse.js';
import type { ArgsOf } from '../../rpc/control/service.js';
import type { OmSettings } from '../settings.js';
import { requireBucket, withinQuota } from '../state/buckets.js';
import { dissolveContent, partsOf, releaseContent, storeContent } from '../state/content.js';
import { findSlot } from '../state/entries.js';
import { storedChecksum, writtenOf } from '../state/key-rows.js';
import { writeKey } from '../state/key-writes.js';
import { MAX_BLOCKS_PER_KEY, MAX_PARTS } from '../state/limits.js';
import { prefetchContent } from '../state/prefetch.js';
import { type Bucket, PARTS, type PartRow, type StoredBlock, UPLOADS } from '../state/tables.js';
import { noSuchUpload, removeUpload, uploadKey } from '../state/uploads.js';
import { fields, type PreparedCommand } from './method-types.js';
import {
  algorithm,
  checksum,
  checksumType,
  conditions,
  listOf,
  text,
  uploadRef,
} from './schemas.js';

type Completion = ArgsOf<OmCommands, 'completeMultipartUpload'>;
type NamedPart = Completion['parts'][number];

const claimed = { algorithm, value: text(256) };
const namedPart = v.object({
  partNumber: count,
  etag: text(1024),
  checksum: v.optional(v.object(claimed)),
});

export function completionCommand({
  minPartBytes,
}: OmSettings): PreparedCommand<'completeMultipartUpload', { minPartBytes: number }> {
  return {
    since: ({ checksum, verifiedChecksum }) =>
      levelOfAlgorithm((verifiedChecksum ?? checksum)?.algorithm),
    parse: fields({
      ...uploadRef,
      parts: v.pipe(listOf(namedPart, MAX_PARTS), v.minLength(1)),
      checksum: v.optional(v.object({ ...claimed, type: v.optional(checksumType) })),
      checksumType: v.optional(checksumType),
      verifiedChecksum: checksum,
      size: v.optional(count),
      conditions,
    }),
    prepare: () => ({ minPartBytes }),
    async apply(tx, args, { timeMs, prepared, level }) {
      const bucket = requireBucket(tx, args);
      const upload = await tx.load(UPLOADS, uploadKey(bucket, args));
      if (upload === undefined) {
        const earlier = await earlierResult(tx, bucket, args);
        if (level >= 4) checkRepeated(earlier, args);
        return earlier;
      }
      const stored = await tx.scan(PARTS, { prefix: numberKey(upload.id) }).take(MAX_PARTS);
      const chosen = chooseParts(args.parts, new Map(stored.map(([, row]) => byNumber(row))));
      const parts = chosen.map(({ info }) => info);
      const size = checkedSize(parts, args.size, prepared.minPartBytes);
      checkType(upload.info, args.checksumType);
      const verified = level >= 2 ? args.verifiedChecksum : undefined;
      const sum = storedChecksum(verified ?? checkedChecksum(upload.info, parts, args.checksum));

      await readEach(stored, ([, { data }]) =>
        prefetchContent(tx, typeof data === 'number' ? data : undefined),
      );
      const blocks: StoredBlock[] = [];
      const isChosen = new Set(chosen);
      for (const [rowKey, part] of stored) {
        tx.delete(PARTS, rowKey);
        if (!isChosen.has(part)) await releaseContent(tx, part.data, timeMs);
        else for (const block of await dissolveContent(tx, part.data)) blocks.push(block);
        if (blocks.length > MAX_BLOCKS_PER_KEY) {
          const what = `a key can have ${MAX_BLOCKS_PER_KEY} blocks`;
          throw new StoreError('LimitExceeded', `${what}: split the data over several keys`);
        }
      }
      const { owner, uploadId } = upload.info;
      const data = storeContent(tx, blocks, parts);
      const etag = multipartEtag(parts);
      const { attrs, lock, cipher } = upload;
      const version = { owner, size, etag, data, sum, attrs, uploadId, lock, cipher };
      const write = { ...args, event: 'ObjectCreated:CompleteMultipartUpload', by: args } as const;
      return await withinQuota(tx, bucket, async () => {
        await removeUpload(tx, bucket, upload);
        return await writeKey(tx, bucket, write, version, timeMs);
      });
    },
  };
}

const byNumber = (part: PartRow): [number, PartRow] => [part.info.partNumber, part];

/** A client that lost the reply repeats the call, which succeeds while its key is current. */
async function earlierResult(reader: Reader, bucket: Bucket, args: Completion): Promise<Written> {
  const row = (await findSlot(reader, bucket, args.key))?.row;
  const parts = row?.uploadId === args.uploadId ? await partsOf(reader, row.data) : undefined;
  const isSame =
    parts?.length === args.parts.length && args.parts.every((part, at) => isPart(part, parts[at]));
  if (row === undefined || !isSame) throw noSuchUpload(args);
  return writtenOf(row);
}

/** A repetition confirms nothing about the object that is not true of it. */
function checkRepeated({ size, checksum }: Written, args: Completion): void {
  if ((args.size ?? size) !== size) {
    const message = `the completed object has ${size} bytes, not ${args.size}: upload it again`;
    throw new StoreError('InvalidArgument', message);
  }
  const { checksum: expected } = args;
  if (expected === undefined) return;
  if (checksum?.algorithm === expected.algorithm && hasValue(checksum, expected.value)) return;
  const message = `the completed object lacks the given ${expected.algorithm}: upload it again`;
  throw new StoreError('ChecksumMismatch', message);
}

/** A client may leave out the count of parts that ends a composite checksum. */
const hasValue = ({ value }: ObjectChecksum, given: string): boolean =>
  given === value || given === value.split('-')[0];

function isPart({ partNumber, etag, checksum }: NamedPart, part: PartInfo | undefined): boolean {
  if (part?.partNumber !== partNumber) return false;
  if (etag !== part.etag && etag !== `"${part.etag}"`) return false;
  return (
    checksum === undefined ||
    (checksum.algorithm === part.checksum?.algorithm && checksum.value === part.checksum.value)
  );
}

function chooseParts(named: readonly NamedPart[], stored: Map<number, PartRow>): PartRow[] {
  if (named.some(({ partNumber }, at) => partNumber <= (named[at - 1]?.partNumber ?? -1))) {
    throw new StoreError('InvalidPartOrder', 'the part numbers do not ascend: sort the parts');
  }
  return named.map((part) => {
    const row = stored.get(part.partNumber);
    if (row !== undefined && isPart(part, row.info)) return row;
    const what = row === undefined ? 'was not uploaded' : 'has another entity tag or checksum';
    throw new StoreError('InvalidPart', `part ${part.partNumber} ${what}: upload it again`, {
      details: { partNumber: part.partNumber },
    });
  });
}

function checkedSize(parts: PartInfo[], expected: number | undefined, minBytes: number): number {
  const small = parts.slice(0, -1).find(({ size }) => size < minBytes);
  if (small !== undefined) {
    const { partNumber, size } = small;
    const message = `part ${partNumber} has ${size} bytes: all but the last need ${minBytes}`;
    throw new StoreError('PartTooSmall', message, { details: { partNumber, size, minBytes } });
  }
  const total = parts.reduce((sum, { size }) => sum + size, 0);
  if ((expected ?? total) === total) return total;
  const message = `the parts have ${total} bytes, not ${expected}: check the list of parts`;
  throw new StoreError('InvalidArgument', message);
}

function checkType({ checksumType }: MultipartUploadInfo, expected: Completion['checksumType']) {
  if (checksumType === undefined || (expected ?? checksumType) === checksumType) return;
  const message = `the upload has the checksum type ${checksumType}: complete it with that type`;
  throw new StoreError('ChecksumMismatch', message);
}

/** Undefined if none was asked for, or if parts lack theirs and there is nothing to verify. */
function checkedChecksum(
  upload: MultipartUploadInfo,
  parts: readonly PartInfo[],
  expected: Completion['checksum'],
): ObjectChecksum | undefined {
  const algorithm = upload.checksumAlgorithm ?? expected?.algorithm;
  if (algorithm === undefined) return undefined;
  const isWhole = !expected?.value.includes('-') && supportsType(algorithm, 'FULL_OBJECT');
  const type =
    upload.checksumType ?? expected?.type ?? (isWhole ? 'FULL_OBJECT' : defaultType(algorithm));
  if (expected === undefined) return multipartChecksum(algorithm, type, parts);
  const isOtherKind = expected.algorithm !== algorithm || (expected.type ?? type) !== type;
  if (isOtherKind || !supportsType(algorithm, type)) {
    const message = 'the upload cannot have a checksum of this algorithm and type';
    throw new StoreError('InvalidArgument', `${message}: send the kind that it was started with`);
  }
  const checksum = multipartChecksum(algorithm, type, parts);
  if (checksum === undefined) {
    throw new StoreError('InvalidPart', `a part has no ${algorithm} checksum: upload it with one`);
  }
  if (hasValue(checksum, expected.value)) return checksum;
  const message = `the parts have the ${algorithm} checksum ${checksum.value}, not the given one`;
  throw new StoreError('ChecksumMismatch', `${message}: check the list of parts`);
}
