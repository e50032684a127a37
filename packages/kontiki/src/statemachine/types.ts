import type { Runtime } from '../common/runtime.js';
import type { LogEntry, StateMachineBody } from '../proto/wire/types.js';
import type { RaftConfiguration } from '../protocol/configuration.js';
import type { CallId, RaftGroupId, RaftPeerId } from '../protocol/ids.js';
import type { RaftPeer, RaftPeerRole } from '../protocol/peer.js';
import type { RaftClientRequest, RoleInfo } from '../protocol/requests.js';
import type { TermIndex } from '../protocol/term-index.js';
import type { RaftStorage } from '../storage/types.js';
import type { DataStreamSink, StateMachineStreamApi } from './stream-api.js';

/** One file of a snapshot. */
export interface SnapshotFile {
  /** Absolute path. */
  readonly path: string;
  readonly sizeBytes: number;
  /** MD5, 16 bytes, when known. */
  readonly digest: Uint8Array | undefined;
}

/** A snapshot on disk: state after `termIndex`. */
export interface SnapshotInfo {
  readonly termIndex: TermIndex;
  readonly files: readonly SnapshotFile[];
}

/** What the code of a state machine can apply. It must not change while the server runs. */
export interface CodeInfo {
  /** What `kontiki status` shows, such as `version 2`. It must not be empty. */
  readonly label: string;
  /** A name of your choice for each kind of entry. */
  readonly features: ReadonlySet<string>;
}

/** Lets the members of a group compare their states in the background. */
export interface StateMachineDigestApi {
  /**
   * Returns a hash of the state that is equal on all members. No entry is applied until it settles
   * or calls `captured`. Only digests with the same text before their last colon are compared, so
   * begin with a name for your method, as in `v1:`, and change that name when the method changes.
   * Undefined leaves this comparison out.
   */
  digest(
    captured: () => void,
    signal: AbortSignal,
  ): Promise<string | undefined> | string | undefined;
}

/** The server, as its state machine sees it. */
export interface StateMachineServer {
  readonly id: RaftPeerId;
  readonly groupId: RaftGroupId;
  /**
   * The server's clock, timers and random source. Their values may affect the state only through
   * the log. A state machine that uses no other such sources can run in the simulator.
   */
  readonly runtime: Runtime;
  /**
   * Writes to the state machine's own group, as a client would, and returns the reply. Rejects with
   * NotLeaderException when this server is not the leader, and with the usual exceptions of a
   * write. Call it from a timer or a client request, not from an event, and do not await it in an
   * apply.
   */
  write(message: Uint8Array): Promise<Uint8Array | undefined>;
  /** Stops this member after a failure outside an apply, such as that of a background write. */
  fail?(error: Error): void;
  /** How long the result of a write must be kept for a retry, in milliseconds. */
  readonly retryCacheExpiryMs?: number;
  /** The shortest election timeout, in milliseconds. Blocking for longer causes elections. */
  readonly electionTimeoutMs?: number;
  /**
   * The `codeInfo` of every other member, so that `startTransaction` can refuse what one of them
   * could not apply. A member that is down counts with its last report. Undefined stands for one
   * that has never reported, or runs Ratis or a release up to 0.3.0.
   */
  codeOfPeers?(): ReadonlyMap<RaftPeerId, CodeInfo | undefined>;
  /**
   * On the leader: what the followers have reported of their `durableApi`.
   *
   * @internal
   */
  spaceOfPeers?(): { id: RaftPeerId; isShort: boolean; roomBytes: number; roomIndex: number }[];
  /**
   * On the leader: announces with its next request that the event loops of the members may be
   * blocked for long, so that no election follows. The result ends that: at once, or when a
   * majority has applied all that is committed now.
   *
   * @internal
   */
  announceSilence?(): ((awaitsFollowers: boolean) => void) | undefined;
}

/**
 * A write as it passes through the state machine. On the leader, the same object is used from
 * `startTransaction` to `applyTransaction`; other servers build it from the log entry.
 */
export interface TransactionContext {
  readonly serverRole: RaftPeerRole;
  /** The client's request; set only on the leader that accepted it. */
  readonly clientRequest: RaftClientRequest | undefined;
  /**
   * The bytes to append to the log; defaults to the request's message. The leader may set it in
   * `startTransaction`. Do not modify these bytes, because the log's cache may share them.
   */
  logData: Uint8Array;
  /** Large data stored outside the log. The leader may set it in `startTransaction`. */
  stateMachineData: Uint8Array | undefined;
  /**
   * Set it in `startTransaction` to reject the request; the client gets a StateMachineException.
   */
  exception: Error | undefined;
  /** The log entry, once it has been assigned an index. */
  readonly logEntry: LogEntry | undefined;
  /** Body of `logEntry`. Copy any bytes that you keep: they may be a view of a large message. */
  readonly body: StateMachineBody | undefined;
  /**
   * On the leader that commits a data stream: its closed sink, so that `startTransaction` can check
   * what arrived and choose `logData` by it.
   */
  readonly dataStream?: DataStreamSink | undefined;
  /** For the state machine's own use. */
  stateMachineContext: unknown;
}

