/** Walks over keys, versions and uploads in the order of their names. Names here are bytes. */
import { endOfPrefix, numberKey, textKey, textOfKey } from '../../db/keys.js';
import type { Cursor, Reader, Table } from '../../db/types.js';
import { usageOf } from './buckets.js';
import { findSlot } from './entries.js';
import {
  type Bucket,
  groupPrefix,
  HISTORY,
  historyKey,
  ID_LENGTH,
  KEYS,
  type KeyRow,
  nameInGroup,
} from './tables.js';

export interface Named<Row> {
  readonly name: string;
  readonly row: Row;
}

export interface Source<Row> {
  next(): Promise<Named<Row> | undefined>;
  /** Passes over all names with this prefix, which the last name had. */
  skip(prefix: string): void;
}

/** Continues with the versions of `key` that are older than `id`; with 0, at the next key. */
export interface VersionPosition {
  readonly key: string;
  readonly id: number;
}

/** The current keys that start with `prefix`, from the name `from`. */
export function keySource(
  reader: Reader,
  bucket: Bucket,
  prefix: string,
  from: string,
): Source<KeyRow> {
  if (bucket.layout === 'directories') return new TreeSource(reader, bucket, prefix, from);
  const id = numberKey(bucket.id);
  const cursor = reader.scan(KEYS, { prefix: id + prefix, from: id + from });
  return {
    async next() {
      const entry = await cursor.next();
      return entry && { name: entry[0].slice(ID_LENGTH), row: entry[1] };
    },
    skip: (skipped) => cursor.seek(endOfPrefix(id + skipped)),
  };
}

/** The rows of a table with several for a name, from the row key `from`. */
export function groupSource<Row>(
  reader: Reader,
  rows: Table<Row>,
  bucket: Bucket,
  { prefix, from }: { readonly prefix: string; readonly from: string },
): Source<Row> {
  const cursor = reader.scan(rows, { prefix: groupPrefix(bucket.id, prefix), from });
  return {
    async next() {
      const entry = await cursor.next();
      return entry && { name: nameInGroup(entry[0]), row: entry[1] };
    },
    skip: (skipped) => cursor.seek(endOfPrefix(groupPrefix(bucket.id, skipped))),
  };
}

/** All versions and delete markers, by key and then newest first. */
export async function versionSource(
  reader: Reader,
  bucket: Bucket,
  prefix: string,
  after: VersionPosition | undefined,
): Promise<Source<KeyRow>> {
  let from = '';
  if (after !== undefined) {
    const current = (await findSlot(reader, bucket, after.key))?.row;
    from = textKey(after.key) + (current !== undefined && current.id < after.id ? '' : '\0');
  }
  const keys = keySource(reader, bucket, prefix, from);
  if (bucket.versioning === undefined) return keys;
  const start = after === undefined ? '' : `${historyKey(bucket.id, after.key, after.id)}\0`;
  return merge(keys, groupSource(reader, HISTORY, bucket, { prefix, from: start }));
}

/** With equal names, the rows of `first` come first. */
function merge<Row>(first: Source<Row>, second: Source<Row>): Source<Row> {
  type Head = Named<Row> | undefined | 'unread';
  let a: Head = 'unread';
  let b: Head = 'unread';
  const skip = (source: Source<Row>, head: Head, prefix: string): Head => {
    if (head !== 'unread' && !head?.name.startsWith(prefix)) return head;
    source.skip(prefix);
    return 'unread';
  };
  return {
    async next() {
      const left = a === 'unread' ? await first.next() : a;
      const right = b === 'unread' ? await second.next() : b;
      const isLeft = left !== undefined && (right === undefined || left.name <= right.name);
      a = isLeft ? 'unread' : left;
      b = isLeft || right === undefined ? right : 'unread';
      return isLeft ? left : right;
    },
    skip(prefix) {
      a = skip(first, a, prefix);
      b = skip(second, b, prefix);
    },
  };
}

/** The files of a bucket of directories, depth first. It enters no directory without files. */
class TreeSource implements Source<KeyRow> {
  readonly #reader: Reader;
  readonly #from: string;
  /** The directories that are being read, outermost first. A path ends with its slash. */
  readonly #stack: { id: string; path: string; cursor: Cursor<KeyRow> }[] = [];
  #unopened: { readonly bucket: Bucket; readonly prefix: string } | undefined;

  constructor(reader: Reader, bucket: Bucket, prefix: string, from: string) {
    this.#reader = reader;
    this.#from = from;
    this.#unopened = { bucket, prefix };
  }

  async next(): Promise<Named<KeyRow> | undefined> {
    if (this.#unopened) await this.#open(this.#unopened.bucket, this.#unopened.prefix);
    for (let top = this.#stack.at(-1); top !== undefined; top = this.#stack.at(-1)) {
      const entry = await top.cursor.next();
      if (entry === undefined) {
        this.#stack.pop();
        continue;
      }
      const [rowKey, row] = entry;
      const name = top.path + rowKey.slice(ID_LENGTH);
      if (row.kind !== 'directory') return { name, row };
      if (name.endsWith('/') && (await usageOf(this.#reader, row.id)).keys > 0)
        this.#enter(row.id, name);
    }
    return undefined;
  }

  skip(prefix: string): void {
    while (this.#stack.at(-1)?.path.startsWith(prefix)) this.#stack.pop();
    const top = this.#stack.at(-1);
    top?.cursor.seek(endOfPrefix(top.id + prefix.slice(top.path.length)));
  }

  async #open(bucket: Bucket, prefix: string): Promise<void> {
    this.#unopened = undefined;
    const path = prefix.slice(0, prefix.lastIndexOf('/') + 1);
    const top = path === '' ? bucket : (await findSlot(this.#reader, bucket, textOfKey(path)))?.row;
    if (top !== undefined && this.#from < endOfPrefix(path)) {
      this.#enter(top.id, path, prefix.slice(path.length));
    }
  }

  #enter(directoryId: number, path: string, namePrefix = ''): void {
    const id = numberKey(directoryId);
    const rest = this.#from.startsWith(path) ? this.#from.slice(path.length) : '';
    const first = rest.includes('/') ? rest.slice(0, rest.indexOf('/') + 1) : rest;
    const cursor = this.#reader.scan(KEYS, { prefix: id + namePrefix, from: id + first });
    this.#stack.push({ id, path, cursor });
  }
}
