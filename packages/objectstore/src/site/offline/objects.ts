/** Reads the current objects of a bucket from a point, without a store. */

import type { DataAccess } from '../../client/data/data-access.js';
import { readContent } from '../../client/data/encryption.js';
import { numberKey, numberOfKey, textKey, textOfKey } from '../../db/keys.js';
import type { Reader } from '../../db/types.js';
import type { BlockRef } from '../../model/blocks.js';
import { StoreError, withNextStep } from '../../model/errors.js';
import { bytesOfInline } from '../../model/inline.js';
import type { BucketName, PartInfo } from '../../model/namespace.js';
import { KEY_BYTES, type Random } from '../../model/sealing.js';
import { Keyring } from '../../om/state/keyring.js';
import {
  BUCKETS,
  type Bucket,
  ID_LENGTH,
  INLINE,
  type InlineRow,
  KEYRING,
  KEYS,
  type KeyRow,
  LIST_PAGES,
  LIST_PARTS,
  PART_PAGES,
} from '../../om/state/tables.js';
import { type CopiedBlock, piecesOf } from '../format/contents.js';
import type { Copy } from '../format/copy.js';
import type { PointRows } from '../format/point-rows.js';

/** The lists of this many objects, or of this many bytes of objects, are looked up together. */
const OBJECTS_AT_ONCE = 10_000;
const BYTES_AT_ONCE = 2 ** 40;
const LIST_TABLES = [INLINE, LIST_PAGES, LIST_PARTS, PART_PAGES];

export interface CopiedObject {
  readonly key: string;
  readonly size: number;
  /** Absent for a directory. */
  readonly bytes?: () => AsyncIterable<Uint8Array>;
}

type Found = readonly [key: string, row: Omit<KeyRow, 'data'> & { data?: CopiedBlock | number }];

interface List {
  readonly blocks: CopiedBlock[];
  readonly parts: PartInfo[];
  inline?: InlineRow;
}

async function findBucket(rows: PointRows, wanted: BucketName): Promise<Bucket> {
  const buckets = new Map<string, Pick<Bucket, 'id' | 'layout' | 'source'>>();
  for await (const [, row] of rows.scan([BUCKETS.prefix])) {
    const { volume, name, id, layout, source } = row as Bucket;
    buckets.set(`${volume}/${name}`, { id, layout, ...(source && { source }) });
  }
  for (let { volume, bucket } = wanted; ; ) {
    const found = buckets.get(`${volume}/${bucket}`);
    if (found === undefined) {
      const next = 'Check the name, or choose another time with --at';
      throw withNextStep('NoSuchBucket', `the point has no bucket ${bucket}`, next);
    }
    if (found.source === undefined) return found as Bucket;
    // Links may form a loop.
    buckets.delete(`${volume}/${bucket}`);
    ({ volume, bucket } = found.source);
  }
}

/** Goes through a bucket of directories level by level, since each scan has a cost of its own. */
async function* keysOf(rows: PointRows, bucket: Bucket, prefix: string): AsyncGenerator<Found> {
  const start = KEYS.prefix.length + ID_LENGTH;
  if (bucket.layout === 'flat') {
    const range = KEYS.prefix + numberKey(bucket.id) + textKey(prefix);
    for await (const [key, row] of rows.scan([range])) {
      yield [textOfKey(key.slice(start)), row as Found[1]];
    }
    return;
  }
  const waiting: [id: number, path: string][] = [[bucket.id, '']];
  while (waiting.length > 0) {
    const paths = new Map(waiting.splice(-OBJECTS_AT_ONCE));
    const ranges = [...paths.keys()].map((id) => KEYS.prefix + numberKey(id));
    for await (const [key, value] of rows.scan(ranges)) {
      const row = value as Found[1];
      const path = paths.get(numberOfKey(key, KEYS.prefix.length)) + textOfKey(key.slice(start));
      if (row.kind === 'directory' && !path.endsWith('/')) continue;
      if (path.startsWith(prefix)) yield [path, row];
      const isEntered = path.startsWith(prefix) || prefix.startsWith(path);
      if (row.kind === 'directory' && isEntered) waiting.push([row.id, path]);
    }
  }
}

