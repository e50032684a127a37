import { AlreadyClosedException } from '../../protocol/exceptions.js';
import type { RaftClientReply, RaftClientRequest } from '../../protocol/requests.js';
import type { ReplySink } from '../../rpc/ratis/server/handler.js';
import type { Transaction } from '../apply/transaction-context.js';
import type { PendingLimits } from './pending-limits.js';

/** So many retries wait before those are looked for that nobody waits for. */
const WAITERS_MIN = 8;

/**
 * A write of this leader: from its first check until its entry was applied or cut. It stands in the
 * retry cache meanwhile, so that retries wait for the same outcome.
 */
export class PendingWrite {
  /** As the client sent it: names the entry of the retry cache and the ids of the reply. */
  readonly request: RaftClientRequest;
  /** What is logged: the inner request of a FORWARD, else `request`. */
  readonly logged: RaftClientRequest;
  readonly transaction: Transaction;
  /** Where the request came from. */
  readonly origin: ReplySink;
  /** Of which its permit is, if it has one. */
  limits: PendingLimits | undefined;
  /** Place in the log, -1 before it has one. */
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

  /** What its permit is for. */
  get sizeBytes(): number {
    return this.logged.message.length;
  }

  /** Gives its permit back. */
  releasePermit(): void {
    this.limits?.release(this.sizeBytes);
    this.limits = undefined;
  }

  /** The calls that it answers: its own, and that of the request inside of a FORWARD. */
  get calls(): readonly RaftClientRequest[] {
    return this.request === this.logged ? [this.request] : [this.request, this.logged];
  }

  /** Somebody waits for the outcome. */
  get isAwaited(): boolean {
    return this.#sink !== undefined;
  }

  /** A retry of the same call waits, too. */
  addWaiter(sink: ReplySink): void {
    if (this.#sink === undefined) {
      this.#sink = sink;
      return;
    }
    this.#others ??= [];
    const { length } = this.#others;
    // After 8, 16, 32 ...: most may wait on one stream, which is not over.
    if (length >= WAITERS_MIN && (length & (length - 1)) === 0) this.#dropOver(this.#others);
    this.#others.push(sink);
  }

  /** A client that asks again and again leaves a stream behind each time. */
  #dropOver(others: readonly ReplySink[]): void {
    this.#others = others.filter(({ isOver }) => isOver !== true);
    if (this.#others.length === others.length) return;
    const error = new AlreadyClosedException('the client has sent it again');
    for (const other of others) if (other.isOver === true) other.onFailure(error);
  }

  /** Tells everybody who waits; they wait no longer. */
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
 * The writes of this leader that have a place in the log and are not applied, by index (spec:
 * consensus 7.2; RATIS-2001: by term, too).
 */
export class PendingWrites {
  /**
   * In cells that are emptied. Each table that a `Map` has outgrown keeps its values and points to
   * the next: after one has grown old, every write would outlive the young collections.
   */
  readonly #byIndex = new Map<number, { write: PendingWrite | undefined }>();

  get size(): number {
    return this.#byIndex.size;
  }

  add(write: PendingWrite): void {
    this.#byIndex.set(write.index, { write });
  }

  /** The write at a position, without removing it. */
  get(term: number, index: number): PendingWrite | undefined {
    const write = this.#byIndex.get(index)?.write;
    return write !== undefined && write.term === term ? write : undefined;
  }

  remove(write: PendingWrite): void {
    const cell = this.#byIndex.get(write.index);
    if (cell?.write !== write) return;
    cell.write = undefined;
    this.#byIndex.delete(write.index);
  }

  /** Removes the writes from `index` on: their entries are cut from the log. */
  truncate(index: number): PendingWrite[] {
    return this.#take((write) => write.index >= index);
  }

  /** Removes the writes up to `index`: their entries are never applied here. */
  skip(index: number): PendingWrite[] {
    return this.#take((write) => write.index <= index);
  }

  /** All of them, in log order. */
  all(): PendingWrite[] {
    return [...this.#byIndex.values()].flatMap(({ write }) => write ?? []);
  }

  #take(isWanted: (write: PendingWrite) => boolean): PendingWrite[] {
    const taken = this.all().filter(isWanted);
    for (const write of taken) this.remove(write);
    return taken;
  }
}
