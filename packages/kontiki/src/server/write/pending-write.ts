import { InFlightMap } from '../../common/in-flight.js';
import { AlreadyClosedException } from '../../protocol/exceptions.js';
import type { RaftClientReply, RaftClientRequest } from '../../protocol/requests.js';
import type { ReplySink } from '../../rpc/ratis/server/handler.js';
import type { Transaction } from '../apply/transaction-context.js';
import type { PendingLimits } from './pending-limits.js';

/** The number of waiting retries at which those on ended streams are first pruned. */
const WAITERS_MIN = 8;

/**
 * A write on this leader, from its first check until its entry is applied or truncated. It is
 * registered in the retry cache, so that retries wait for the same result.
 */
export class PendingWrite {
  /** The request as the client sent it. Its ids key the retry cache and are echoed in the reply. */
  readonly request: RaftClientRequest;
  /** What is logged: the inner request of a FORWARD, else `request`. */
  readonly logged: RaftClientRequest;
  readonly transaction: Transaction;
  /** Where the request came from. */
  readonly origin: ReplySink;
  /** The limiter from which it holds a permit, if any. */
  limits: PendingLimits | undefined;
  /** The position in the log; -1 until it is assigned. */
  term = -1;
  index = -1;
  #sink: ReplySink | undefined;
  #others: ReplySink[] | undefined;

  constructor(
    request: RaftClientRequest,
    logged: RaftClientRequest,
    transaction: Transaction,
    origin: ReplySink,
    sink: ReplySink = origin,
  ) {
    this.origin = origin;
    this.request = request;
    this.logged = logged;
    this.transaction = transaction;
    this.#sink = sink;
  }

  /** The size of its permit. */
  get sizeBytes(): number {
    return this.logged.message.length;
  }

  releasePermit(): void {
    this.limits?.release(this.sizeBytes);
    this.limits = undefined;
  }

  /** The calls that it completes: its own, and that of the inner request of a FORWARD. */
  get calls(): readonly RaftClientRequest[] {
    return this.request === this.logged ? [this.request] : [this.request, this.logged];
  }

  /** True if a client is waiting for the result. */
  get isAwaited(): boolean {
    return this.#sink !== undefined;
  }

  /** Adds a retry of the same call as a waiter. */
  addWaiter(sink: ReplySink): void {
    if (this.#sink === undefined) {
      this.#sink = sink;
      return;
    }
    this.#others ??= [];
    const { length } = this.#others;
    // Prune only at 8, 16, 32 ...: most waiters may share one stream that is still open.
    if (length >= WAITERS_MIN && (length & (length - 1)) === 0) this.#dropEnded(this.#others);
    this.#others.push(sink);
  }

  /** Drops the waiters whose streams have ended; each retry by a client leaves one behind. */
  #dropEnded(others: readonly ReplySink[]): void {
    this.#others = others.filter(({ isOver }) => isOver !== true);
    if (this.#others.length === others.length) return;
    const error = new AlreadyClosedException('the client has sent it again');
    for (const other of others) if (other.isOver === true) other.onFailure(error);
  }

  /** Replies to all waiters and removes them. */
  reply(reply: RaftClientReply): void {
    const sink = this.#sink;
    const others = this.#others;
    this.#sink = undefined;
    this.#others = undefined;
    sink?.onReply(reply);
    if (others !== undefined) for (const other of others) other.onReply(reply);
  }

  fail(error: Error): void {
    const sink = this.#sink;
    const others = this.#others;
    this.#sink = undefined;
    this.#others = undefined;
    sink?.onFailure(error);
    if (others !== undefined) for (const other of others) other.onFailure(error);
  }
}

/**
 * This leader's writes that have a log index but are not yet applied, by index and term (spec:
 * consensus 7.2; RATIS-2001: by term, too).
 */
export class PendingWrites {
  readonly #byIndex = new InFlightMap<number, PendingWrite>();

  get size(): number {
    return this.#byIndex.size;
  }

  add(write: PendingWrite): void {
    this.#byIndex.set(write.index, write);
  }

  /** The write at a position, without removing it. */
  get(term: number, index: number): PendingWrite | undefined {
    const write = this.#byIndex.get(index);
    return write !== undefined && write.term === term ? write : undefined;
  }

  remove(write: PendingWrite): void {
    if (this.#byIndex.get(write.index) === write) this.#byIndex.delete(write.index);
  }

  /** Removes the writes from `index` on, whose entries are truncated. */
  truncate(index: number): PendingWrite[] {
    return this.#take((write) => write.index >= index);
  }

  /** Removes the writes up to `index`: their entries are never applied here. */
  skip(index: number): PendingWrite[] {
    return this.#take((write) => write.index <= index);
  }

  /** Returns all writes in log order. */
  all(): PendingWrite[] {
    return [...this.#byIndex.values()];
  }

  #take(isWanted: (write: PendingWrite) => boolean): PendingWrite[] {
    const taken = this.all().filter(isWanted);
    for (const write of taken) this.remove(write);
    return taken;
  }
}
