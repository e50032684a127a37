/** The rows of multipart uploads. Their parts count as used bytes of the bucket. */
import { textKey } from '../../db/keys.js';
import type { Reader, Transaction } from '../../db/types.js';
import { StoreError } from '../../model/errors.js';
import { addUsage } from './buckets.js';
import { releaseContent } from './content.js';
import { addCount } from './counters.js';
import { quoted } from './limits.js';
import {
  type Bucket,
  groupKey,
  PARTS,
  type PartRow,
  pairKey,
  UPLOADS,
  type UploadRow,
} from './tables.js';

export interface UploadName {
  readonly key: string;
  readonly uploadId: string;
}

export function uploadKey(bucket: Bucket, { key, uploadId }: UploadName): string {
  return groupKey(bucket.id, key) + textKey(uploadId);
}

export async function requireUpload(
  reader: Reader,
  bucket: Bucket,
  name: UploadName,
): Promise<UploadRow> {
  const upload = await reader.load(UPLOADS, uploadKey(bucket, name));
  if (upload === undefined) throw noSuchUpload(name);
  return upload;
}

export function noSuchUpload({ key, uploadId }: UploadName): StoreError {
  return new StoreError(
    'NoSuchUpload',
    `${quoted(key)} has no multipart upload ${quoted(uploadId)}. It may have been completed or ` +
      'aborted: start a new one',
  );
}

/** The caller takes care of its parts. */
export async function removeUpload(
  tx: Transaction,
  bucket: Bucket,
  upload: UploadRow,
): Promise<void> {
  tx.delete(UPLOADS, uploadKey(bucket, upload.info));
  await addUsage(tx, bucket, { bytes: -upload.bytes, keys: 0 });
  addCount(tx, 'multipartUploads', -1);
}

/** The upload goes on, and can be completed when the part was sent again. */
export async function removePart(
  tx: Transaction,
  bucket: Bucket,
  [upload, { info, data }]: readonly [UploadRow, PartRow],
  timeMs: number,
): Promise<void> {
  tx.delete(PARTS, pairKey(upload.id, info.partNumber));
  await releaseContent(tx, data, timeMs);
  tx.put(UPLOADS, uploadKey(bucket, upload.info), { ...upload, bytes: upload.bytes - info.size });
  await addUsage(tx, bucket, { bytes: -info.size, keys: 0 });
}
