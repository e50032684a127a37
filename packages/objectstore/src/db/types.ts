/** A set of rows, each a JSON value. Rows are shared, not copied: never modify one. */
export interface Table<Row> {
  /** Unique in its database, and part of the stored format. */
  readonly prefix: string;
  /** Never set: it carries the type. */
  readonly row?: Row;
}

/** A table whose size does not grow with the objects. All of it is kept in memory. */
export interface ResidentTable<Row> extends Table<Row> {
  readonly isResident: true;
}

/** `name` is a few lower-case letters. */
export function table<Row>(name: string): Table<Row> {
  return { prefix: `${name}/` };
}

/** With `keyPrefix`, it is a part of the table `name`. */
export function residentTable<Row>(name: string, keyPrefix = ''): ResidentTable<Row> {
  return { prefix: `${name}/${keyPrefix}`, isResident: true };
}

/** The resident tables that these modules export. */
export function residentTablesOf(...modules: object[]): ResidentTable<unknown>[] {
  return modules.flatMap(Object.values).filter((value) => value?.isResident === true);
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
  /** Skips forward to `key`. */
  seek(key: string): void;
}

/** The state at the moment when its reader began, whatever is written while it waits. */
export interface Reader {
  get<Row>(table: ResidentTable<Row>, key: string): Row | undefined;
  /** Loads that begin in one turn of the event loop share a read. */
  load<Row>(table: Table<Row>, key: string): Promise<Row | undefined>;
  /** A cursor costs about 0.2 ms, so keep it off hot paths. It does not see later writes. */
  scan<Row>(table: Table<Row>, range?: Range): Cursor<Row>;
}

/** Lets a part of a transaction fail by itself. */
export interface Savepoints {
  /** Marks the present changes, in place of any earlier mark. */
  savepoint(): void;
  /** Discards the changes since the mark. */
  rollBack(): void;
}

/** Changes that take effect together or not at all. It reads the latest state, with those. */
export interface Transaction extends Reader {
  put<Row>(table: Table<Row>, key: string, row: Row): void;
  delete<Row>(table: Table<Row>, key: string): void;
}
