import type { LogEntry } from '../proto/wire/types.js';
import type { RaftConfiguration } from '../protocol/configuration.js';
import type { RaftPeerId } from '../protocol/ids.js';
import type { TermIndex } from '../protocol/term-index.js';

/** What one group's storage root is opened for. */
export type StartupOption = 'FORMAT' | 'RECOVER';

/** Persistent term and vote; `votedFor` undefined is none. */
export interface RaftMetadata {
  readonly term: number;
  readonly votedFor: RaftPeerId | undefined;
}

/** What raft-meta.conf holds. */
export interface StoredConfiguration {
  readonly configuration: RaftConfiguration;
  /**
   * An operator gave the group these members when this was its term: only what a later leader has
   * in the log counts more.
   */
  readonly recoveredInTerm: number | undefined;
}

/**
 * Storage root of one group: directory, lock, raft-meta, raft-meta.conf. Made
 * by `openStorage(options)`, which chooses the volume, takes the lock and formats or recovers.
 */
export interface RaftStorage {
  /** `<volume>/<group uuid>`. */
  readonly rootDirectory: string;
  readonly currentDirectory: string;
  readonly stateMachineDirectory: string;
  readonly temporaryDirectory: string;
  /** As last persisted. */
  readonly metadata: RaftMetadata;
  /**
   * Writes raft-meta atomically and durably, before it resolves. Calls are carried out in order;
   * equal to the last one: nothing is written.
   */
  persistMetadata(metadata: RaftMetadata): Promise<void>;
  /** The configuration of raft-meta.conf, undefined when missing or unreadable (logged). */
  readConfiguration(): Promise<StoredConfiguration | undefined>;
  /** Writes raft-meta.conf atomically. */
  persistConfiguration(configuration: RaftConfiguration): Promise<void>;
  /** What `persistTold` kept; undefined when there is nothing. */
  readTold(): Promise<RaftConfiguration | undefined>;
  /**
   * Keeps what a leader tells of the members before their entry is here: beside those that are
   * known to be committed, as it may be lost with the leader. Undefined: it is.
   */
  persistTold(configuration: RaftConfiguration | undefined): Promise<void>;
  /** Index of what `readTold` gives, or is about to give; -1 when that is nothing. */
  readonly toldIndex: number;
  /**
   * Whether the state machine may have put a snapshot into its directory whose members are not
   * known here: the next start has to know.
   */
  persistFetching(isFetching: boolean): Promise<void>;
  /** As last persisted or read. */
  readonly isFetching: boolean;
  /** What `persistFetching` kept. */
  readFetching(): Promise<boolean>;
  /** `current/raft-meta` exists, and the disk says so within two seconds. */
  isHealthy(): Promise<boolean>;
  /** Releases the lock. Idempotent. */
  close(): Promise<void>;
}

/**
 * State machine data beside the log, as the log calls it; `server`
 * adapts the user's DataApi to it. Calls are made in log order. Absent when the state machine has
 * no data API.
 */
export interface LogDataStore {
  /**
   * Called as an entry with data is queued, unless a truncation is under way: then behind that. A
   * throw fails the append, or the log when it comes later.
   */
  write(entry: LogEntry): Promise<void>;
  /**
   * For replication when the data is no longer at hand: must give non-empty data of the entry's
   * size.
   */
  read(entry: LogEntry): Promise<Uint8Array>;
  /** Called as a DATASTREAM entry without data is queued; awaited before the entry is durable. */
  link(entry: LogEntry): Promise<void>;
  /**
   * Everything up to `index` was handed over; awaited before (sync) or after (not sync) the log's
   * flush.
   */
  flush(index: number): Promise<void>;
  /**
   * Entries from `index` on are removed, from the disk too. Nobody waits any more for writes of
   * theirs; those behind begin when this resolves.
   */
  truncate(index: number): Promise<void>;
}

/** What the log tells its owner. Called from fresh turns, never inside a call to the log. */
export interface RaftLogListener {
  /**
   * Everything up to `flushed` is durable (state machine data included), under this truncation
   * generation. Batched: one call a flush.
   */
  onFlushed(flushed: TermIndex, generation: number): void;
  /**
   * The log failed; nothing more becomes durable until restart. `entry` names
   * the write that failed.
   */
  onFailed(error: Error, entry: LogEntry | undefined): void;
}

/**
 * The log of one division. `append`, `truncate`, `purge` change the memory
 * state at once (reads see it) and queue the disk work; everything is written strictly in order,
 * all that is queued in one `writev` and one `fdatasync`. Made by `openLog(options)`.
 */
