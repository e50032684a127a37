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

const DELETE_BATCH_SIZE = 1_000;
/** The default of `raft.client.rpc.request.timeout`. */
const REQUEST_TIMEOUT_MS = 3_000;

/** `signal` aborts a call; the request may still be executed. */
export interface StoreCallOptions {
  readonly signal?: AbortSignal;
}

export interface StoreClientOptions {
  /** The clock and timers that leases use. */
  readonly runtime?: Runtime;
  /** Called on every reply from the group, so that a long wait can be told apart from an outage. */
  readonly onAnswer?: () => void;
  /**
   * The client's `raft.client.rpc.request.timeout`, if shorter than the default of 3 s. A wait for
   * a change, a lock or a message polls again after half of this time.
   */
  readonly requestTimeoutMs?: number;
}

/** A page of items, all read at one revision. */
export interface StoreList extends StoreItems {
  /** Watch from this revision to miss no change. */
  readonly revision: number;
}

/** Fills in the value of a put, which servers do not send back. */
function withWritten(result: OperationResult, asked: Operation | undefined): OperationResult {
  const operation = asked?.operation;
  if (operation?.case !== 'put' || operation.value.touch) return result;
  // Copy, because the caller may reuse its buffer.
  for (const item of result.items) item.value = new Uint8Array(operation.value.value);
  return result;
}

function itemsOf({ items, more }: OperationResult): StoreItems {
  return { items: items.map((item) => new StoreItem(item)), more };
}

/**
 * A client for a group that runs a `StoreStateMachine`. Every write is executed once and every read
 * is linearizable, unless the servers are configured otherwise. Calls reject with the errors of the
 * RaftClient, which the caller remains responsible for closing.
 */
export class StoreClient {
  readonly runtime: Runtime;
  /** How long a server holds a watch request open. Used by the recipes. */
  readonly watchMs: number;
  readonly #client: RaftClient;
  readonly #onAnswer: (() => void) | undefined;
  /** Lease revocations that run in the background. */
  readonly #ending = new Set<Promise<void>>();

  constructor(client: RaftClient, options: StoreClientOptions = {}) {
    this.#client = client;
    this.runtime = options.runtime ?? nodeRuntime();
    this.#onAnswer = options.onAnswer;
    const { requestTimeoutMs = REQUEST_TIMEOUT_MS } = options;
    this.watchMs = Math.ceil(Math.min(requestTimeoutMs, REQUEST_TIMEOUT_MS) / 2);
  }

  /** Reads an item; undefined if it does not exist. */
  async get(key: string, options?: StoreCallOptions): Promise<StoreItem | undefined> {
    const { ranges } = await this.readRanges([{ key: keyOf(key) }], options);
    const item = ranges[0]?.items[0];
    return item === undefined ? undefined : new StoreItem(item);
  }

  /** Reads the first page of the items whose key starts with `prefix`, in key order. */
  async list(prefix: string, options?: ListOptions & StoreCallOptions): Promise<StoreList> {
    const { ranges, revision } = await this.readRanges([rangeOf(prefix, options)], options);
    return {
      revision,
      ...(ranges[0] === undefined ? { items: [], more: false } : itemsOf(ranges[0])),
    };
  }

  /** Yields all items with a prefix, page by page. Concurrent changes may or may not be seen. */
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

  /** Stores a value and returns the item. Rejects with LeaseLostError if its lease has ended. */
  async put(
    key: string,
    value: StoreValue,
    options: PutOptions & StoreCallOptions = {},
  ): Promise<StoreItem> {
    return itemIn(await this.transaction({ do: [{ ...options, put: key, value }] }, options));
  }

  /** Stores a value only if the key does not exist; otherwise returns undefined. */
  async create(
    key: string,
    value: StoreValue,
    options: PutOptions & StoreCallOptions = {},
  ): Promise<StoreItem | undefined> {
    return this.compareAndSet(key, 0, value, options);
  }

  /**
   * Stores a value only if the item has this revision (0: it does not exist); otherwise returns
   * undefined.
   */
  async compareAndSet(
    key: string,
    revision: number,
    value: StoreValue,
    options: PutOptions & StoreCallOptions = {},
  ): Promise<StoreItem | undefined> {
    const operations: readonly StoreOperation[] = [{ ...options, put: key, value }];
    const result = await this.transaction({ if: [{ key, revision }], do: operations }, options);
    return result.succeeded ? itemIn(result) : undefined;
  }

