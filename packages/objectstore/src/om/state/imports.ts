/**
 * Buckets that are being imported (spec: O-100). Such a bucket has its row in `IMPORTS` and not in
 * `BUCKETS`, so no client, listing, lifecycle rule or snapshot meets it until it is whole.
 */
import { textKey } from '../../db/keys.js';
import type { Reader } from '../../db/types.js';
import { StoreError } from '../../model/errors.js';
import { S3_VOLUME } from '../../model/namespace.js';
import type { BucketRef } from '../../rpc/api/om-api.js';
import { requireBucket } from './buckets.js';
import { quoted } from './limits.js';
import { type Bucket, groupKey, IMPORTS, type ImportRow } from './tables.js';

export const recordKey = (source: string, subject: string): string =>
  textKey(`${source}\0${subject}`);

export const gapKey = (bucketId: number, key: string, versionId: string): string =>
  groupKey(bucketId, key) + textKey(versionId);

function findImport(reader: Reader, { bucket, bucketId }: BucketRef): ImportRow | undefined {
  const row = bucketId === undefined ? undefined : reader.get(IMPORTS, textKey(bucket));
  return row?.bucket.id === bucketId ? row : undefined;
}

export function requireImport(reader: Reader, ref: BucketRef): ImportRow {
  const row = findImport(reader, ref);
  if (row !== undefined) return row;
  const what = `the import of ${quoted(ref.bucket)} was finished or discarded meanwhile`;
  throw new StoreError('PreconditionFailed', `${what}: run one import at a time`);
}

/** Like `requireBucket`. Only the importer knows the id of a bucket that is being imported. */
export function requireBucketOrImport(reader: Reader, ref: BucketRef): Bucket {
  return findImport(reader, ref)?.bucket ?? requireBucket(reader, ref);
}

export function checkNotImporting(reader: Reader, volume: string, name: string): void {
  if (volume !== S3_VOLUME || reader.get(IMPORTS, textKey(name)) === undefined) return;
  const next = 'let `kontiki-objectstore import-minio` finish, or give it up with --discard';
  throw new StoreError('BucketExists', `the bucket ${name} is being imported: ${next}`);
}
