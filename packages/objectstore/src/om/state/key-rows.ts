/** Converts between the compact rows of keys and what clients see. */
import type { Reader } from '../../db/types.js';
import type { BlockRef } from '../../model/blocks.js';
import {
  type KeyInfo,
  type KeySummary,
  type ObjectChecksum,
  STORAGE_CLASS,
} from '../../model/namespace.js';
import type { Written } from '../../rpc/api/om-api.js';
import { blocksOf, partsOf } from './content.js';
import { inlineRefOf } from './inline.js';
import { openIdOf } from './synced-rows.js';
import type { Content, KeyRow, StoredBlock } from './tables.js';
import { versionIdOf } from './versions.js';

type Writable<Value> = { -readonly [Name in keyof Value]: Value[Name] };

/** For data whose MD5 is unknown. The dash keeps S3 clients from taking it for one. */
export function opaqueEtag(id: number): string {
  return `${id.toString(16).padStart(32, '0')}-0`;
}

export function etagOf(row: KeyRow): string {
  return row.etag ?? (row.kind === 'marker' ? '' : opaqueEtag(row.id));
}

export function storedChecksum(checksum: ObjectChecksum | undefined): KeyRow['sum'] {
  if (checksum === undefined) return undefined;
  const { algorithm, value, type } = checksum;
  return type === 'COMPOSITE' ? [algorithm, value, type] : [algorithm, value];
}

export function writtenOf(row: KeyRow): Written {
  const { etag, size, modifiedMs, versionId, checksum } = summaryOf('', row);
  return { etag, size, modifiedMs, versionId, ...(checksum && { checksum }) };
}

export function summaryOf(key: string, row: KeyRow): KeySummary {
  const summary: Writable<KeySummary> = {
    key,
    size: row.size,
    etag: etagOf(row),
    modifiedMs: row.modifiedMs ?? row.ms,
    owner: row.owner,
    versionId: versionIdOf(row),
  };
  if (row.kind === 'marker') summary.isDeleteMarker = true;
  if (row.kind === 'directory') summary.isDirectory = true;
  const storageClass = row.attrs?.headers?.find(([name]) => name === STORAGE_CLASS)?.[1];
  if (storageClass !== undefined) summary.storageClass = storageClass;
  if (row.sum !== undefined) {
    const [algorithm, value, type = 'FULL_OBJECT'] = row.sum;
    summary.checksum = { algorithm, type, value };
  }
  return summary;
}

export function blockRefOf(block: StoredBlock): BlockRef {
  const [containerId, localId, length, commitSequenceId, digest] = block;
  return {
    containerId,
    localId,
    length,
    commitSequenceId,
    ...(digest !== undefined && { digest }),
  };
}

export async function blockRefsOf(
  reader: Reader,
  content: Content | undefined,
): Promise<BlockRef[]> {
  const blocks = await blocksOf(reader, content);
  const inline = blocks.length === 0 ? await inlineRefOf(reader, content) : undefined;
  return inline === undefined ? blocks.map(blockRefOf) : [inline];
}

/** Without its blocks and parts. */
export function describeKey(key: string, row: KeyRow): Omit<KeyInfo, 'blocks'> {
  const details = { objectId: row.id, createdMs: row.ms };
  const protection = [
    row.lock && { lock: row.lock },
    row.cipher && { encryption: row.cipher.kind },
    row.cipher?.kms && { kms: row.cipher.kms },
  ];
  return Object.assign(summaryOf(key, row), details, row.attrs, ...protection);
}

export async function keyInfoOf(
  reader: Reader,
  key: string,
  row: KeyRow,
  withBlocks: boolean,
): Promise<KeyInfo> {
  const blocks = withBlocks ? await blockRefsOf(reader, row.data) : [];
  const parts = await partsOf(reader, row.data);
  return Object.assign(
    describeKey(key, row),
    { blocks },
    parts && { parts },
    await openingOf(reader, row),
  );
}

export async function openingOf(
  reader: Reader,
  row: KeyRow,
): Promise<Pick<KeyInfo, 'openId'> | undefined> {
  const openId = await openIdOf(reader, row);
  return openId === undefined ? undefined : { openId };
}
