/**
 * The difference between two states of a bucket (spec: O-73). It reads only the rows that were
 * saved between them. Renames are found by the id of a key or a directory.
 */
import { loopSize } from '../../common/loop-size.js';
import { numberOfKey, textOfKey } from '../../db/keys.js';
import type { Reader } from '../../db/types.js';
import { StoreError } from '../../model/errors.js';
import type { SnapshotChange } from '../../model/snapshots.js';
import { etagOf } from '../state/key-rows.js';
import { EPOCHS, PLACES, placeKey, SAVED } from '../state/snapshot-tables.js';
import { type Bucket, ID_LENGTH, KEYS, type KeyRow, pairKey } from '../state/tables.js';
import { SnapshotReader } from './view.js';

/** The most saved rows that one page examines. */
const MAX_ROWS_PER_PAGE = loopSize(4096, 3);

/** Whether a key in the place of another one has the same bytes and attributes. */
export function isSameKey(a: KeyRow, b: KeyRow): boolean {
  const factsOf = (row: KeyRow): string =>
    JSON.stringify([etagOf(row), row.size, row.sum, row.owner, row.attrs, row.acl, row.cipher]);
  return factsOf(a) === factsOf(b);
}

/** Finds the names that rows have in one state of a bucket. */
export class Names {
  readonly #reader: Reader;
  readonly #directories = new Map<number, string | undefined>();

  constructor(reader: Reader, bucket: Bucket) {
    this.#reader = reader;
    this.#directories.set(bucket.id, '');
  }

  /** The key or the directory in a row, unless that lies in a deleted directory. */
  async at(rowKey: string): Promise<{ key: string; row: KeyRow } | undefined> {
    const row = await this.#reader.load(KEYS, rowKey);
    const path = row && (await this.pathOfParent(rowKey));
    if (row === undefined || path === undefined) return undefined;
    return { key: path + textOfKey(rowKey.slice(ID_LENGTH)), row };
  }

  /** It finds only what has a place. */
  async withId(id: number): Promise<{ key: string; row: KeyRow } | undefined> {
    const place = await this.#reader.load(PLACES, placeKey(id));
    return place !== undefined && (await this.#reader.load(KEYS, place))?.id === id
      ? await this.at(place)
      : undefined;
  }

  /** With its slash. Undefined if this state lacks that directory. */
  async pathOfParent(rowKey: string): Promise<string | undefined> {
    const unknown: [id: number, name: string][] = [];
    let id = numberOfKey(rowKey);
    while (!this.#directories.has(id)) {
      const place = await this.#reader.load(PLACES, placeKey(id));
      this.#directories.set(id, undefined);
      if (place === undefined || (await this.#reader.load(KEYS, place))?.id !== id) break;
      unknown.push([id, textOfKey(place.slice(ID_LENGTH))]);
      id = numberOfKey(place);
    }
    let path = this.#directories.get(id);
    if (path === undefined) return undefined;
    for (const [directory, name] of unknown.reverse()) {
      path += `${name}/`;
      this.#directories.set(directory, path);
    }
    return path;
  }
}

export interface DifferenceRequest {
  readonly fromId: number;
  /** Undefined for the present. */
  readonly toId: number | undefined;
  readonly prefix: string;
  readonly token: string | undefined;
  readonly limit: number;
}

export async function differenceOf(
  reader: Reader,
  bucket: Bucket,
  { fromId, toId, prefix, token, limit }: DifferenceRequest,
): Promise<{ items: SnapshotChange[]; next?: string }> {
  const stateAt = (id: number | undefined) =>
    new Names(id === undefined ? reader : new SnapshotReader(reader, bucket.id, id), bucket);
  const older = stateAt(fromId);
  const newer = stateAt(toId);
  const range = {
    from: pairKey(bucket.id, fromId),
    to: pairKey(bucket.id, toId ?? Number.MAX_SAFE_INTEGER),
  };
  const start = token === undefined ? { key: range.from, done: 0 } : parseToken(token, range);
  const cursor = reader.scan(SAVED, { from: start.key, to: range.to });
  const items: SnapshotChange[] = [];
  for (let examined = 0; ; examined++) {
    const [key] = (await cursor.next()) ?? [];
    if (key === undefined) return { items };
    if (examined === MAX_ROWS_PER_PAGE) return { items, next: tokenOf(key, 0) };
    const rowKey = key.slice(2 * ID_LENGTH);
    if (rowKey.startsWith('@') || (bucket.layout !== 'flat' && rowKey.endsWith('/'))) continue;
    // A row that changed in several epochs counts in the first.
    const first = (await reader.load(EPOCHS, rowKey))?.find((epoch) => epoch >= fromId);
    if (first !== numberOfKey(key, ID_LENGTH)) continue;
    const changes = (await changesAt(rowKey, older, newer)).filter((one) => concerns(one, prefix));
    for (const [at, change] of changes.entries()) {
      if (key === start.key && at < start.done) continue;
      if (items.length === limit) return { items, next: tokenOf(key, at) };
      items.push(change);
    }
  }
}

async function changesAt(rowKey: string, older: Names, newer: Names): Promise<SnapshotChange[]> {
  const before = await older.at(rowKey);
  const after = await newer.at(rowKey);
  if (before !== undefined && before.row.id === after?.row.id) {
    return isChanged(before.row, after.row) ? [changeOf('modify', after)] : [];
  }
  const changes: SnapshotChange[] = [];
  const moved = before && (await newer.withId(before.row.id));
  if (before !== undefined && moved !== undefined) {
    changes.push({ ...changeOf('rename', moved), key: before.key, to: moved.key });
    if (isChanged(before.row, moved.row)) changes.push(changeOf('modify', moved));
  }
  // The deletion of a directory stands for all that it held.
  const gone = moved || (await newer.pathOfParent(rowKey)) === undefined ? undefined : before;
  const added = after && (await older.withId(after.row.id)) === undefined ? after : undefined;
  if (gone && added && gone.row.kind === undefined && added.row.kind === undefined) {
    return isSameKey(gone.row, added.row) ? [] : [changeOf('modify', added)];
  }
  if (gone !== undefined) changes.push(changeOf('delete', gone));
  if (added !== undefined) changes.push(changeOf('create', added));
  return changes;
}

/** For two rows with the same id. */
export function isChanged(before: KeyRow, after: KeyRow): boolean {
  return before.modifiedMs !== after.modifiedMs || !isSameKey(before, after);
}

function changeOf(type: SnapshotChange['type'], { key, row }: { key: string; row: KeyRow }) {
  return {
    type,
    key,
    size: row.size,
    ...(row.kind === 'directory' && { isDirectory: true as const }),
  };
}

function concerns({ key, to = key, isDirectory }: SnapshotChange, prefix: string): boolean {
  return [key, to].some(
    (name) => name.startsWith(prefix) || (isDirectory && prefix.startsWith(`${name}/`)),
  );
}

/** `done` counts the entries of the row `key` that earlier pages had. */
function tokenOf(key: string, done: number): string {
  return `${done}${Buffer.from(key, 'latin1').toString('base64url')}`;
}

function parseToken(token: string, range: { from: string; to: string }) {
  const key = Buffer.from(token.slice(1), 'base64url').toString('latin1');
  if (/^\d/.test(token) && key >= range.from && key < range.to) {
    return { key, done: Number(token[0]) };
  }
  const message = 'the token is not from this difference: use that of the previous page, or none';
  throw new StoreError('InvalidArgument', message);
}