async function listsOf(rows: PointRows, batch: readonly Found[]): Promise<Map<number, List>> {
  const ids = batch.flatMap(([, { data }]) => (typeof data === 'number' ? [data] : []));
  const lists = new Map(ids.map((id): [number, List] => [id, { blocks: [], parts: [] }]));
  const ranges = LIST_TABLES.flatMap(({ prefix }) => ids.map((id) => prefix + numberKey(id)));
  for await (const [key, row] of rows.scan(ranges)) {
    const list = lists.get(numberOfKey(key, key.indexOf('/') + 1)) as List;
    if (key.startsWith(INLINE.prefix)) list.inline = row as InlineRow;
    else if (key.startsWith(LIST_PAGES.prefix)) list.blocks.push(...(row as CopiedBlock[]));
    else list.parts.push(...(row as PartInfo[]));
  }
  return lists;
}

async function* storedBytes(copy: Copy, { blocks, inline }: List): AsyncGenerator<Uint8Array> {
  if (inline !== undefined) yield bytesOfInline(inline);
  for (const [length, place] of blocks) {
    if (typeof place === 'string') {
      const problem = 'the store could not read this object when it wrote the point';
      throw withNextStep('Corrupt', problem, 'Try another time with --at');
    }
    let left = length;
    for (const piece of piecesOf(place)) {
      if (left <= 0) break;
      const bytes = await copy.readPack(piece);
      yield bytes.subarray(0, left);
      left -= bytes.length;
    }
  }
}

/** Returns the function that opens the key of an object. */
async function keyOpener(rows: PointRows, random: Random): Promise<(sealed: string) => Buffer> {
  const bytes = Buffer.from(random.bytes(KEY_BYTES));
  const keyring = new Keyring([{ id: 'of the copy', name: '', bytes }], random);
  let exported: (string | null)[] = [];
  for await (const [, row] of rows.scan([KEYRING.prefix])) exported = row as typeof exported;
  const storeKeys = keyring.imported(exported);
  const stored: Pick<Reader, 'get'> = { get: <Value>() => storeKeys as Value };
  return (sealed) => Buffer.from(keyring.unseal(stored, 'object', sealed), 'base64');
}

export async function* objectsOf(
  copy: Copy,
  rows: PointRows,
  wanted: BucketName & { readonly prefix: string },
  random: Random,
): AsyncGenerator<CopiedObject> {
  const openKey = await keyOpener(rows, random);
  const objectOf = ([key, { kind, size, data, cipher }]: Found, lists: Map<number, List>) => {
    const own = typeof data === 'object' ? [data] : [];
    const list = (typeof data === 'number' && lists.get(data)) || { blocks: own, parts: [] };
    const bytes = (): AsyncIterable<Uint8Array> => {
      if (cipher?.kind === 'customer') {
        const what = "it is encrypted with a client's key (SSE-C)";
        throw new StoreError('NotSupported', `${what}: follow the copy with a store to read it`);
      }
      // The whole object is read, so the range and the blocks that are asked for are known.
      const access: Pick<DataAccess, 'read'> = { read: () => storedBytes(copy, list) };
      const parts = list.parts.length > 0 ? list.parts : undefined;
      const content = { blocks: [] as BlockRef[], size, parts };
      return readContent(access, content, cipher && openKey(cipher.key), { start: 0, end: size });
    };
    return kind === 'directory' ? { key, size } : { key, size, bytes };
  };
  let [batch, batchBytes]: [Found[], number] = [[], 0];
  const flush = async (): Promise<CopiedObject[]> => {
    const lists = await listsOf(rows, batch);
    const objects = batch.map((one) => objectOf(one, lists));
    [batch, batchBytes] = [[], 0];
    return objects;
  };
  for await (const found of keysOf(rows, await findBucket(rows, wanted), wanted.prefix)) {
    batchBytes += found[1].size;
    if (batch.push(found) === OBJECTS_AT_ONCE || batchBytes >= BYTES_AT_ONCE) yield* await flush();
  }
  yield* await flush();
}
