import { constants } from 'node:buffer';
import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import { InvalidArgumentError, messageOf, toError } from '../../common/errors.js';
import type { StateMachineBody } from '../../proto/wire/types.js';
import { IllegalArgumentException, StateMachineException } from '../../protocol/exceptions.js';
import type { TermIndex } from '../../protocol/term-index.js';
import { warnAboutOptions } from '../../runtime/option-warnings.js';
import {
  BaseStateMachine,
  type BaseStateMachineOptions,
} from '../../statemachine/base-state-machine.js';
import { digestChunks } from '../../statemachine/digest-chunks.js';
import { readableAtOnce } from '../../statemachine/snapshot-content.js';
import type {
  SnapshotInfo,
  StateMachineDigestApi,
  StateMachineServer,
  TransactionContext,
} from '../../statemachine/types.js';
import type { RaftStorage } from '../../storage/types.js';
import { problemOf, problemOfClaim, problemOfQuery } from './check-command.js';
import { claimOf, resolveClaim } from './claim.js';
import {
  type AwaitMessages,
  type Command,
  CommandResultSchema,
  CommandSchema,
  LeaseStatusSchema,
  type OperationResult,
  type Query,
  QueryResultSchema,
  QuerySchema,
  type Range,
} from './gen/store_pb.js';
import { LeaseTicker } from './lease-ticker.js';
import { memoryLimits } from './memory-limits.js';
import { MessageWaiters } from './message-waiters.js';
import { isOfNewerVersion, StoreVersionError } from './newer-version.js';
import { footprintOf, type Growth, Quota } from './quota.js';
import { ReplySize } from './reply-size.js';
import { contentOf, snapshotOf, stateInSteps, stateOf } from './snapshot.js';
import { StoreState } from './store-state.js';
import { WatchQueries } from './watch-queries.js';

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
    return fromBinary(QuerySchema, message);
  } catch (error) {
    throw refusal(`the query can't be read: ${messageOf(error)}`);
  }
}

function parseCommand(message: Uint8Array): Command {
  try {
    return fromBinary(CommandSchema, message);
  } catch (error) {
    throw new IllegalArgumentException(`the command can't be read: ${messageOf(error)}`);
  }
}

export interface StoreStateMachineOptions extends BaseStateMachineOptions {
  /**
   * The memory that the items may take; beyond it, writes that add data fail with StoreFullError.
   * Default: half of the machine's or container's memory. The size of the heap limits them too.
   */
  readonly quotaBytes?: number | undefined;
}

/** What the leader holds for a write from its start until it is applied or dropped. */
interface Reservation {
  readonly growth: Growth;
  readonly message: string | undefined;
}

/**
 * A key-value store with transactions, leases and watches, on which locks, elections and queues are
 * built. Its client is `StoreClient`.
 */
