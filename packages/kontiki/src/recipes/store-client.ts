import { create, type MessageInitShape, toBinary } from '@bufbuild/protobuf';
import type { RaftClient } from '../client/index.js';
import type { Runtime } from '../common/runtime.js';
import { RaftIOException } from '../protocol/exceptions.js';
import { nodeRuntime } from '../runtime/index.js';
import { Election, type ElectionOptions } from './election.js';
import { AnswerTooLargeError, LeaseLostError } from './errors.js';
import { StoreLease } from './lease.js';
import { type HeldLock, type LockOptions, lock, tryLock } from './lock.js';
import { StoreQueue } from './queue.js';
import { retried } from './retried.js';
import {
  type Command,
  type CommandResult,
  CommandResultSchema,
  CommandSchema,
  type Operation,
  type OperationResult,
  Problem,
  type QueryResult,
  QueryResultSchema,
  QuerySchema,
} from './store/gen/store_pb.js';
import { readMessage } from './store/read-message.js';
import { type StoreChange, StoreItem } from './store-item.js';
import { keyOf } from './store-key.js';
import {
  encodeTransaction,
  type ListOptions,
  type PutOptions,
  rangeOf,
  type StoreItems,
  type StoreOperation,
  type StoreTransaction,
  type StoreValue,
  type TransactionOutcome,
} from './transaction.js';
import { type WatchOptions, watchStore } from './watch.js';

const DELETED_AT_ONCE = 1_000;
/** The default of `raft.client.rpc.request.timeout`. */
const REQUEST_TIMEOUT_MS = 3_000;

/** Ends a call early; what it asked for may still be carried out. */
export interface StoreCallOptions {
  readonly signal?: AbortSignal;
}

export interface StoreClientOptions {
  /** Clock and timers of leases. */
  readonly runtime?: Runtime;
  /** Called whenever the group has answered: what waits for long is told from silence by it. */
  readonly onAnswer?: () => void;
  /**
   * The client's `raft.client.rpc.request.timeout`, where that is shorter than 3 s, its default.
   * Who waits for a change, a lock or a message asks again after half of it.
   */
  readonly requestTimeoutMs?: number;
}

/** A page of items, all as they were at one revision. */
export interface StoreList extends StoreItems {
  /** Watch from here, and nothing is missed. */
  readonly revision: number;
}

/** Servers do not send back what was written. */
function withWritten(result: OperationResult, asked: Operation | undefined): OperationResult {
  const operation = asked?.operation;
  if (operation?.case !== 'put' || operation.value.touch) return result;
  // A copy: the caller may use its own bytes again.
  for (const item of result.items) item.value = new Uint8Array(operation.value.value);
  return result;
}

function itemsOf({ items, more }: OperationResult): StoreItems {
  return { items: items.map((item) => new StoreItem(item)), more };
}

/**
 * Talks to a group whose state machine is a `StoreStateMachine`. Every write is carried out once
 * and every read is linearizable, unless the servers are configured otherwise. Calls reject as
 * those of the RaftClient do, which stays its owner's to close.
 */
export class StoreClient {
  readonly runtime: Runtime;
  /** How long a server keeps a question for changes open. For the recipes. */
  readonly watchMs: number;
  readonly #client: RaftClient;
  readonly #onAnswer: (() => void) | undefined;
  /** Ends of leases that nobody waits for. */
  readonly #ending = new Set<Promise<void>>();

  constructor(client: RaftClient, options: StoreClientOptions = {}) {
    this.#client = client;
    this.runtime = options.runtime ?? nodeRuntime();
    this.#onAnswer = options.onAnswer;
    const { requestTimeoutMs = REQUEST_TIMEOUT_MS } = options;
    this.watchMs = Math.ceil(Math.min(requestTimeoutMs, REQUEST_TIMEOUT_MS) / 2);
  }

  /** The item, if there is one. */
  async get(key: string, options?: StoreCallOptions): Promise<StoreItem | undefined> {
    const { ranges } = await this.readRanges([{ key: keyOf(key) }], options);
    const item = ranges[0]?.items[0];
    return item === undefined ? undefined : new StoreItem(item);
  }

