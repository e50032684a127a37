import type { VirtualFileSystem } from 'kontiki';

/** A row as it is stored. Keys are ordered as JavaScript orders strings (see `keys.ts`). */
export type StoredRow = [key: string, record: string];

/** The new record of each key. An undefined record is a deletion. */
export type Batch = ReadonlyMap<string, string | undefined>;

/**
 * Keeps ordered rows in a directory. The simulator replaces it; `conformance.test-support.ts` is
 * the contract. Corruption is a `DatabaseError` with the reason `Corrupt`, at `open` or at the read
 * that it would affect.
 */
export interface DatabaseEngine {
  /** Writers wait while more changes than this have yet to reach it. Default: 65,536. */
  readonly maxPendingChanges?: number | undefined;
  /** Fills an empty directory. Its content is durable when the first write has resolved. */
  create(directory: string, fileSystem: VirtualFileSystem): Promise<StoredRows>;
  /** Never creates a database, and changes no file of one that it refuses. */
  open(directory: string, fileSystem: VirtualFileSystem): Promise<StoredRows>;
}

/** An open database. A read during a write sees each key from before or from after the write. */
export interface StoredRows {
  get(key: string): string | undefined;
  /** The state between two batches. The caller closes it, once. */
  snapshot(): StoredSnapshot;
  /** Atomic, and durable when it resolves. One at a time, and none after one has failed. */
  write(batch: Batch): Promise<void>;
  /** Not during a write. It also closes the snapshots. */
  close(): Promise<void>;
}

export interface StoredSnapshot {
  get(key: string): string | undefined;
  scan(range: StoredRange): StoredCursor;
  /** Also closes the cursors. */
  close(): Promise<void>;
}

export interface StoredRange {
  readonly from: string;
  /** Exclusive. */
  readonly end: string;
  /** The rows are read once, and are not worth caching. */
  readonly isBulk?: boolean;
}

/** One call at a time. */
export interface StoredCursor {
  /** At most `count` rows and about 1 MiB. Empty only at the end. */
  next(count: number): Promise<StoredRow[]>;
  /** Skips forward to a key in the range that is above all rows returned so far. */
  seek(key: string): void;
}

/** Where databases are kept. */
export interface DatabaseStorage {
  readonly engine: DatabaseEngine;
  readonly fileSystem: VirtualFileSystem;
}
