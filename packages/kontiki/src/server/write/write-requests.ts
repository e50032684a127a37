import { messageOf, toError } from '../../common/errors.js';
import type { Logger } from '../../common/logger.js';
import type { RaftEngine } from '../../core/types.js';
import { clientRequestFromWire } from '../../proto/convert/index.js';
import { createStateMachineEntry, decodeClientRequest } from '../../proto/wire/index.js';
import type { LogEntry } from '../../proto/wire/types.js';
import {
  AlreadyClosedException,
  AlreadyExistsException,
  DataStreamException,
  LeaderSteppingDownException,
  ResourceUnavailableException,
  ServerNotReadyException,
  StateMachineException,
} from '../../protocol/exceptions.js';
import { type RaftClientRequest, ReplicationLevel } from '../../protocol/requests.js';
import type { ReplySink } from '../../rpc/ratis/server/handler.js';
import type { StateMachine } from '../../statemachine/types.js';
import { recordSize } from '../../storage/index.js';
import type { RaftLog } from '../../storage/types.js';
import type { StateMachineCalls } from '../apply/state-machine-calls.js';
import { logRejection } from '../apply/state-machine-events.js';
import { Transaction } from '../apply/transaction-context.js';
import type { GroupStreams } from '../datastream/group-streams.js';
import type { RetryCache } from '../retry-cache/retry-cache.js';
import type { Replies } from '../shared/replies.js';
import type { ServerConfig } from '../shared/server-config.js';
import { isServerFault, stateMachineExceptionOf } from '../shared/state-machine-results.js';
import type { DivisionMeter } from '../telemetry/division-meter.js';
import { PendingLimits } from './pending-limits.js';
import { PendingWrite, PendingWrites } from './pending-write.js';
import { ReplicationWait } from './replication-wait.js';
import { StartOrder } from './start-order.js';
import type { Watches } from './watches.js';

/** An upper bound on the size of an entry's header, ids and lengths. */
const ENTRY_HEAD_MAX_BYTES = 128;

/** What the read path has to know about writes. */
export interface WriteHooks {
  /** Called with the log index of each client write (spec: consensus 7.4). */
  onAppended(request: RaftClientRequest, index: number): void;
  /** Called before a reply for the write at `index` is served from the retry cache. */
  onReplied(index: number): void;
}

/** What `WriteRequests` uses of its division. */
export interface WriteRequestsDependencies {
  readonly memberId: string;
  readonly config: ServerConfig;
  readonly logger: Logger;
  readonly meter: Pick<DivisionMeter, 'probe' | 'writeRefused'>;
  readonly stateMachine: StateMachine;
  readonly calls: Pick<StateMachineCalls, 'wait'>;
  readonly log: Pick<RaftLog, 'append'>;
  readonly engine: Pick<
    RaftEngine,
    | 'configuration'
    | 'currentTerm'
    | 'lastIndex'
    | 'leaderCheck'
    | 'leaderId'
    | 'propose'
    | 'proposed'
    | 'role'
    | 'stepDown'
  >;
  readonly retryCache: RetryCache<PendingWrite>;
  readonly replies: Replies;
  readonly dataStreams?: Pick<GroupStreams, 'claim'> | undefined;
  nowMs(): number;
  submit(input: () => void): boolean;
  settleLater(): void;
  isRunning(): boolean;
}

/**
 * Handles writes on the leader (spec: consensus 7.2): checks, retry cache, state machine, permit,
 * log. The proposals of one event-loop tick are appended to the log in one batch.
 */
export class WriteRequests {
  readonly #deps: WriteRequestsDependencies;
  readonly #watches: Watches;
  readonly #hooks: WriteHooks;
  readonly pending = new PendingWrites();
  limits: PendingLimits;
  readonly #order = new StartOrder();
  /** Writes whose transaction is still starting, or that are queued behind such a write. */
  readonly #starting = new Set<PendingWrite>();
  #batch: LogEntry[] = [];
  /** The current truncation generation. */
  generation = 0;