export class StoreStateMachine extends BaseStateMachine {
  /** False for a subclass, whose own state the snapshots may not hold. */
  readonly snapshotsByDefault: boolean = this.constructor === StoreStateMachine;
  readonly digestApi: StateMachineDigestApi = {
    digest: (captured, signal) => {
      const content = contentOf(this.#state);
      captured();
      return digestChunks('store-1', content, this.server.runtime.timers, signal);
    },
  };
  #state = new StoreState();
  #ticker: LeaseTicker | undefined;
  readonly #quota: Quota;
  readonly #reservations = new Map<TransactionContext, Reservation>();
  readonly #watches = new WatchQueries(
    () => this.#state,
    () => this.server.runtime,
    memoryLimits().watchSetBytes,
  );
  readonly #consumers = new MessageWaiters(
    () => this.server.runtime,
    () => this.#state.queues,
  );

  /** Throws InvalidArgumentError unless `quotaBytes` is a positive number. */
  constructor(options: StoreStateMachineOptions = {}) {
    super(options);
    // A subclass may pass on options of its own.
    if (new.target === StoreStateMachine) {
      warnAboutOptions('StoreStateMachine', options, {
        fs: 'object',
        logger: 'object',
        sequentialApplies: 'boolean',
        quotaBytes: 'any',
      });
    }
    const { bytes, heapBytes } = memoryLimits();
    const { quotaBytes = bytes } = options;
    if (typeof quotaBytes !== 'number' || !(quotaBytes > 0)) {
      throw new InvalidArgumentError(`quotaBytes must be a positive number, not ${quotaBytes}`);
    }
    this.#quota = new Quota({ bytes: quotaBytes, heapBytes });
    this.#use(this.#state);
  }

  /** Number of items. */
  get size(): number {
    return this.#state.items.size;
  }

  /** The estimated memory of the items and leases, which counts against the quota. */
  get usedBytes(): number {
    return footprintOf(this.#state).bytes;
  }

  override async initialize(server: StateMachineServer, storage: RaftStorage): Promise<void> {
    await super.initialize(server, storage);
    this.#ticker = new LeaseTicker(server, this.logger, () => this.#state.leases.size > 0);
  }

  /** Rejects invalid commands and growth beyond the quota, and stamps the others with the time. */
  override startTransaction(context: TransactionContext): void {
    try {
      this.#admit(context);
    } catch (error) {
      context.exception = toError(error);
      return;
    }
    const now = Math.floor(this.server.runtime.clock.nowMs());
    context.logData = withTime(context.logData, now);
  }

  override cancelTransaction(context: TransactionContext): void {
    this.#release(context);
  }

  override applyTransaction(context: TransactionContext): Uint8Array {
    try {
      const command = this.#commandOf(context.logData);
      // An entry without a timestamp was written by a different state machine.
      if (command.leaderTimeMs > 0 && isOfNewerVersion(command)) {
        throw new StoreVersionError('a newer version of the store wrote it');
      }
      const { result, changes } = this.#state.apply(command, this.#position(context));
      this.#watches.changed(changes);
      return toBinary(CommandResultSchema, result);
    } finally {
      this.#release(context);
    }
  }

  override query(message: Uint8Array): Promise<Uint8Array> | Uint8Array {
    const query = parseQuery(message);
    const problem = problemOfQuery(query);
    if (problem !== undefined) throw refusal(problem);
    if (query.query.case === 'watch') return this.#watches.answer(query.query.value);
    if (query.query.case === 'awaitMessages') return this.#awaitMessages(query.query.value);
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
    const opened = await this.fs.open(file.path, 'r');
    try {
      const read = (into: Uint8Array, position: number) => opened.read(into, position);
      this.#use(await stateInSteps(read, this.server.runtime.timers));
    } finally {
      await opened.close();
    }
  }

  override restore(content: Uint8Array): void {
    this.#use(stateOf(content));
  }

  override pause(): void {
    this.#watches.wakeAll();
    this.#consumers.wakeAll();
    this.#releaseAll();
  }

  override close(): void {
    this.#ticker?.stop();
    this.#watches.wakeAll();
    this.#consumers.wakeAll();
  }

  notifyLeaderReady(): void {
    this.#ticker?.start();
  }

  notifyNotLeader(): void {
    this.#ticker?.stop();
    this.#releaseAll();
  }

  override toStateMachineLogEntryString({ logData }: StateMachineBody): string {
    return this.#commandOf(logData).command.case ?? 'unknown';
  }

  #use(state: StoreState): void {
    this.#state = state;
    state.queues.onFree = (queue) => this.#consumers.freed(queue);
  }

  /** Checks a write, and reserves its growth and the message that it claims. */
  #admit(context: TransactionContext): void {
    const { queues } = this.#state;
    const asked = parseCommand(context.logData);
    const claim = claimOf(asked);
    const problem = claim === undefined ? problemOf(asked) : problemOfClaim(claim);
    if (problem !== undefined) throw new IllegalArgumentException(problem);
    const { command, message } =
      claim === undefined ? { command: asked, message: undefined } : resolveClaim(claim, queues);
    const growth = this.#quota.admit(command, this.#state);
    if (claim !== undefined) context.logData = toBinary(CommandSchema, command);
    if (message !== undefined) queues.reserve(message);
    this.#reservations.set(context, { growth, message });
  }

  /** Ends a write's reservation, if it has one, and wakes consumers for freed messages. */
  #release(context: TransactionContext): void {
    const reservation = this.#reservations.get(context);
    if (reservation !== undefined) {
      this.#reservations.delete(context);
      this.#quota.release(reservation.growth);
      if (reservation.message !== undefined) this.#state.queues.unreserve(reservation.message);
    }
    this.#consumers.flush();
  }

  #releaseAll(): void {
    for (const context of this.#reservations.keys()) this.#release(context);
  }

  /** An unreadable entry was written by a different state machine; every server rejects it. */
  #commandOf(logData: Uint8Array): Command {
    try {
      return fromBinary(CommandSchema, logData);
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

  #awaitMessages(request: AwaitMessages): Promise<Uint8Array> {
    return new Promise((resolve) => {
      this.#consumers.add(request, (available) => {
        const { revision } = this.#state;
        resolve(toBinary(QueryResultSchema, create(QueryResultSchema, { revision, available })));
      });
    });
  }
}
