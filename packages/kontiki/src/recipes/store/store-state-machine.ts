import { constants } from 'node:buffer';
import { create, toBinary } from '@bufbuild/protobuf';
import { messageOf } from '../../common/errors.js';
import type { StateMachineBody } from '../../proto/wire/types.js';
import { IllegalArgumentException, StateMachineException } from '../../protocol/exceptions.js';
import type { TermIndex } from '../../protocol/term-index.js';
import { BaseStateMachine } from '../../statemachine/base-state-machine.js';
import { readableAtOnce, requireReadable } from '../../statemachine/snapshot-content.js';
import type {
  SnapshotInfo,
  StateMachineServer,
  TransactionContext,
} from '../../statemachine/types.js';
import type { RaftStorage } from '../../storage/types.js';
import { ChangeReplies } from './change-replies.js';
import { problemOf, problemOfQuery } from './check-command.js';
import {
  type Command,
  CommandResultSchema,
  CommandSchema,
  LeaseStatusSchema,
  type OperationResult,
  type Query,
  QueryResultSchema,
  QuerySchema,
  type Range,
  type Watch,
} from './gen/store_pb.js';
import { LeaseTicker } from './lease-ticker.js';
import { isOfNewerVersion, StoreVersionError } from './newer-version.js';
import { readMessage } from './read-message.js';
import { ReplySize } from './reply-size.js';
import { snapshotOf, stateInSteps, stateOf } from './snapshot.js';
import { StoreState } from './store-state.js';
import { concerns, Watchers } from './watchers.js';

function withTime(command: Uint8Array, leaderTimeMs: number): Uint8Array {
  // Protobuf fields may come in any order, and the last value wins.
  const time = toBinary(CommandSchema, create(CommandSchema, { leaderTimeMs }));
  return Buffer.concat([command, time]);
}

/** The error for a rejected query. Clients would retry forever after any other exception. */
function refusal(reason: string): StateMachineException {
  return new StateMachineException(undefined, 'java.lang.IllegalArgumentException', reason);
}

function parseQuery(message: Uint8Array): Query {
  try {
    return readMessage(QuerySchema, message);
  } catch (error) {
    throw refusal(`the query can't be read: ${messageOf(error)}`);
  }
}

function parseCommand(message: Uint8Array): Command {
  try {
    return readMessage(CommandSchema, message);
  } catch (error) {
    throw new IllegalArgumentException(`the command can't be read: ${messageOf(error)}`);
  }
}

/**
 * A key-value store with transactions, leases and watches, on which locks, elections and queues are
 * built. Its client is `StoreClient`.
 */