  constructor(deps: WriteRequestsDependencies, watches: Watches, hooks: WriteHooks) {
    this.#hooks = hooks;
    this.#deps = deps;
    this.#watches = watches;
    this.limits = this.#newLimits();
  }

  /** The number of writes without a result. */
  get size(): number {
    return this.pending.size + this.#starting.size;
  }

  /** Whether any write waits for `startTransaction`. */
  get hasStarting(): boolean {
    return this.#starting.size > 0;
  }

  /** Resets the limits when this server becomes the leader. */
  leadershipGained(): void {
    this.limits = this.#newLimits();
  }

  submit(request: RaftClientRequest, sink: ReplySink): void {
    const { retryCache, engine } = this.#deps;
    const check = engine.leaderCheck(false);
    if (check === 'notLeader' || check === 'notReady') {
      this.#refuseHere(request, sink, check);
      return;
    }
    const isCached = !request.isNeverRetried;
    if (isCached && this.#isKnown(request, request, sink)) return;
    let logged = request;
    try {
      if (request.type.kind === 'forward') logged = forwardedRequest(request);
    } catch (error) {
      sink.onFailure(toError(error));
      return;
    }
    // Only the inner request is logged, so after a leader change its ids identify a retry.
    if (logged !== request && this.#isKnown(logged, request, sink)) return;
    if (check === 'steppingDown') {
      // Clients treat this as final, so never send it to a retry, whose write may be in the log.
      const error = new LeaderSteppingDownException(`${this.#deps.memberId} is stepping down`);
      sink.onReply(this.#deps.replies.exception(request, error));
      return;
    }
    const transaction = Transaction.ofRequest(engine.role, logged);
    const waiting = this.#waitFor(request, sink);
    const write = new PendingWrite(request, logged, transaction, sink, waiting);
    if (isCached) retryCache.setPending(request.clientId.bytes, request.callId, write);
    if (logged !== request) retryCache.setPending(logged.clientId.bytes, logged.callId, write);
    this.#start(write);
  }

  /**
   * True if the write of `ids` is completed or pending; `request` then gets its result (spec: R-2).
   */
  #isKnown(ids: RaftClientRequest, request: RaftClientRequest, sink: ReplySink): boolean {
    const { replies, retryCache } = this.#deps;
    const found = retryCache.query(ids.clientId.bytes, ids.callId);
    if (found.kind === 'absent') return false;
    if (found.kind === 'done') {
      // The write may not have reached the requested replication level yet (RATIS-270).
      this.#hooks.onReplied(found.outcome.logIndex);
      this.#waitFor(request, sink).onReply(replies.ofResult(request, found.outcome));
    } else if (ids === request) found.pending.addWaiter(this.#waitFor(request, sink));
    else found.pending.addWaiter(withIdsOf(request, sink));
    return true;
  }

  /**
   * Calls back when all earlier writes of the client have been assigned an index or have failed.
   */
  whenIndexed(client: string, next: () => void): void {
    if (this.#order.isFree(client)) next();
    else this.#order.add(client, Promise.resolve(), next);
  }

  /** Appends the batched proposals to the log, and notifies the engine once of all of them. */
  flush(): void {
    if (this.#batch.length === 0) return;
    const batch = this.#batch;
    this.#batch = [];
    this.#deps.log.append(batch, this.generation, true);
    this.#deps.engine.proposed(this.#deps.nowMs());
  }

  /**
   * Fails the writes truncated from `index` on, so that their clients retry (spec: consensus 3.7).
   */
  truncate(index: number): void {
    this.#forget(this.pending.truncate(index));
  }

  /** A leader's snapshot covers entries up to `index` that were not applied here (spec: H-26). */
  skip(index: number): void {
    this.#forget(this.pending.skip(index));
  }

  #forget(writes: readonly PendingWrite[]): void {
    const error = this.#notLeader();
    for (const write of writes) {
      this.#failCalls(write);
      write.reply(this.#deps.replies.exception(write.request, error));
    }
  }

  /**
   * Replies NotLeaderException to all pending writes. Their entries may still be applied or
   * truncated (spec: consensus 3.12).
   */
  leadershipLost(): Transaction[] {
    this.limits.close();
    const error = this.#notLeader();
    const transactions: Transaction[] = [];
    for (const write of this.pending.all()) {
      write.limits = undefined;
      transactions.push(write.transaction);
      write.reply(this.#deps.replies.exception(write.request, error));
    }
    return transactions;
  }

  /** Fails the writes whose transactions are still starting, when the division closes. */
  close(): void {
    const { replies } = this.#deps;
    for (const write of this.#starting) {
      write.reply(replies.exception(write.request, this.#notLeader()));
    }
  }

  #newLimits(): PendingLimits {
    return new PendingLimits(this.#deps.config);
  }

  #notLeader() {
    const { replies, engine, isRunning } = this.#deps;
    return replies.notLeader(isRunning(), engine.leaderId, engine.configuration);
  }

  /** Replies when this server is not the leader, or not ready yet (spec: consensus 7.1). */
  #refuseHere(request: RaftClientRequest, sink: ReplySink, check: 'notLeader' | 'notReady'): void {
    const { replies, retryCache } = this.#deps;
    if (check === 'notLeader') {
      sink.onReply(replies.exception(request, this.#notLeader()));
      return;
    }
    const found = retryCache.query(request.clientId.bytes, request.callId);
    if (found.kind === 'done') {
      this.#hooks.onReplied(found.outcome.logIndex);
      this.#waitFor(request, sink).onReply(replies.ofResult(request, found.outcome));
    } else sink.onReply(replies.exception(request, replies.notReady()));
  }

  /** For a level above MAJORITY, the reply also waits for replication (spec: consensus 7.2). */
  #waitFor(request: RaftClientRequest, sink: ReplySink): ReplySink {
    const { type } = request;
    if (type.kind !== 'write' || type.replication === ReplicationLevel.MAJORITY) return sink;
    return new ReplicationWait(request, type.replication, sink, this.#watches, this.#deps.replies);
  }

  /** A leader logs a data stream only if it has all of it: followers may depend on its copy. */
  #missingStream({ request, logged, transaction }: PendingWrite): DataStreamException | undefined {
    const { dataStreams, memberId } = this.#deps;
    if (request === logged || dataStreams === undefined) return undefined;
    transaction.dataStream = dataStreams.claim(logged);
    if (transaction.dataStream !== undefined) return undefined;
    return new DataStreamException(
      `the leader ${memberId} does not have data stream ${logged.callId} of ${logged.clientId}: ` +
        'it was not on the route, has restarted, or the stream has expired; send it again',
    );
  }

  #start(write: PendingWrite): void {
    const missing = this.#missingStream(write);
    if (missing !== undefined) {
      this.#forgetStarted(write);
      write.reply(this.#deps.replies.exception(write.request, missing));
      return;
    }
    const refusal = this.#takePermit(write);
    if (refusal !== undefined) {
      this.#forgetStarted(write);
      write.transaction.finish();
      write.fail(refusal);
      return;
    }
    let started: Promise<void> | void;
    try {
      started = this.#deps.stateMachine.startTransaction(write.transaction);
    } catch (error) {
      this.#startFailed(write, toError(error));
      return;
    }
    const client = write.request.clientId.uuid;
    if (started === undefined) {
      if (this.#order.isFree(client)) this.#append(write);
      else this.#order.add(client, Promise.resolve(), this.#afterWait(write));
      return;
    }
    const { calls } = this.#deps;
    this.#order.add(client, calls.wait('startTransaction', started), this.#afterWait(write));
  }

  #startFailed(write: PendingWrite, error: Error): void {
    if (isServerFault(error)) this.#refuse(write, error);
    else this.#replyRefused(write, error);
  }

  /** Returns the continuation of a queued write. */
  #afterWait(write: PendingWrite): (error: Error | undefined) => void {
    this.#starting.add(write);
    return (error) => {
      this.#starting.delete(write);
      if (error !== undefined) this.#startFailed(write, error);
      else if (!this.#deps.submit(() => this.#appendAfterWait(write))) {
        this.#refuse(write, new ServerNotReadyException(`${this.#deps.memberId} is closed`));
      }
    };
  }

  /** Repeats the leader checks after an asynchronous start (spec: consensus 7.2 step 6). */
  #appendAfterWait(write: PendingWrite): void {
    const { engine, replies, retryCache } = this.#deps;
    if (write.origin.isAbandoned === true) {
      this.#refuse(write, new AlreadyClosedException('an earlier request was sent back'));
      return;
    }
    const { clientId, callId } = write.logged;
    const found = retryCache.query(clientId.bytes, callId);
    if (found.kind === 'done') {
      // Another leader committed it in the meantime; appending it again would apply it twice.
      this.#cancel(write, new AlreadyExistsException(`${clientId}: call ${callId} is done`));
      this.#hooks.onReplied(found.outcome.logIndex);
      write.reply(replies.ofResult(write.request, found.outcome));
      return;
    }
    if (this.#deps.isRunning() && engine.leaderCheck(false) === 'ok') {
      this.#append(write);
      return;
    }
    const error = this.#notLeader();
    this.#cancel(write, error);
    write.reply(replies.exception(write.request, error));
  }

  #append(write: PendingWrite): void {
    const { transaction } = write;
    const { exception } = transaction;
    if (exception !== undefined && exception !== null) {
      this.#replyRefused(write, toError(exception));
      return;
    }
    // It may have been aborted while the transaction started.
    const missing = this.#missingStream(write);
    if (missing !== undefined) {
      this.#cancel(write, missing);
      write.reply(this.#deps.replies.exception(write.request, missing));
      return;
    }
    const refusal = this.#takePermit(write);
    if (refusal !== undefined) {
      this.#refuse(write, refusal);
      return;
    }
    let unusable = this.#dataRefusal(write);
    if (unusable === undefined) {
      const { stateMachine, logger } = this.#deps;
      try {
        const returned: unknown = stateMachine.preAppendTransaction(transaction);
        logRejection(returned, 'preAppendTransaction', logger);
      } catch (error) {
        this.#refusedByMachine(write, toError(error));
        return;
      }
      unusable = this.#dataRefusal(write);
    }
    if (unusable === undefined) this.#propose(write);
    else this.#replyRefused(write, unusable);
  }

  /** Acquires a permit of the current leadership for a write, or returns the refusal. */
  #takePermit(write: PendingWrite): ResourceUnavailableException | undefined {
    if (write.limits === this.limits) return undefined;
    const refusal = this.limits.acquire(write.sizeBytes);
    if (refusal === undefined) {
      write.limits = this.limits;
      return undefined;
    }
    if (refusal !== 'closed') this.#deps.meter.writeRefused(refusal);
    const text = refusal === 'closed' ? 'the leader stops' : `too many pending writes: ${refusal}`;
    return new ResourceUnavailableException(`${this.#deps.memberId}: ${text}`);
  }

  #propose(write: PendingWrite): void {
    const position = this.#deps.engine.propose(this.#deps.nowMs());
    if (position === undefined) {
      const error = this.#notLeader();
      this.#cancel(write, error);
      write.reply(this.#deps.replies.exception(write.request, error));
      return;
    }
    const entry = this.#entryAt(write, position.term, position.index);
    write.term = position.term;
    write.index = position.index;
    write.transaction.setLogEntry(entry);
    this.pending.add(write);
    this.#deps.meter.probe.proposed(position.index);
    this.#batch.push(entry);
    this.#hooks.onAppended(write.request, position.index);
    if (this.#batch.length === 1) this.#deps.settleLater();
  }

  #entryAt(write: PendingWrite, term: number, index: number): LogEntry {
    const { logged, transaction } = write;
    return createStateMachineEntry({
      term,
      index,
      logData: transaction.logData,
      data: transaction.stateMachineData,
      type: logged.type.kind === 'dataStream' || write.request !== logged ? 1 : 0,
      clientId: logged.clientId.bytes,
      callId: logged.callId,
    });
  }

  /**
   * Checks that the transaction's data fits in a log entry. This is done before the append, so that
   * an oversized write does not cause a leader change (spec: H-29).
   */
  #dataRefusal(write: PendingWrite): Error | undefined {
    const { memberId, config, engine } = this.#deps;
    const { logData, stateMachineData } = write.transaction;
    for (const data of [logData, stateMachineData] as readonly unknown[]) {
      if (data === undefined || data instanceof Uint8Array) continue;
      return new TypeError(`the transaction's data is a ${typeof data}: expected a Uint8Array`);
    }
    const limit = config.log.entrySizeMaxBytes;
    const bytes = logData.length + (stateMachineData?.length ?? 0);
    if (bytes + ENTRY_HEAD_MAX_BYTES <= limit) return undefined;
    // Measure exactly as the log does: an entry that it rejects would fail the division.
    const entry = this.#entryAt(write, engine.currentTerm, engine.lastIndex + 1);
    const exact = recordSize(Math.max(entry.fullSizeBytes, entry.stored.length));
    if (exact <= limit) return undefined;
    return new StateMachineException(
      memberId,
      'org.apache.ratis.server.raftlog.RaftLogIOException',
      `Log entry size ${exact} exceeds the max buffer limit of ${limit}, ` +
        'set by raft.server.log.appender.buffer.byte-limit',
    );
  }

  /** Handles an error from `preAppendTransaction`, which must undo its own work (spec: W-2). */
  #refusedByMachine(write: PendingWrite, error: Error): void {
    const { replies } = this.#deps;
    this.#forgetStarted(write);
    write.reply(replies.exception(write.request, replies.stateMachineException(error)));
    if (stateMachineExceptionOf(error)?.leaderShouldStepDown === false) return;
    const { engine, nowMs, submit } = this.#deps;
    submit(() => engine.stepDown('STATE_MACHINE_EXCEPTION', nowMs()));
  }

  #replyRefused(write: PendingWrite, error: Error): void {
    const { replies } = this.#deps;
    this.#cancel(write, error);
    write.reply(replies.exception(write.request, replies.stateMachineException(error)));
  }

  /** Fails the RPC of every waiter. */
  #refuse(write: PendingWrite, error: Error): void {
    this.#cancel(write, error);
    write.fail(error);
  }