export interface RaftLog {
  readonly startIndex: number;
  /** Index of the last entry; startIndex - 1 when empty. */
  readonly lastIndex: number;
  readonly lastTermIndex: TermIndex | undefined;
  readonly flushIndex: number;
  /** Bytes and entries queued and not yet durable. */
  readonly pendingBytes: number;
  readonly pendingEntries: number;

  /**
   * Queues entries with consecutive positions behind the last one. `generation` comes back in
   * `onFlushed`. Throws InvalidArgumentError on a gap or an entry above the limit,
   * RaftLogIOException (code KONTIKI_LOG_IO) when the log failed before or is closed. Entries whose
   * data was handed over keep it in the cache (until evicted). Returns false when the queue is
   * above its limits: the caller must slow its sources until `whenDrained` calls.
   */
  append(entries: readonly LogEntry[], generation: number): boolean;
  whenDrained(callback: () => void): void;
  /** Removes entries from `index` on. */
  truncate(index: number, generation: number): void;
  /**
   * Removes whole closed segments with end <= index; subject to the gap and preservation rules
   * unless `force`. Returns the new start index.
   */
  purge(index: number, force?: boolean): number;

  /**
   * A snapshot at `snapshotIndex` is in place: everything that it covers is removed as `purge`
   * does, and a log that ends before it goes on behind it. Entries behind it stay.
   */
  installSnapshot(snapshotIndex: number): void;
  /** Resolves when everything asked for so far is on disk; rejects when the log failed. */
  settled(): Promise<void>;

  /** Term, kind and size of an entry, or undefined. From memory, never from the disk. */
  termAt(index: number): number | undefined;
  kindAt(index: number): LogEntry['kind'] | undefined;
  /** Serialized size on the wire, state machine data included. */
  wireSizeAt(index: number): number | undefined;
  /** The entry if it is cached (its data may be absent). */
  getCached(index: number): LogEntry | undefined;
  /**
   * Entries from..to (inclusive), in order, with their state machine data when `withData`, cut at
   * `maxBytes` of wire size (but at least one) and `maxCount`. Rejects with RaftLogIOException when
   * an entry is gone or unreadable. Synchronous when everything is cached.
   */
  read(
    from: number,
    to: number,
    limits: { readonly maxBytes: number; readonly maxCount: number; readonly withData: boolean },
  ): LogEntry[] | Promise<LogEntry[]>;

  /** Entries are in memory, and `setPositions` says which of them are needed. */
  readonly isCaching: boolean;
  /** For cache eviction. */
  setPositions(positions: {
    readonly appliedIndex: number;
    readonly snapshotIndex: number;
    /** nextIndex of each follower when leader, else empty. */
    readonly followerNextIndices: readonly number[];
  }): void;
  /** Flushes what is queued, cuts the padding, closes the files. Idempotent. */
  close(): Promise<void>;
}

/** What `openLog` found besides the log itself; feeds the engine's state. */
export interface OpenedLog {
  readonly log: RaftLog;
  readonly termRuns: readonly TermIndex[];
  /** Configurations found in the log, ascending. */
  readonly configurations: readonly RaftConfiguration[];
  /** Commit index of the last metadata entry, -1 if none. */
  readonly lastMetadataCommitIndex: number;
}

/** Options of a log, from `raft.server.log.*`. */
export interface RaftLogConfig {
  readonly segmentSizeMaxBytes: number;
  readonly preallocatedSizeBytes: number;
  readonly writeBufferSizeBytes: number;
  readonly segmentCacheNumMax: number;
  readonly segmentCacheSizeMaxBytes: number;
  readonly queueElementLimit: number;
  readonly queueByteLimitBytes: number;
  /**
   * `appender.buffer.byte-limit`: bounds what a leader takes. Followers, and a later start, take
   * what was written by another limit.
   */
  readonly entrySizeMaxBytes: number;
  readonly corruptionPolicy: 'EXCEPTION' | 'WARN_AND_RETURN';
  readonly purgeGap: number;
  readonly purgePreservationLogNum: number;
  readonly stateMachineDataSync: boolean;
  readonly stateMachineDataSyncTimeoutMs: number;
  /** -1: for ever. */
  readonly stateMachineDataSyncTimeoutRetry: number;
  readonly stateMachineDataReadTimeoutMs: number;
  readonly stateMachineDataCachingEnabled: boolean;
  readonly asyncFlushEnabled: boolean;
  readonly unsafeFlushEnabled: boolean;
}

/** Options of `openStorage`. */
export interface OpenStorageOptions {
  /** `raft.server.storage.dir`: one or more volumes. */
  readonly volumes: readonly string[];
  /** Canonical lower-case UUID text. */
  readonly groupUuid: string;
  readonly startupOption: StartupOption;
  /** `raft.server.storage.free-space.min`. */
  readonly freeSpaceMinBytes: number;
}