/** Stores state machine data: large values kept outside the log. Calls are made in log order. */
export interface StateMachineDataApi {
  /**
   * Set it to let the server reuse the buffers of large writes, which saves much of their CPU time.
   * The state machine must then keep no view of a write's message or state machine data: they are
   * valid in `write` until that settles, and otherwise until the transaction has been applied or
   * cancelled. `logData` may be kept once the entry is in the log. The memory may be shared.
   */
  readonly borrowsData?: boolean | undefined;
  /** Stores an entry's data. The log entry counts as durable only once this resolves. */
  write(entry: LogEntry, context: TransactionContext): Promise<void>;
  /** Reads an entry's data back, to send it to a follower. */
  read(entry: LogEntry, context: TransactionContext | undefined): Promise<Uint8Array>;
  /** Makes all data up to `index` durable. */
  flush(index: number): Promise<void>;
  /**
   * Drops the data of entries with an index >= `index`, which the log on disk no longer has.
   * In-flight writes of that data are ignored, even if they fail; later writes start once this
   * resolves.
   */
  truncate(index: number): Promise<void>;
}

/** The reply to a write, as a durable state has stored it. */
export interface StoredReply {
  readonly logIndex: number;
  readonly message: Uint8Array | undefined;
}

/**
 * For a state that is durable by itself, whose snapshots have no files. `DurableStateMachine`
 * implements it.
 */
export interface StateMachineDurableApi {
  /**
   * Creates `directory` with a copy of the state that is no older than the latest snapshot. It
   * becomes the state machine directory of another member, or of a backup. Applies go on meanwhile.
   */
  copy(directory: string, signal: AbortSignal): Promise<SnapshotInfo>;
  /**
   * For a state that stores each reply atomically with its write, for `retryCacheExpiryMs`. The
   * leader calls it before each write, and the server then saves no retry cache of its own.
   */
  findReply?(clientId: Uint8Array, callId: CallId): StoredReply | undefined;
  /**
   * The size of the state, if you keep it current. A leader keeps a tenth of it as log for a member
   * that is behind, to spare it a copy. A member takes no digest for 2 s per MB after its start.
   */
  sizeBytes?: number;
  /**
   * The free space without which `copy` refuses, for `doctor`.
   *
   * @internal
   */
  copyBytes?: number;
  /**
   * Set while the disk is so full that the state must not grow.
   *
   * @internal
   */
  isShortOfSpace?: boolean;
  /**
   * The free space that one entry may take, and the last entry that this measurement includes.
   *
   * @internal
   */
  room?: { readonly bytes: number; readonly index: number };
}

/**
 * Optional notifications about a division. They are called synchronously while the division updates
 * its state, so return quickly and do not call back into the server.
 */
export interface StateMachineEvents {
  notifyLeaderChanged?(memberId: string, leaderId: RaftPeerId): void;
  notifyTermIndexUpdated?(term: number, index: number): void;
  notifyConfigurationChanged?(term: number, index: number, configuration: RaftConfiguration): void;
  notifyGroupRemove?(): void;
  notifyLogFailed?(cause: Error, entry: LogEntry | undefined): void;
  notifySnapshotInstalled?(result: string, index: number, peer: RaftPeer): void;
  notifyServerShutdown?(roleInfo: RoleInfo, allServers: boolean): void;
  notifyFollowerSlowness?(roleInfo: RoleInfo, peer: RaftPeer): void;
  notifyNotLeader?(pending: readonly TransactionContext[]): void;
  notifyLeaderReady?(): void;
  notifyExtendedNoLeader?(roleInfo: RoleInfo): void;
  /** `takeSnapshot` is about to be called; the snapshot must hold everything applied so far. */
  notifySnapshotBegins?(): void;
  /** `takeSnapshot` has settled. */
  notifySnapshotEnds?(): void;
  notifyInstallSnapshotFromLeader?(
    roleInfo: RoleInfo,
    firstTermIndex: TermIndex,
  ): Promise<TermIndex | undefined>;
}

/**
 * The replicated application. `BaseStateMachine` provides defaults for everything except
 * `applyTransaction`, `query` and `takeSnapshot`. `applyTransaction` and `query` may return a value
 * or a promise; synchronous state machines stay synchronous.
 */
export interface StateMachine {
  /**
   * Loads the latest snapshot from `storage.stateMachineDirectory`. Called once, before the log
   * opens. The entries after `lastAppliedTermIndex` are applied next.
   */
  initialize(server: StateMachineServer, storage: RaftStorage): Promise<void> | void;
  /** Releases files before a snapshot is swapped in. */
  pause(): Promise<void> | void;
  /**
   * Loads the newest snapshot from disk after `pause`. The entries after `lastAppliedTermIndex` are
   * applied next.
   */
  reinitialize(): Promise<void> | void;
  /** Called after the last apply. */
  close(): Promise<void> | void;