export class StoreStateMachine extends BaseStateMachine {
  /** False for a subclass, whose own state the snapshots may not hold. */
  readonly snapshotsByDefault: boolean = this.constructor === StoreStateMachine;
  #state = new StoreState();
  #ticker: LeaseTicker | undefined;
  readonly #replies = new ChangeReplies();
  readonly #watchers = new Watchers(
    () => this.server.runtime,
    (changes) => this.#replies.encode(this.#state.revision, changes),
  );

  /** Number of items. */
  get size(): number {
    return this.#state.items.size;
  }

  override async initialize(server: StateMachineServer, storage: RaftStorage): Promise<void> {
    await super.initialize(server, storage);
    this.#ticker = new LeaseTicker(server, this.logger, () => this.#state.leases.size > 0);
  }

  /** Rejects invalid commands, and stamps the others with this leader's time. */
  override startTransaction(context: TransactionContext): void {
    try {
      const problem = problemOf(parseCommand(context.logData));
      if (problem !== undefined) throw new IllegalArgumentException(problem);
    } catch (error) {
      context.exception = error instanceof Error ? error : new Error(String(error));
      return;
    }
    const now = Math.floor(this.server.runtime.clock.nowMs());
    context.logData = withTime(context.logData, now);
  }

  override applyTransaction(context: TransactionContext): Uint8Array {
    const command = this.#commandOf(context.logData);
    // An entry without a timestamp was written by a different state machine.
    if (command.leaderTimeMs > 0 && isOfNewerVersion(command)) {
      throw new StoreVersionError('a newer version of the store wrote it');
    }
    const { result, changes } = this.#state.apply(command, this.#position(context));
    this.#watchers.changed(changes);
    return toBinary(CommandResultSchema, result);
  }

  override query(message: Uint8Array): Promise<Uint8Array> | Uint8Array {
    const query = parseQuery(message);
    const problem = problemOfQuery(query);
    if (problem !== undefined) throw refusal(problem);
    if (query.query.case === 'watch') return this.#watch(query.query.value);
    return this.#read(query);
  }

  override takeSnapshot(captured?: () => void): Promise<number> {
    const saved = this.saveSnapshot(readableAtOnce(snapshotOf(this.#state), constants.MAX_LENGTH));
    captured?.();
    return saved;
  }

  /** Loads in steps, unless a subclass overrides `restore`, which gets the snapshot whole. */
  protected override async loadSnapshot(snapshot: SnapshotInfo): Promise<void> {
    const [file] = snapshot.files;
    if (file === undefined || this.restore !== StoreStateMachine.prototype.restore) {
      return super.loadSnapshot(snapshot);
    }
    requireReadable(file.sizeBytes, constants.MAX_LENGTH);
    const content = await this.snapshots.read(file);
    this.#state = await stateInSteps(content, this.server.runtime.timers);
  }

  override restore(content: Uint8Array): void {
    this.#state = stateOf(content);
  }

  override pause(): void {
    this.#watchers.wakeAll();
  }

  override close(): void {
    this.#ticker?.stop();
    this.#watchers.wakeAll();
  }

  notifyLeaderReady(): void {
    this.#ticker?.start();
  }

  notifyNotLeader(): void {
    this.#ticker?.stop();
  }

  override toStateMachineLogEntryString({ logData }: StateMachineBody): string {
    return this.#commandOf(logData).command.case ?? 'unknown';
  }

  /** An unreadable entry was written by a different state machine; every server rejects it. */
  #commandOf(logData: Uint8Array): Command {
    try {
      return readMessage(CommandSchema, logData);
    } catch (error) {
      throw new StateMachineException(undefined, 'IllegalArgumentException', messageOf(error));
    }
  }

  #position({ logEntry }: TransactionContext): TermIndex {
    return logEntry ?? this.lastAppliedTermIndex;
  }

  #read({ query }: Query): Uint8Array {
    const { leases, clock, revision } = this.#state;
    const result = create(QueryResultSchema, { revision });
    if (query.case === 'ranges') {
      result.ranges = this.#readRanges(query.value.ranges);
    } else if (query.case === 'lease') {
      const lease = leases.get(query.value);
      const { ttlMs = 0, endMs = 0, keys } = lease ?? {};
      const remainingMs = Math.max(0, endMs - clock.nowMs);
      result.lease = create(LeaseStatusSchema, { ttlMs, remainingMs, items: keys?.size ?? 0 });
    } else {
      throw refusal('the query is unknown here');
    }
    return toBinary(QueryResultSchema, result);
  }

  #readRanges(ranges: readonly Range[]): OperationResult[] {
    const size = new ReplySize();
    return ranges.map((range) => {
      const result = this.#state.items.read(range);
      // A single page is always allowed.
      if (size.add(result.items) || ranges.length === 1) return result;
      throw refusal('the reply would be too large: read less at once');
    });
  }

  #watch(watch: Watch): Promise<Uint8Array> | Uint8Array {
    const { history, revision } = this.#state;
    const { afterRevision } = watch;
    const compactedRevision = this.#compactedFor(afterRevision);
    if (compactedRevision > 0) {
      return toBinary(
        QueryResultSchema,
        create(QueryResultSchema, { revision, compactedRevision }),
      );
    }
    const found = history.after(afterRevision, revision, (key) => concerns(watch, key));
    if (found.changes.length > 0 || watch.waitMs === 0 || this.#watchers.isFull) {
      return this.#replies.encode(found.revision, found.changes);
    }
    return new Promise((resolve) => this.#watchers.add(watch, resolve));
  }

  /**
   * The revision up to which a watch after `revision` may have missed changes; 0 if none. A future
   * revision comes from a lost log: the group was restored from a backup, or recovered without its
   * majority. By default a lagging server cannot mistake a valid revision for a future one, because
   * a read waits for all earlier commits. With weaker `raft.server.read` settings it can, but
   * reading again is harmless.
   */
  #compactedFor(revision: number): number {
    const { history } = this.#state;
    if (revision > this.#state.revision) return revision;
    return revision < history.compactedRevision ? history.compactedRevision : 0;
  }
}