  /** Deletes an item, only at `revision` if that is given. Returns whether it was deleted. */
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
   * Deletes all items whose key starts with `prefix` and returns their number. Deletes 1,000 at a
   * time, so that other requests are served in between; use a transaction to delete atomically.
   */
  async deletePrefix(prefix: string, options?: StoreCallOptions): Promise<number> {
    const step = { deletePrefix: prefix, limit: DELETE_BATCH_SIZE };
    let count = 0;
    for (;;) {
      const { results } = await this.transaction({ do: [step] }, options);
      const { items = [], more = false } = results[0] ?? {};
      count += items.length;
      if (!more) return count;
    }
  }

  /** Checks and changes several items atomically. */
  async transaction(
    transaction: StoreTransaction,
    options?: StoreCallOptions,
  ): Promise<TransactionOutcome> {
    const value = encodeTransaction(transaction);
    const result = await this.write({ case: 'transaction', value }, options);
    if (result.problem === Problem.LEASE_NOT_FOUND) throw new LeaseLostError('the lease has ended');
    if (result.problem === Problem.ANSWER_TOO_LARGE) {
      throw new AnswerTooLargeError(
        'the transaction would read, write or delete too much: nothing was changed',
      );
    }
    const { succeeded = false, results = [] } = result.transaction ?? {};
    const operations = succeeded ? value.operations : value.otherwise;
    const known = results.map((one, i) => withWritten(one, operations[i]));
    return { succeeded, revision: result.revision, results: known.map(itemsOf) };
  }

  /**
   * Yields every change of an item, or of all items with a prefix, in order, from now on or after a
   * revision. The watch survives leader changes and restarts without missing a change, and ends
   * when `signal` is aborted. Throws HistoryCompactedError if the changes are no longer available.
   */
  watch(key: string, options?: WatchOptions): AsyncGenerator<StoreChange, void, undefined> {
    return watchStore(this, key, options);
  }

  /** Grants a lease that renews itself until it is ended or lost. */
  lease(ttlMs: number, options?: StoreCallOptions): Promise<StoreLease> {
    return StoreLease.grant(this, ttlMs, options);
  }

  /** Waits for the lock, then holds it until it is released or lost. */
  lock(name: string, options?: LockOptions): Promise<HeldLock> {
    return lock(this, name, options);
  }

  /** Acquires the lock if no client holds it or waits for it; otherwise returns undefined. */
  tryLock(name: string, options?: LockOptions): Promise<HeldLock | undefined> {
    return tryLock(this, name, options);
  }

  /** The election with this name. */
  election(name: string, options?: ElectionOptions): Election {
    return new Election(this, name, options);
  }

  /** A queue whose messages are delivered until they are acknowledged. */
  queue(name: string): StoreQueue {
    return new StoreQueue(this, name);
  }

  /**
   * Resolves when all abandoned leases are revoked, for example that of a lock whose wait was
   * aborted. Await it before closing the client, or other clients wait for those leases to expire.
   */
  async settled(): Promise<void> {
    while (this.#ending.size > 0) await Promise.all(this.#ending);
  }

  /**
   * Revokes an unneeded lease in the background, while another error propagates to the caller. If
   * that fails, the lease expires anyway. Used by the recipes.
   */
  abandon(lease: StoreLease): void {
    const end = lease.end().catch(() => undefined);
    this.#ending.add(end);
    void end.then(() => this.#ending.delete(end));
  }

  /**
   * Sends one command. Used by the recipes.
   *
   * @internal
   */
  write(command: Command['command'], options?: StoreCallOptions): Promise<CommandResult> {
    return this.#writeBy(this.#client.async(), command, options);
  }

  /**
   * Like `write`, but not ordered after the client's other writes. Used by leases.
   *
   * @internal
   */
  writeAtOnce(command: Command['command'], options?: StoreCallOptions): Promise<CommandResult> {
    return this.#writeBy(this.#client.io(), command, options);
  }

  /**
   * Sends one query. Used by the recipes.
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
   * Reads several ranges at one revision. Used by the recipes.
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
    if (message === undefined) throw new RaftIOException('the store returned an empty reply');
    return message;
  }
}

function itemIn({ results }: TransactionOutcome): StoreItem {
  const item = results[0]?.items[0];
  if (item === undefined) throw new RaftIOException('the store did not return the stored item');
  return item;
}