  /** The first page of all items whose key begins with `prefix`, in the order of their keys. */
  async list(prefix: string, options?: ListOptions & StoreCallOptions): Promise<StoreList> {
    const { ranges, revision } = await this.readRanges([rangeOf(prefix, options)], options);
    return {
      revision,
      ...(ranges[0] === undefined ? { items: [], more: false } : itemsOf(ranges[0])),
    };
  }

  /** All items of a prefix, page after page. What changes meanwhile is seen or not. */
  async *entries(
    prefix: string,
    options: ListOptions & StoreCallOptions = {},
  ): AsyncGenerator<StoreItem, void, undefined> {
    let left = options.limit ?? Number.POSITIVE_INFINITY;
    let bounds: ListOptions = options;
    while (left > 0) {
      const limit = Number.isFinite(left) ? left : 0;
      const page = await this.list(prefix, { ...options, ...bounds, limit });
      yield* page.items;
      const last = page.items.at(-1);
      if (!page.more || last === undefined) return;
      left -= page.items.length;
      bounds = options.reverse === true ? { before: last.key } : { after: last.key };
    }
  }

  /** Stores a value; the item as it is then. Rejects with LeaseLostError when its lease is over. */
  async put(
    key: string,
    value: StoreValue,
    options: PutOptions & StoreCallOptions = {},
  ): Promise<StoreItem> {
    return itemIn(await this.transaction({ do: [{ ...options, put: key, value }] }, options));
  }

  /** Stores a value when there is none yet; undefined when there is one. */
  async create(
    key: string,
    value: StoreValue,
    options: PutOptions & StoreCallOptions = {},
  ): Promise<StoreItem | undefined> {
    return this.compareAndSet(key, 0, value, options);
  }

  /** Stores a value when the item still has this revision (0: none exists); else undefined. */
  async compareAndSet(
    key: string,
    revision: number,
    value: StoreValue,
    options: PutOptions & StoreCallOptions = {},
  ): Promise<StoreItem | undefined> {
    const operations: readonly StoreOperation[] = [{ ...options, put: key, value }];
    const outcome = await this.transaction({ if: [{ key, revision }], do: operations }, options);
    return outcome.succeeded ? itemIn(outcome) : undefined;
  }

  /** Deletes an item, only at `revision` when that is given. Whether there was one. */
  async delete(
    key: string,
    options: StoreCallOptions & { readonly revision?: number } = {},
  ): Promise<boolean> {
    const { revision } = options;
    const conditions = revision === undefined ? [] : [{ key, revision }];
    const transaction = { if: conditions, do: [{ delete: key }] };
    const { succeeded, results } = await this.transaction(transaction, options);
    return succeeded && (results[0]?.items.length ?? 0) > 0;
  }

  /**
   * Deletes all items whose key begins with `prefix`, 1,000 at a time, so that other requests are
   * answered in between; how many there were. A transaction deletes them as one step.
   */
  async deletePrefix(prefix: string, options?: StoreCallOptions): Promise<number> {
    const step = { deletePrefix: prefix, limit: DELETED_AT_ONCE };
    let count = 0;
    for (;;) {
      const { results } = await this.transaction({ do: [step] }, options);
      const { items = [], more = false } = results[0] ?? {};
      count += items.length;
      if (!more) return count;
    }
  }

  /** Checks and changes several items as one step. */
  async transaction(
    transaction: StoreTransaction,
    options?: StoreCallOptions,
  ): Promise<TransactionOutcome> {
    const value = encodeTransaction(transaction);
    const result = await this.write({ case: 'transaction', value }, options);
    if (result.problem === Problem.LEASE_NOT_FOUND) throw new LeaseLostError('the lease is over');
    if (result.problem === Problem.ANSWER_TOO_LARGE) {
      throw new AnswerTooLargeError(
        'the transaction would find, write or delete too much: nothing was changed',
      );
    }
    const { succeeded = false, results = [] } = result.transaction ?? {};
    const operations = succeeded ? value.operations : value.otherwise;
    const known = results.map((one, i) => withWritten(one, operations[i]));
    return { succeeded, revision: result.revision, results: known.map(itemsOf) };
  }

