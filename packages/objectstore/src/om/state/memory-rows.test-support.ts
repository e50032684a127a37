/** The state of an OM in a map, for tests that call the functions of this folder directly. */
import { LEVEL, RELEASE_LEVEL } from '../../db/levels.js';
import type { Cursor, Entry, Range, Table, Transaction } from '../../db/types.js';
import { S3_VOLUME } from '../../model/namespace.js';
import { changeBucket, S3_VOLUME_INFO } from './buckets.js';
import { nextId } from './counters.js';
import { writeKey } from './key-writes.js';
import { BLOCKS, type Bucket, FREED, pairKey, type StoredBlock } from './tables.js';
import type { NewVersion } from './versions.js';

/** Unlike a transaction of the database, it keeps the changes of a call that throws. */
export class MemoryRows implements Transaction {
  readonly #rows = new Map<string, unknown>();
  #lastLocalId = 0;

  constructor(level = RELEASE_LEVEL) {
    this.put(LEVEL, '', level);
  }

  get<Row>(table: Table<Row>, key: string): Row | undefined {
    return this.#rows.get(table.prefix + key) as Row | undefined;
  }

  async load<Row>(table: Table<Row>, key: string): Promise<Row | undefined> {
    return this.get(table, key);
  }

  put<Row>(table: Table<Row>, key: string, row: Row): void {
    this.#rows.set(table.prefix + key, row);
  }

  delete<Row>(table: Table<Row>, key: string): void {
    this.#rows.delete(table.prefix + key);
  }

  scan<Row>(table: Table<Row>, { prefix = '', from = '', to = '\u0100' }: Range = {}): Cursor<Row> {
    let left = this.entries(table).filter(([key]) => key.startsWith(prefix) && key < to);
    const seek = (first: string): void => {
      left = left.filter(([key]) => key >= first);
    };
    seek(from);
    return { seek, next: async () => left.shift(), take: async (limit) => left.splice(0, limit) };
  }

  entries<Row>({ prefix }: Table<Row>): Entry<Row>[] {
    return [...this.#rows.keys()]
      .filter((key) => key.startsWith(prefix))
      .sort()
      .map((key) => [key.slice(prefix.length), this.#rows.get(key) as Row]);
  }

  all<Row>(table: Table<Row>): Row[] {
    return this.entries(table).map(([, row]) => row);
  }

  /** The names of the tables that have rows, but for those that every OM has. */
  tables(): string[] {
    const names = new Set([...this.#rows.keys()].map((key) => key.slice(0, key.indexOf('/'))));
    return [...names].filter((name) => !/^(_level|count|bucket)$/.test(name)).sort();
  }

  /** The local ids of the blocks that wait for the SCM. */
  freed(): number[] {
    return this.all(FREED).flatMap((ids) => ids.map(([, localId]) => localId));
  }

  /** Committed blocks with one reference each. Their local ids count from 1. */
  newBlocks(count: number, length = 10): StoredBlock[] {
    return Array.from({ length: count }, () => {
      this.put(BLOCKS, pairKey(1, ++this.#lastLocalId), [length, 1]);
      return [1, this.#lastLocalId, length, 0];
    });
  }

  newBucket(settings: Partial<Bucket> = {}): Bucket {
    const bucket: Bucket = {
      volume: S3_VOLUME,
      volumeId: S3_VOLUME_INFO.id,
      name: 'photos',
      id: nextId(this),
      layout: 'flat',
      owner: 'ann',
      createdMs: 0,
      metadata: [],
      ...settings,
    };
    changeBucket(this, bucket, 1);
    return bucket;
  }

  /** Writes a key of one new block, at the time 1000. */
  async write(bucket: Bucket, key: string, version: Partial<NewVersion> = {}) {
    const whole = { owner: 'ann', size: 10, data: this.newBlocks(1)[0], ...version };
    return await writeKey(this, bucket, { key, event: 'ObjectCreated:Put', by: {} }, whole, 1000);
  }
}

/** `count` numbers from `first` on. */
export const numbers = (count: number, first = 1): number[] =>
  Array.from({ length: count }, (_, at) => first + at);
