/** The arguments and the row of a version that an import or its repair brings. */
import * as v from 'valibot';
import { numberKey } from '../../db/keys.js';
import type { Transaction } from '../../db/types.js';
import { StoreError } from '../../model/errors.js';
import { isImportedVersionId, NULL_VERSION, S3_VOLUME } from '../../model/namespace.js';
import { count } from '../../rpc/control/parse.js';
import type { ImportedBytes, ImportedVersion } from '../../rpc/om/imports.js';
import { commitData, discardData } from '../state/allocations.js';
import { sizeOf } from '../state/ciphers.js';
import { dissolveContent, storeContent } from '../state/content.js';
import type { Slot } from '../state/entries.js';
import { storedChecksum } from '../state/key-rows.js';
import { MAX_BLOCKS_PER_KEY, MAX_PARTS } from '../state/limits.js';
import { type KeyRow, PARTS, type StoredBlock } from '../state/tables.js';
import { removeUpload, requireUpload } from '../state/uploads.js';
import type { NewVersion } from '../state/versions.js';
import { compact } from './attributes.js';
import * as schema from './schemas.js';

const { name } = schema;
/** From this level, an import can bring encrypted versions, and can be reviewed and repaired. */
export const REPAIR_LEVEL = 4;

export const source = schema.text(128);
export const lostVersions = v.object({ count, names: schema.listOf(name, 100) });
export const importRef = { volume: v.literal(S3_VOLUME), bucket: name, bucketId: count };
export const importedId = v.pipe(
  v.string(),
  v.check((id) => id === NULL_VERSION || isImportedVersionId(id), 'expected a UUID or null'),
);
export const importedBytes = {
  content: v.variant('kind', [
    v.object({ kind: v.literal('marker') }),
    v.object({ kind: v.literal('data'), data: schema.writtenData }),
    v.object({ kind: v.literal('parts'), uploadId: name }),
  ]),
  cipher: schema.protection.cipher,
};
export const importedVersion = {
  ...importRef,
  key: name,
  versionId: v.optional(importedId),
  modifiedMs: schema.instant,
  ...importedBytes,
  etag: v.optional(schema.etag),
  checksum: schema.checksum,
  attributes: schema.attributes,
  lock: schema.protection.lock,
};

export async function takeVersion(
  tx: Transaction,
  slot: Slot,
  args: ImportedVersion,
  context: { readonly timeMs: number; readonly level: number },
): Promise<NewVersion> {
  return {
    owner: slot.bucket.owner,
    ...(await takeContent(tx, slot, args, context)),
    etag: args.etag,
    sum: storedChecksum(args.checksum),
    attrs: compact(args.attributes),
    lock: args.lock,
    importedId: args.versionId === NULL_VERSION ? undefined : args.versionId,
  };
}

export async function discardContent(tx: Transaction, { content }: ImportedBytes): Promise<void> {
  if (content.kind === 'data') await discardData(tx, content.data);
}

export async function takeContent(
  tx: Transaction,
  { bucket, key }: Slot,
  { content, cipher }: ImportedBytes,
  context: { readonly timeMs: number; readonly level: number },
): Promise<Pick<KeyRow, 'size' | 'data' | 'kind' | 'cipher'>> {
  if (content.kind === 'marker') return { size: 0, kind: 'marker' };
  if (content.kind === 'data') {
    const { data } = content;
    const taken: Pick<KeyRow, 'data'>[] = [];
    // The receipt must not name the blocks: a repeated call would give them a second holder.
    await commitData(tx, { ...context, data, target: [bucket.id, key] }, async (claim) =>
      taken.push({ data: await claim() }),
    );
    if (taken.length > 0) {
      return {
        size: sizeOf(data.size, cipher !== undefined),
        ...taken[0],
        ...(cipher && { cipher }),
      };
    }
    throw new StoreError('InvalidArgument', 'the blocks are committed already: write them again');
  }
  const upload = await requireUpload(tx, bucket, { key, uploadId: content.uploadId });
  const rows = await tx.scan(PARTS, { prefix: numberKey(upload.id) }).take(MAX_PARTS);
  const blocks: StoredBlock[] = [];
  for (const [rowKey, part] of rows) {
    tx.delete(PARTS, rowKey);
    for (const block of await dissolveContent(tx, part.data)) blocks.push(block);
  }
  if (blocks.length > MAX_BLOCKS_PER_KEY) {
    const what = `a key can have ${MAX_BLOCKS_PER_KEY} blocks`;
    throw new StoreError('LimitExceeded', `${what}: split the data over several keys`);
  }
  await removeUpload(tx, bucket, upload);
  const parts = rows.map(([, { info }]) => info);
  const sealed = context.level >= REPAIR_LEVEL && upload.cipher && { cipher: upload.cipher };
  return { size: upload.bytes, data: storeContent(tx, blocks, parts), ...sealed };
}