  /**
   * Tells of every change of an item, or of all items of a prefix, in order, from now on or from
   * behind a revision. It goes on across changes of leaders and restarts without missing any, and
   * ends when `signal` is aborted. Throws HistoryCompactedError when the changes are forgotten.
   */
  watch(key: string, options?: WatchOptions): AsyncGenerator<StoreChange, void, undefined> {
    return watchStore(this, key, options);
  }

  /** A lease that is kept alive until it is ended or lost. */
  lease(ttlMs: number, options?: StoreCallOptions): Promise<StoreLease> {
    return StoreLease.grant(this, ttlMs, options);
  }

  /** Waits until this process has the lock, and holds it until it is released or lost. */
  lock(name: string, options?: LockOptions): Promise<HeldLock> {
    return lock(this, name, options);
  }

  /** The lock if nobody has it, or waits for it; else undefined. */
  tryLock(name: string, options?: LockOptions): Promise<HeldLock | undefined> {
    return tryLock(this, name, options);
  }

  /** An election among all who take part in the one with this name. */
  election(name: string, options?: ElectionOptions): Election {
    return new Election(this, name, options);
  }

  /** A queue whose messages are delivered until they are acknowledged. */
  queue(name: string): StoreQueue {
    return new StoreQueue(this, name);
  }

  /**
   * Resolves when what was given up has ended: a lock, for example, whose `signal` was aborted
   * while it was waited for. Await it before the client is closed, or others wait for the lease's
   * end.
   */
  async settled(): Promise<void> {
    while (this.#ending.size > 0) await Promise.all(this.#ending);
  }

  /**
   * Ends a lease that nobody wants any more, while another error is on its way to the caller. What
   * is not ended now ends by itself. For the recipes.
   */
  abandon(lease: StoreLease): void {
    const end = lease.end().catch(() => undefined);
    this.#ending.add(end);
    void end.then(() => this.#ending.delete(end));
  }

  /**
   * Sends one command. For the recipes.
   *
   * @internal
   */
  write(command: Command['command'], options?: StoreCallOptions): Promise<CommandResult> {
    return this.#writeBy(this.#client.async(), command, options);
  }

  /**
   * Like `write`, without waiting for the client's other writes. For leases.
   *
   * @internal
   */
  writeAtOnce(command: Command['command'], options?: StoreCallOptions): Promise<CommandResult> {
    return this.#writeBy(this.#client.io(), command, options);
  }

  /**
   * Asks one question. For the recipes.
   *
   * @internal
   */
  async read(
    query: MessageInitShape<typeof QuerySchema>['query'],
    options: StoreCallOptions = {},
  ): Promise<QueryResult> {
    const content = create(QuerySchema, query === undefined ? {} : { query });
    const message = toBinary(QuerySchema, content);
    const { signal } = options;
    const callOptions = signal === undefined ? {} : { signal };
    const reply = await retried(
      this.runtime,
      () => this.#client.async().sendReadOnlyUnordered(message, callOptions),
      signal,
    );
    return readMessage(QueryResultSchema, this.#present(reply.message));
  }

  /**
   * Several ranges as they are at one revision. For the recipes.
   *
   * @internal
   */
  readRanges(
    ranges: readonly Partial<ReturnType<typeof rangeOf>>[],
    options?: StoreCallOptions,
  ): Promise<QueryResult> {
    return this.read({ case: 'ranges', value: { ranges: [...ranges] } }, options);
  }

  async #writeBy(
    api: Pick<ReturnType<RaftClient['async']>, 'send'>,
    command: Command['command'],
    options?: StoreCallOptions,
  ): Promise<CommandResult> {
    const message = toBinary(CommandSchema, create(CommandSchema, { command }));
    const send = () => api.send(message, options);
    const reply = await retried(this.runtime, send, options?.signal);
    return readMessage(CommandResultSchema, this.#present(reply.message));
  }

  #present(message: Uint8Array | undefined): Uint8Array {
    this.#onAnswer?.();
    if (message === undefined) throw new RaftIOException('the answer of the store is empty');
    return message;
  }
}

function itemIn({ results }: TransactionOutcome): StoreItem {
  const item = results[0]?.items[0];
  if (item === undefined) throw new RaftIOException('the store did not say what it has stored');
  return item;
}
