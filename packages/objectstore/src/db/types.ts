/** A set of rows, each a JSON value. Rows are shared, not copied: never modify one. */
export interface Table<Row> {
  /** Unique in its database, and part of the stored format. */
  readonly prefix: string;
  /** Its rows are few and read by most requests, so they are kept decoded in memory. */
  readonly isCached?: boolean;
  /** Never set: it carries the type. */
  readonly row?: Row;
}

/** `name` is a few lower-case letters. */
export function table<Row>(name: string, { isCached = false } = {}): Table<Row> {
  return { prefix: `${name}/`, isCached };
}

export interface Range {
  readonly prefix?: string;
  /** The first key, inclusive. For an exclusive bound append `\0`. */
  readonly from?: string;
  /** Exclusive. */
  readonly to?: string;
  /** The rows are read once, and are not worth caching. */
  readonly isBulk?: boolean;
}

export type Entry<Row> = readonly [key: string, row: Row];

/** Rows in ascending order. It is closed with the reader that made it. */
export interface Cursor<Row> {
  next(): Promise<Entry<Row> | undefined>;
  /** The next `limit` rows; fewer only at the end. */
  take(limit: number): Promise<Entry<Row>[]>;
  /** Skips forward to `key`. Far cheaper than a new cursor. */
  seek(key: string): void;
}

/** One consistent state, provided that its user awaits nothing but its cursors. */
export interface Reader {
  get<Row>(table: Table<Row>, key: string): Row | undefined;
  /** A cursor costs about 0.2 ms, so keep it off hot paths. It does not see later writes. */
  scan<Row>(table: Table<Row>, range?: Range): Cursor<Row>;
}

/** Changes that take effect together or not at all. Its reads see its own writes. */
export interface Transaction extends Reader {
  put<Row>(table: Table<Row>, key: string, row: Row): void;
  delete<Row>(table: Table<Row>, key: string): void;
}
