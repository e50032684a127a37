import type { VirtualFileSystem } from 'kontiki';
import type { DamagedFiles } from '../salvage/damaged-files.js';
import type { DatabaseFiles } from '../salvage/layers.js';

/** A row as it is stored. Keys are ordered as JavaScript orders strings (see `keys.ts`). */
export type StoredRow = [key: string, record: string];

/** The new record of each key. An undefined record is a deletion. */
export type Batch = ReadonlyMap<string, string | undefined>;

/**
 * Keeps ordered rows in a directory. The simulator replaces it; `conformance.test-support.ts` is
 * the contract. Corruption is a `DatabaseError` with the reason `Corrupt`, at `open` or at the read
 * that it would affect.
 */
export interface DatabaseEngine<Rows extends StoredRows = StoredRows> {
  /** Writers wait while more changes than this have yet to reach it. Default: 65,536. */
  readonly maxPendingChanges?: number | undefined;
  /** The memory for a database's recent rows. Default: 16 MiB. */
  readonly cacheBytes?: number | undefined;
  /** How long repeatable changes may wait for a flush. Undefined: no longer than other changes. */
  checkpointMs?(): number | undefined;
  /** Fills an empty directory. Its content is durable when the first write has resolved. */
  create(directory: string, fileSystem: VirtualFileSystem): Promise<Rows>;
  /**
   * Never creates a database, and changes no file of one that it refuses for a file. Unless it is
   * thorough, it may leave the tables to `verify`.
   */
  open(directory: string, fileSystem: VirtualFileSystem, isThorough?: boolean): Promise<Rows>;
  /** A text that changes while the engine makes progress with work that a call may wait for. */
  activity?(): Promise<string>;
}

export interface InstanceEngine extends DatabaseEngine<InstanceRows> {
  /** What is left of a closed database or a checkpoint, however damaged. It changes no file. */
  salvage(directory: string, files: DamagedFiles): Promise<DatabaseFiles>;
}

/** An open database. */
export interface StoredRows {
  /** The state after the last batch. Not during a write. The caller closes it, once. */
  snapshot(): StoredSnapshot;
  /** Atomic, and durable when it resolves. One at a time, and none after one has failed. */
  write(batch: Batch): Promise<void>;
  /** Not during a write. It also closes the snapshots. */
  close(): Promise<void>;
}

/** An open database in one folder, as opposed to one that stands for several copies. */
export interface InstanceRows extends StoredRows {
  /** Its tables, of which a compaction may remove any at once. */
  tables(): Promise<StoredTable[]>;
  /** Reads a table, unless it has been compacted. If it is corrupt, the next `open` fails too. */
  verify(name: string): Promise<void>;
  /**
   * Names the files that make a database with the present state. They are in its folder
   * `CHECKPOINT_FOLDER` until the next call. None if it cannot keep them there. Not during a write.
   */
  checkpoint(): Promise<CheckpointFile[]>;
  /** Verifies a part of what has changed since the checkpoint before. False at the end. */
  verifyCheckpoint(): Promise<boolean>;
}

export const CHECKPOINT_FOLDER = 'checkpoint';

export interface CheckpointFile {
  readonly name: string;
  /** Any later bytes do not belong to the checkpoint. */
  readonly sizeBytes: number;
  /** It is durable and never changes, and no other file of its instance gets its name. */
  readonly isTable: boolean;
}

/** A file of rows that never changes. */
export interface StoredTable {
  /** Its path below the database's directory. */
  readonly name: string;
  readonly sizeBytes: number;
  readonly firstKey: string;
}

export interface StoredSnapshot {
  getMany(keys: readonly string[]): Promise<(string | undefined)[]>;
  /** The first rows of a range: at most `count`, and about 1 MiB. */
  scan(range: StoredRange, count: number): Promise<StoredPage>;
  /** Runs `digestPage` where the rows are. */
  digest?(before: Digest, count: number): Promise<Digest>;
  /** Not during a read. */
  close(): Promise<void>;
}

export interface StoredRange {
  readonly from: string;
  /** Exclusive. */
  readonly end: string;
  /** The rows are read once, and are not worth caching. */
  readonly isBulk?: boolean;
}

export interface StoredPage {
  /** Empty only in the last page. */
  readonly rows: StoredRow[];
  /** No row follows. If it is false, none may follow either. */
  readonly isLast: boolean;
}

/** Two checksums of all rows before a key, which do not depend on the sizes of pages. */
export interface Digest {
  readonly sums: readonly [number, number];
  /** Undefined at the end. */
  readonly from?: string | undefined;
}

/** Where databases are kept. */
export interface DatabaseStorage {
  readonly engine: DatabaseEngine;
  readonly fileSystem: VirtualFileSystem;
}
