import type { LogEntry } from '../proto/wire/types.js';
import type { RaftConfiguration } from '../protocol/configuration.js';
import type { RaftPeerId } from '../protocol/ids.js';
import type { TermIndex } from '../protocol/term-index.js';

/** Whether a group's storage root is formatted or recovered. */
export type StartupOption = 'FORMAT' | 'RECOVER';

/** The persistent term and vote; `votedFor` is undefined when there is no vote. */
export interface RaftMetadata {
  readonly term: number;
  readonly votedFor: RaftPeerId | undefined;
}

/** What raft-meta.conf holds. */
export interface StoredConfiguration {
  readonly configuration: RaftConfiguration;
  /**
   * The group's term when an operator set this configuration. Only a configuration in the log of a
   * later leader overrides it.
   */
  readonly recoveredInTerm: number | undefined;
}

/**
 * The storage root of one group: its directory, lock, raft-meta and raft-meta.conf. Created by
 * `openStorage(options)`, which chooses the volume, takes the lock and formats or recovers.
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
   * Writes raft-meta atomically; it is durable when this resolves. Calls are executed in order, and
   * unchanged metadata is not rewritten.
   */
  persistMetadata(metadata: RaftMetadata): Promise<void>;
  /**
   * Records that the state is a database, so that no code that would overlook it opens the
   * directory.
   *
   * @internal
   */
  markDatabase?(): Promise<void>;
  /** @internal */
  readonly hasDatabase?: boolean;
  /** The configuration of raft-meta.conf, undefined when missing or unreadable (logged). */
  readConfiguration(): Promise<StoredConfiguration | undefined>;
  /** Writes raft-meta.conf atomically. */
  persistConfiguration(configuration: RaftConfiguration): Promise<void>;
  /**
   * The configuration that `persistTold` stored; undefined when there is none.
   *
   * @internal
   */
  readTold(): Promise<RaftConfiguration | undefined>;
  /**
   * Stores a configuration received from a leader ahead of its log entry. It is kept apart from the
   * committed configuration, since it may be lost with that leader. Undefined removes it.
   *
   * @internal
   */
  persistTold(configuration: RaftConfiguration | undefined): Promise<void>;
  /**
   * Index of the configuration that `readTold` returns, or soon will; -1 when there is none.
   *
   * @internal
   */
  readonly toldIndex: number;
  /**
   * Records for the next startup whether the state machine may have fetched a snapshot whose
   * configuration is not known here.
   */
  persistFetching(isFetching: boolean): Promise<void>;
  /** As last persisted or read. */
  readonly isFetching: boolean;
  /** The flag that `persistFetching` stored. */
  readFetching(): Promise<boolean>;
  /** Whether `current/raft-meta` exists and the disk confirms it within two seconds. */
  isHealthy(): Promise<boolean>;
  /** Releases the lock. Idempotent. */
  close(): Promise<void>;
}

/**
 * The log's interface to state machine data; `server` adapts the user's DataApi to it. Calls are
 * made in log order. Absent when the state machine has no data API.
 */
export interface LogDataStore {
  /**
   * Called when an entry with data is queued, or after a pending truncation completes. A throw
   * fails the append, or the whole log if the call was deferred.
   */
  write(entry: LogEntry): Promise<void>;
  /**
   * Reads data that is no longer cached, for replication. Must return non-empty data of the entry's
   * size. Lent data comes with a reference to its loan, which the caller releases.
   */
  read(entry: LogEntry): Promise<Uint8Array>;
  /** Called as a DATASTREAM entry without data is queued; awaited before the entry is durable. */
  link(entry: LogEntry): Promise<void>;
  /**
   * Called once all data up to `index` was passed to `write`. Awaited before the log's own flush
   * with `data.sync`, and after it otherwise.
   */
  flush(index: number): Promise<void>;
  /**
   * Entries from `index` on were removed, including from the disk. Their pending writes are no
   * longer awaited; later writes begin when this resolves.
   */
  truncate(index: number): Promise<void>;
}

/** Notifications from the log to its owner. Always asynchronous, never inside a call to the log. */
export interface RaftLogListener {
  /**
   * Everything up to `flushed` is durable, including state machine data, in this truncation
   * generation. Called once per flush.
   */
  onFlushed(flushed: TermIndex, generation: number): void;
  /**
   * The log failed; nothing more becomes durable until restart. `entry` names
   * the write that failed.
   */
  onFailed(error: Error, entry: LogEntry | undefined): void;
}

