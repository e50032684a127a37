/** Lists keys, versions and multipart uploads, with prefixes and delimiters as in S3. */

import { endOfPrefix, numberKey, textKey, textOfKey } from '../../db/keys.js';
import type { Reader } from '../../db/types.js';
import { StoreError } from '../../model/errors.js';
import { isImportedVersionId, NULL_VERSION } from '../../model/namespace.js';
import type { ListArgs, Listing } from '../../rpc/api/om-api.js';
import { listThrough } from '../snapshots/paths.js';
import { requireBucket } from '../state/buckets.js';
import { findSlot } from '../state/entries.js';
import { requireBucketOrImport } from '../state/imports.js';
import { summaryOf } from '../state/key-rows.js';
import { quoted } from '../state/limits.js';
import { groupSource, keySource, type Source, versionSource } from '../state/sources.js';
import { type Bucket, groupKey, ID_LENGTH, KEYS, UPLOADS } from '../state/tables.js';
import { findVersion, idOfVersion } from '../state/versions.js';
import { fields, type SomeQueries } from './method-types.js';
import { listArgs, optionalName } from './schemas.js';

export const listingQueries: SomeQueries<'listKeys' | 'listVersions' | 'listMultipartUploads'> = {
  listKeys: {
    parse: fields(listArgs),
    run: (reader, args) => listThrough(reader, requireBucket(reader, args), args, listKeys),
  },
  listVersions: {
    parse: fields({ ...listArgs, afterVersionId: optionalName }),
    run: (reader, args) =>
      listThrough(reader, requireBucketOrImport(reader, args), args, listVersions),
  },
  listMultipartUploads: {
    parse: fields({ ...listArgs, afterUploadId: optionalName }),
    run(reader, args) {
      const bucket = requireBucket(reader, args);
      const { prefix = '', after, afterUploadId } = args;
      // Upload ids are hexadecimal, and 0xFF would continue the name.
      const position = afterUploadId ? `${textKey(afterUploadId)}\0` : endOfPrefix('f');
      const from = after ? groupKey(bucket.id, after) + position : '';
      const source = groupSource(reader, UPLOADS, bucket, { prefix: textKey(prefix), from });
      return list(source, args, (_key, upload) => upload.info);
    },
  },
};

async function listKeys(reader: Reader, bucket: Bucket, args: ListArgs) {
  const prefix = textKey(args.prefix ?? '');
  const from = args.after ? `${textKey(args.after)}\0` : '';
  if (bucket.layout !== 'flat' || args.delimiter) {
    return await list(keySource(reader, bucket, prefix, from), args, summaryOf);
  }
  // Nothing is skipped, so one read of the database fetches the page.
  const id = numberKey(bucket.id);
  const rows = await reader
    .scan(KEYS, { prefix: id + prefix, from: id + from })
    .take(args.limit + 1);
  const items = rows
    .slice(0, args.limit)
    .map(([rowKey, row]) => summaryOf(textOfKey(rowKey.slice(ID_LENGTH)), row));
  return { items, prefixes: [], isTruncated: rows.length > args.limit };
}

async function listVersions(
  reader: Reader,
  bucket: Bucket,
  args: ListArgs & { afterVersionId?: string },
) {
  const { after: key, afterVersionId } = args;
  const after = key
    ? { key, id: await positionOf(reader, bucket, key, afterVersionId) }
    : undefined;
  const slot = after?.id ? await findSlot(reader, bucket, after.key) : undefined;
  const source = await versionSource(reader, bucket, textKey(args.prefix ?? ''), after);
  const latestId = slot && (await findVersion(reader, slot))?.id;
  let previous = key;
  return await list(source, args, (name, row) => {
    const isLatest = name !== previous || row.id === latestId;
    previous = name;
    return Object.assign(summaryOf(name, row), { isLatest });
  });
}

/** The id below which a listing continues in `key`; 0 if it continues with the next key. */
async function positionOf(
  reader: Reader,
  bucket: Bucket,
  key: string,
  versionId?: string,
): Promise<number> {
  const slot = versionId ? await findSlot(reader, bucket, key) : undefined;
  if (!versionId || slot === undefined) return 0;
  const id = await idOfVersion(reader, slot, versionId);
  if (id !== undefined || versionId === NULL_VERSION) return id ?? 0;
  // All versions that the key had then are gone.
  if (bucket.hasImportedIds && isImportedVersionId(versionId)) return 0;
  const message = `${quoted(versionId)} is not a version id: use one from the previous page`;
  throw new StoreError('InvalidArgument', message);
}

async function list<Row, Item>(
  source: Source<Row>,
  args: ListArgs,
  itemOf: (key: string, row: Row) => Item,
): Promise<Listing<Item>> {
  const prefixLength = textKey(args.prefix ?? '').length;
  const delimiter = textKey(args.delimiter ?? '');
  const after = textKey(args.after ?? '');
  const items: Item[] = [];
  const prefixes: string[] = [];
  for (let entry = await source.next(); entry !== undefined; entry = await source.next()) {
    const { name, row } = entry;
    const at = delimiter === '' ? -1 : name.indexOf(delimiter, prefixLength);
    const common = at < 0 ? undefined : name.slice(0, at + delimiter.length);
    if (common !== undefined) source.skip(common);
    if (common !== undefined && common <= after) continue;
    if (items.length + prefixes.length === args.limit) {
      return { items, prefixes, isTruncated: true };
    }
    if (common === undefined) items.push(itemOf(textOfKey(name), row));
    else prefixes.push(textOfKey(common));
  }
  return { items, prefixes, isTruncated: false };
}
