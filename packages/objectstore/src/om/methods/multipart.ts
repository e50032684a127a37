/** Multipart uploads, except for their completion. */
import * as v from 'valibot';
import { numberKey } from '../../db/keys.js';
import type { Transaction } from '../../db/types.js';
import { StoreError } from '../../model/errors.js';
import { defaultType, levelOfAlgorithm, supportsType } from '../../model/multipart-checksums.js';
import type { ChecksumAlgorithm, ChecksumType } from '../../model/namespace.js';
import { count, redundancy } from '../../rpc/control/parse.js';
import { commitData, discardData } from '../state/allocations.js';
import { addUsage, requireBucket, withinQuota } from '../state/buckets.js';
import { cannotDecrypt, checkDefaultEncryption, concealCipher, sizeOf } from '../state/ciphers.js';
import { addGarbage, releaseContent } from '../state/content.js';
import { admit, nextId } from '../state/counters.js';
import { checkedSlot, findSlot, notAFile } from '../state/entries.js';
import { collect } from '../state/garbage.js';
import { requireBucketOrImport } from '../state/imports.js';
import { blockRefsOf, opaqueEtag } from '../state/key-rows.js';
import type { Keyring } from '../state/keyring.js';
import { MAX_PARTS } from '../state/limits.js';
import { requireObjectLock } from '../state/locks.js';
import { type Bucket, PARTS, pairKey, UPLOADS, type UploadRow } from '../state/tables.js';
import { removeUpload, requireUpload, type UploadName, uploadKey } from '../state/uploads.js';
import { compact } from './attributes.js';
import { levelOfWrite } from './keys.js';
import {
  fields,
  type PreparedCommand,
  pageOf,
  type SomeCommands,
  type SomeQueries,
} from './method-types.js';
import * as schema from './schemas.js';

const { uploadRef } = schema;
/** The other parts of an aborted upload are freed in the background. */
const PARTS_FREED_AT_ONCE = 100;

export function startUploadCommand(
  keyring: Keyring,
): PreparedCommand<'createMultipartUpload', undefined> {
  return {
    since: (args) =>
      Math.max(args.redundancy ? 2 : levelOfWrite(args), levelOfAlgorithm(args.checksumAlgorithm)),
    parse: fields({
      ...schema.keyRef,
      ...schema.protection,
      values: v.optional(schema.pairs),
      owner: schema.owner,
      attributes: schema.attributes,
      checksumAlgorithm: v.optional(schema.algorithm),
      checksumType: v.optional(schema.checksumType),
      redundancy: v.optional(redundancy),
    }),
    conceal: concealCipher(keyring),
    async apply(tx, args, { timeMs, level }) {
      const { key, owner, lock, cipher } = args;
      const bucket = requireBucketOrImport(tx, args);
      if ((await checkedSlot(tx, bucket, key))?.row?.kind === 'directory') throw notAFile(key);
      if (lock !== undefined) requireObjectLock(bucket);
      checkDefaultEncryption(bucket, cipher !== undefined);
      const checksum = chosenChecksum(args.checksumAlgorithm, args.checksumType);
      admit(tx, 'multipartUploads');
      const id = nextId(tx);
      // MinIO's SDK for JavaScript reads an id of digits as a number, and drops its leading zeros.
      const uploadId = level >= 2 ? `${numberKey(id)}-u` : numberKey(id);
      const policy = args.redundancy && { redundancy: args.redundancy };
      const info = { key, uploadId, owner, createdMs: timeMs, ...checksum, ...policy };
      const attrs = compact(args.attributes);
      const more = level >= 2 && { lock, cipher, values: args.values };
      tx.put(UPLOADS, uploadKey(bucket, info), { id, info, attrs, bytes: 0, ...more });
      return info;
    },
  };
}