  /**
   * Initially (0, -1). Advances with every entry, including those passed to notifyTermIndexUpdated.
   * It may advance when an asynchronous apply begins: the server tracks which applies have
   * finished.
   */
  readonly lastAppliedTermIndex: TermIndex;
  /**
   * Writes a snapshot of everything applied and returns its index, or -1 when there is nothing to
   * write. `getLatestSnapshot` must return the snapshot by then, because the log purges the entries
   * it covers.
   *
   * No entry is applied until this method settles or calls `captured`. Call `captured` once you
   * hold a copy that applies cannot change; with a large state, writes otherwise wait for the whole
   * snapshot. Also called when nothing was applied since the last snapshot, if that one is corrupt.
   */
  takeSnapshot(captured?: () => void): Promise<number> | number;
  getLatestSnapshot(): SnapshotInfo | undefined;
  /** Deletes old snapshots; -1 keeps all. */
  cleanupOldSnapshots(retentionCount: number): Promise<void> | void;

  /**
   * Serves a read without changing the state; may run concurrently with applies. As with
   * `startTransaction`, a thrown error reaches the client as a StateMachineException, while other
   * RaftExceptions make the client retry.
   */
  query(message: Uint8Array): Promise<Uint8Array> | Uint8Array;
  /** Serves a stale read. Every apply up to `minIndex` has finished on this server. */
  queryStale(message: Uint8Array, minIndex: number): Promise<Uint8Array> | Uint8Array;

  /**
   * Called on the leader to validate a request and choose what is logged; keep it fast. To reject
   * the request, set `context.exception` or throw: the client gets a StateMachineException. Any
   * other RaftException, such as RaftIOException, reports a server-side failure and makes the
   * client retry.
   */
  startTransaction(context: TransactionContext): Promise<void> | void;
  /**
   * Called on the leader in log order, synchronously with the append. Throwing rejects the request;
   * `cancelTransaction` is not called then, so undo any preparation before you throw.
   */
  preAppendTransaction(context: TransactionContext): void;
  /** Called when a started transaction will not be appended; `context.exception` says why. */
  cancelTransaction(context: TransactionContext): void;
  /** Called on every server in log order, before the matching `applyTransaction`. */
  applyTransactionSerial(context: TransactionContext): void;
  /**
   * Applies a committed entry. Called on every server in log order; must be deterministic. A
   * rejected promise, or a thrown StateMachineException, is an application error: the client gets
   * it, and the entry counts as applied. Any other synchronous throw is fatal and closes the
   * division. So is a rejection whose `code` names a failure of this member, such as ENOSPC.
   */
  applyTransaction(
    context: TransactionContext,
  ): Promise<Uint8Array | undefined> | Uint8Array | undefined;

  /**
   * When true, the server waits for each `applyTransaction` promise to settle before it passes on
   * the next entry. By default asynchronous applies overlap. Queries may run meanwhile either way.
   */
  readonly sequentialApplies?: boolean | undefined;

  /**
   * When true, a rejected apply is fatal like a synchronous throw, unless the error is a
   * StateMachineException. Set it if an apply can fail on one member alone.
   */
  readonly rejectionsAreFatal?: boolean | undefined;

  /**
   * When true and `raft.server.snapshot.auto.trigger.enabled` is not set, the server bounds its
   * disk: it takes snapshots automatically, keeps two, and purges the log up to the newest even
   * while a member is down. Settings that are set still hold.
   */
  readonly snapshotsByDefault?: boolean | undefined;

  /** Present when the state machine stores data outside the log. */
  readonly dataApi?: StateMachineDataApi | undefined;
  /** Present when members shall know what the others can apply. */
  readonly codeInfo?: CodeInfo | undefined;
  /**
   * Why the latest trial of a migration has failed, for `doctor`.
   *
   * @internal
   */
  readonly migrationFailure?: string | undefined;
  /** Present when members shall compare their states. */
  readonly digestApi?: StateMachineDigestApi | undefined;
  /** Present when the state is durable by itself, as in a database. */
  readonly durableApi?: StateMachineDurableApi | undefined;
  /** Present when the machine takes data streams. */
  readonly streamApi?: StateMachineStreamApi | undefined;
  readonly events?: StateMachineEvents | undefined;
  /** Formats an entry for logs and dumps. */
  toStateMachineLogEntryString?(body: StateMachineBody): string;
}

/**
 * Creates the state machine for a group, including groups found on disk. Returning undefined
 * rejects the group.
 */
export type StateMachineRegistry = (groupId: RaftGroupId) => StateMachine | undefined;