  /** Releases the permit and the retry cache entry of a write that is not appended (H-8, H-30). */
  #forgetStarted(write: PendingWrite): void {
    write.releasePermit();
    this.#failCalls(write);
  }

  #failCalls(write: PendingWrite): void {
    const { retryCache } = this.#deps;
    for (const { clientId, callId } of write.calls) retryCache.fail(clientId.bytes, callId, write);
  }

  /** Cancels a started transaction that is not appended, so that the state machine can clean up. */
  #cancel(write: PendingWrite, error: Error): void {
    const { stateMachine, logger } = this.#deps;
    this.#forgetStarted(write);
    write.transaction.exception ??= error;
    try {
      const returned: unknown = stateMachine.cancelTransaction(write.transaction);
      logRejection(returned, 'cancelTransaction', logger);
    } catch (thrown) {
      logger.log('warn', `cancelTransaction failed: ${messageOf(thrown)}`);
    }
    write.transaction.finish();
  }
}

/** Rewrites another request's replies with the ids of `request`. */
function withIdsOf({ clientId, callId }: RaftClientRequest, sink: ReplySink): ReplySink {
  return {
    get isOver() {
      return sink.isOver === true;
    },
    onReply: (reply) => sink.onReply({ ...reply, clientId, callId }),
    onFailure: (error) => sink.onFailure(error),
  };
}

/** Decodes the inner request of a FORWARD (spec: consensus 7.2). */
function forwardedRequest(request: RaftClientRequest): RaftClientRequest {
  return clientRequestFromWire(decodeClientRequest(request.message));
}