export const multipartCommands: SomeCommands<'commitPart' | 'abortMultipartUpload'> = {
  commitPart: {
    since: ({ checksum }) => levelOfAlgorithm(checksum?.algorithm),
    parse: fields({
      ...uploadRef,
      partNumber: schema.between(1, MAX_PARTS),
      data: schema.writtenData,
      isEncrypted: schema.flag,
      etag: v.optional(schema.etag),
      checksum: schema.checksum,
    }),
    async apply(tx, args, { timeMs, level }) {
      const { partNumber, data, checksum } = args;
      const target = [args.volume, args.bucket, args.key, args.uploadId, partNumber];
      return await commitData(tx, { data, target, timeMs, level }, async (claim) => {
        const bucket = requireBucketOrImport(tx, args);
        const upload = await requireUpload(tx, bucket, args);
        const etag = args.etag ?? opaqueEtag(nextId(tx));
        const { isEncrypted = false } = args;
        if (isEncrypted !== (upload.cipher !== undefined)) throw cannotDecrypt('the upload');
        const size = sizeOf(data.size, isEncrypted);
        const info = { partNumber, size, etag, modifiedMs: timeMs, ...(checksum && { checksum }) };
        const replaced = await tx.load(PARTS, pairKey(upload.id, partNumber));
        tx.put(PARTS, pairKey(upload.id, partNumber), { info, data: await claim() });
        await releaseContent(tx, replaced?.data, timeMs);
        const bytes = size - (replaced?.info.size ?? 0);
        tx.put(UPLOADS, uploadKey(bucket, args), { ...upload, bytes: upload.bytes + bytes });
        await withinQuota(tx, bucket, () => addUsage(tx, bucket, { bytes, keys: 0 }));
        return info;
      });
    },
    onRefusal: (tx, { data }) => discardData(tx, data),
  },
  abortMultipartUpload: {
    parse: fields({ ...uploadRef, mayRepeat: schema.flag }),
    async apply(tx, args, { timeMs, level }) {
      const bucket = requireBucket(tx, args);
      if (level >= 4 && args.mayRepeat && (await hasEnded(tx, bucket, args))) return {};
      const upload = await requireUpload(tx, bucket, args);
      await abortUpload(tx, bucket, upload);
      await collect(tx, upload.id, { kind: 'parts' }, { timeMs, budget: PARTS_FREED_AT_ONCE });
      return {};
    },
  },
};

/** Nothing records an abort, so any id of our form counts that is neither open nor the object's. */
async function hasEnded(tx: Transaction, bucket: Bucket, name: UploadName): Promise<boolean> {
  if (!/^[0-9a-f]{14}(-u)?$/.test(name.uploadId)) return false;
  if ((await tx.load(UPLOADS, uploadKey(bucket, name))) !== undefined) return false;
  return (await findSlot(tx, bucket, name.key))?.row?.uploadId !== name.uploadId;
}

export const multipartQueries: SomeQueries<'getMultipartUpload' | 'listParts'> = {
  getMultipartUpload: {
    parse: fields(uploadRef),
    run: async (reader, args) =>
      (await requireUpload(reader, requireBucket(reader, args), args)).info,
  },
  listParts: {
    parse: fields({
      ...uploadRef,
      after: v.optional(count),
      limit: schema.pageLimit,
      withBlocks: schema.flag,
    }),
    async run(reader, args) {
      const { id, info } = await requireUpload(reader, requireBucket(reader, args), args);
      const range = { prefix: numberKey(id), from: `${pairKey(id, args.after ?? 0)}\0` };
      const page = await pageOf(reader.scan(PARTS, range), args.limit, async ({ info, data }) =>
        args.withBlocks ? { ...info, blocks: await blockRefsOf(reader, data) } : info,
      );
      return { ...page, upload: info };
    },
  },
};

export async function abortUpload(
  tx: Transaction,
  bucket: Bucket,
  upload: UploadRow,
): Promise<void> {
  await removeUpload(tx, bucket, upload);
  addGarbage(tx, upload.id, 'parts');
}

function chosenChecksum(algorithm?: ChecksumAlgorithm, type?: ChecksumType) {
  if (algorithm === undefined) {
    if (type === undefined) return {};
    throw new StoreError('InvalidArgument', 'a checksum type needs an algorithm: name one');
  }
  const checksumType = type ?? defaultType(algorithm);
  if (supportsType(algorithm, checksumType)) return { checksumAlgorithm: algorithm, checksumType };
  const message = `${algorithm} has no checksum of the type ${type}: use the other type`;
  throw new StoreError('InvalidArgument', message);
}