/**
 * The log of one division, created by `openLog(options)`. `append`, `truncate` and `purge` change
 * the in-memory state immediately (reads see it) and queue the disk work. Everything is written
 * strictly in order, with one `writev` and one `fdatasync` for all queued entries.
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
   * Queues consecutive entries after the last one. `generation` is passed back to `onFlushed`.
   * Throws InvalidArgumentError on a gap or an entry above the limit, and RaftLogIOException (code
   * KONTIKI_LOG_IO) when the log has failed or is closed. Entries keep their state machine data in
   * the cache until evicted. Returns false when the queue is above its limits: the caller must
   * apply back-pressure until the `whenDrained` callback runs. The write starts at the end of the
   * event-loop tick, so that later entries share it, or without that wait if `isGathered` says that
   * the caller has waited already.
   */
  append(entries: readonly LogEntry[], generation: number, isGathered?: boolean): boolean;
  whenDrained(callback: () => void): void;
  /** Removes entries from `index` on. */
  truncate(index: number, generation: number): void;
  /**
   * Removes whole closed segments with end <= index; subject to the gap and preservation rules
   * unless `force`, or to preservation alone with `ignoresGap`. Returns the new start index.
   */
  purge(index: number, force?: boolean, ignoresGap?: boolean): number;
  /**
   * The lowest index to purge so that at most `bytes` remain of what a purge at `index` removes.
   */
  purgeIndexKeeping(bytes: number, index: number): number;

  /**
   * Call after installing a snapshot at `snapshotIndex`. Purges everything that it covers; a log
   * that ends before the snapshot continues after it. Later entries are kept.
   */
  installSnapshot(snapshotIndex: number): void;
  /** Resolves when all operations so far are on disk; rejects when the log has failed. */
  settled(): Promise<void>;

  /** Term, kind and size of an entry, or undefined. From memory, never from the disk. */
  termAt(index: number): number | undefined;
  kindAt(index: number): LogEntry['kind'] | undefined;
  /** Serialized size on the wire, state machine data included. */
  wireSizeAt(index: number): number | undefined;
  /** The entry if it is cached (its data may be absent). */
  getCached(index: number): LogEntry | undefined;
  /**
   * Reads entries from..to (inclusive), with their state machine data if `withData`. Stops at
   * `maxCount` entries or `maxBytes` of wire size, but returns at least one. Rejects with
   * RaftLogIOException when an entry is gone or unreadable. Synchronous when everything is cached.
   *
   * Lent data in a synchronous result is valid only during the current call. In an asynchronous
   * result, each entry with lent data holds a reference to its loan, which the caller releases.
   */
  read(
    from: number,
    to: number,
    limits: { readonly maxBytes: number; readonly maxCount: number; readonly withData: boolean },
  ): LogEntry[] | Promise<LogEntry[]>;

  /** Whether any entries are cached; `setPositions` determines which are still needed. */
  readonly isCaching: boolean;
  /** For cache eviction. */
  setPositions(positions: {
    readonly appliedIndex: number;
    readonly snapshotIndex: number;
    /** nextIndex of each follower when leader, else empty. */
    readonly followerNextIndices: readonly number[];
  }): void;
  /** Flushes the queue, truncates the padding and closes the files. Idempotent. */
  close(): Promise<void>;
}

/** The result of `openLog`: the log, and the initial state for the engine. */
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
   * `appender.buffer.byte-limit`: the largest entry that a leader accepts. Followers, and later
   * startups, accept entries written under another limit.
   */
  readonly entrySizeMaxBytes: number;
  readonly corruptionPolicy: 'EXCEPTION' | 'WARN_AND_RETURN';
  readonly purgeGap: number;
  readonly purgePreservationLogNum: number;
  readonly stateMachineDataSync: boolean;
  readonly stateMachineDataSyncTimeoutMs: number;
  /** -1 means unlimited. */
  readonly stateMachineDataSyncTimeoutRetry: number;
  readonly stateMachineDataReadTimeoutMs: number;
  readonly stateMachineDataCachingEnabled: boolean;
  readonly asyncFlushEnabled: boolean;
  readonly endMarkerEnabled?: boolean;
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
