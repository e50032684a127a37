/** Reads a bucket as a snapshot saw it, with the code that reads the present. */
import type { Cursor, Entry, Range, Reader, ResidentTable, Table } from '../../db/types.js';
import { EPOCHS, PLACES, SAVED, type SavedRow, savedKey } from '../state/snapshot-tables.js';
import { type Bucket, HISTORY, KEYS, type KeyRow, USAGE, type Usage } from '../state/tables.js';

/** The usage of directories is not saved. A listing asks only whether one may hold keys. */
const MAY_HOLD_KEYS: Usage = { bytes: 0, keys: 1 };

/** A bucket as its snapshots know it: without versions, and without snapshots of its own. */
export function bucketInSnapshot(bucket: Bucket): Bucket {
  const { versioning: _versioning, snapshotCount: _count, ...rest } = bucket;
  return rest;
}

/** A reader of an open file would ask the datanodes for its length, which may have grown since. */
function closed(row: KeyRow): KeyRow {
  return row.openId === undefined ? row : { ...row, openId: undefined };
}

export class SnapshotReader implements Reader {
  readonly #present: Reader;
  readonly #bucketId: number;
  readonly #snapshotId: number;

  constructor(present: Reader, bucketId: number, snapshotId: number) {
    this.#present = present;
    this.#bucketId = bucketId;
    this.#snapshotId = snapshotId;
  }

  get<Row>(table: ResidentTable<Row>, key: string): Row | undefined {
    return this.#present.get(table, key);
  }

  async load<Row>(table: Table<Row>, key: string): Promise<Row | undefined> {
    if (table === HISTORY) return undefined;
    if (table === USAGE) return MAY_HOLD_KEYS as Row;
    const isSaved = table === KEYS || table === PLACES;
    const saved = isSaved
      ? await this.#saved(key, await this.#present.load(EPOCHS, key))
      : undefined;
    const row =
      saved === undefined ? await this.#present.load(table, key) : (saved.row ?? saved.place);
    return (table === KEYS && row ? closed(row as KeyRow) : row) as Row | undefined;
  }

  scan<Row>(table: Table<Row>, range?: Range): Cursor<Row> {
    if (table !== KEYS) return this.#present.scan(table, range);
    const rows = new EverUsedRows(this.#present, range);
    const next = async (): Promise<Entry<Row> | undefined> => {
      for (let found = await rows.next(); found !== undefined; found = await rows.next()) {
        const { row } = (await this.#saved(found.key, found.epochs)) ?? found;
        if (row !== undefined) return [found.key, closed(row) as Row];
      }
      return undefined;
    };
    return {
      next,
      seek: (key) => rows.seek(key),
      async take(limit) {
        const entries: Entry<Row>[] = [];
        while (entries.length < limit) {
          const entry = await next();
          if (entry === undefined) break;
          entries.push(entry);
        }
        return entries;
      },
    };
  }

  async #saved(key: string, epochs: readonly number[] | undefined): Promise<SavedRow | undefined> {
    const epoch = epochs?.find((one) => one >= this.#snapshotId);
    if (epoch === undefined) return undefined;
    return await this.#present.load(SAVED, savedKey(this.#bucketId, epoch, key));
  }
}

interface UsedRow {
  readonly key: string;
  /** In the present. */
  readonly row: KeyRow | undefined;
  readonly epochs: readonly number[] | undefined;
}

/** The keys of `KEYS` that have a row now, or have a saved one, in order. */
export class EverUsedRows {
  readonly #rows: Cursor<KeyRow>;
  readonly #epochs: Cursor<readonly number[]>;
  #nextRow: Entry<KeyRow> | undefined | 'unread' = 'unread';
  #nextEpochs: Entry<readonly number[]> | undefined | 'unread' = 'unread';

  constructor(reader: Reader, range: Range | undefined) {
    this.#rows = reader.scan(KEYS, range);
    this.#epochs = reader.scan(EPOCHS, range);
  }

  async next(): Promise<UsedRow | undefined> {
    const a = this.#nextRow === 'unread' ? await this.#rows.next() : this.#nextRow;
    const b = this.#nextEpochs === 'unread' ? await this.#epochs.next() : this.#nextEpochs;
    const key = a === undefined || (b !== undefined && b[0] < a[0]) ? b?.[0] : a[0];
    if (key === undefined) return undefined;
    const row = a?.[0] === key ? a[1] : undefined;
    const epochs = b?.[0] === key ? b[1] : undefined;
    this.#nextRow = row === undefined ? a : 'unread';
    this.#nextEpochs = epochs === undefined ? b : 'unread';
    return { key, row, epochs };
  }

  seek(key: string): void {
    if (this.#nextRow !== 'unread' && (this.#nextRow?.[0] ?? key) < key) this.#nextRow = 'unread';
    if (this.#nextEpochs !== 'unread' && (this.#nextEpochs?.[0] ?? key) < key) {
      this.#nextEpochs = 'unread';
    }
    if (this.#nextRow === 'unread') this.#rows.seek(key);
    if (this.#nextEpochs === 'unread') this.#epochs.seek(key);
  }
}
