import type { RaftClient } from '../client/index.js';
import { requireOptions } from '../common/option-checks.js';
import type { Runtime } from '../common/runtime.js';
import { RaftIOException } from '../protocol/exceptions.js';
import { nodeRuntime } from '../runtime/index.js';
import { warnAboutOptions, warnOnce } from '../runtime/option-warnings.js';
import { Election, type ElectionOptions } from './election.js';
import { Expiries, requireDuration } from './expiries.js';
import { IdleConsumers } from './idle-consumers.js';
import { jsonOf } from './json-value.js';
import { StoreLease } from './lease.js';
import {
  type HeldLock,
  type LockCallback,
  type LockOptions,
  lock,
  tryLock,
  withLock,
} from './lock.js';
import {
  CALL_OPTIONS,
  CLIENT_OPTIONS,
  LIST_OPTIONS,
  PUT_OPTIONS,
  WATCH_OPTIONS,
} from './option-types.js';
import { itemsOf, outcomeOf } from './outcome.js';
import { StoreQueue } from './queue.js';
import { signalOf } from './signals.js';
import type { Command, CommandResult, QueryResult } from './store/gen/store_pb.js';
import { StoreChannel, type StoreQuery } from './store-channel.js';
import { type StoreChange, StoreItem } from './store-item.js';
import { keyOf } from './store-key.js';
import {
  bytesOf,
  encodeTransaction,
  type ListOptions,
  type PutOptions,
  rangeOf,
  type StoreCondition,
  type StoreItems,
  type StoreTransaction,
  type StoreValue,
  type TransactionOutcome,
} from './transaction.js';
import { Watches, type WatchOptions } from './watch.js';

const DELETE_BATCH_SIZE = 1_000;
/** The default of `raft.client.rpc.request.timeout`. */
const REQUEST_TIMEOUT_MS = 3_000;

/** `signal` aborts a call; the request may still be executed. */
export interface StoreCallOptions {
  readonly signal?: AbortSignal;
}

export interface StorePutOptions extends PutOptions, StoreCallOptions {
  /** Appends the revision to the key: see the `put` operation of a transaction. */
  readonly sequential?: boolean;
  /**
   * The item is deleted after at least this long, up to 365 days, unless it is written again. Await
   * such a put before you write the same key again: it may be overtaken.
   */
  readonly ttlMs?: number;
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

/**
 * A client for a group that runs a `StoreStateMachine`. Every write is executed once and every read
 * is linearizable, unless the servers are configured otherwise. Calls reject with the errors of the
 * RaftClient, which the caller remains responsible for closing.
 */
export class StoreClient {
  readonly runtime: Runtime;
  /** How long a server holds a watch request open. Used by the recipes. */
  readonly watchMs: number;
  /** @internal */
  readonly watches: Watches = new Watches(this);
  /** @internal */
  readonly expiries: Expiries = new Expiries(this);
  /** @internal */
  readonly idleConsumers: IdleConsumers = new IdleConsumers(this);
  readonly #channel: StoreChannel;
  /** Lease revocations that run in the background. */
  readonly #ending = new Set<Promise<void>>();

  constructor(client: RaftClient, options: StoreClientOptions = {}) {
    warnAboutOptions('StoreClient', options, CLIENT_OPTIONS);
    this.runtime = options.runtime ?? nodeRuntime();
    this.#channel = new StoreChannel(client, this.runtime, options.onAnswer);
    const { requestTimeoutMs = REQUEST_TIMEOUT_MS } = options;
    this.watchMs = Math.ceil(Math.min(requestTimeoutMs, REQUEST_TIMEOUT_MS) / 2);
  }

  /** Reads an item; undefined if it does not exist. */
  async get(key: string, options?: StoreCallOptions): Promise<StoreItem | undefined> {
    warnAboutOptions('StoreClient.get', options, CALL_OPTIONS);
    const { ranges } = await this.readRanges([{ key: keyOf(key) }], options);
    const item = ranges[0]?.items[0];
    return item === undefined ? undefined : new StoreItem(item);
  }

  /** Reads a value as JSON; undefined if the item does not exist. Throws SyntaxError. */
  async getJson<T = unknown>(key: string, options?: StoreCallOptions): Promise<T | undefined> {
    requireOptions('StoreClient.getJson', options, CALL_OPTIONS);
    return (await this.get(key, options))?.json<T>();
  }

  /** Reads the first page of the items whose key starts with `prefix`, in key order. */
  async list(prefix: string, options?: ListOptions & StoreCallOptions): Promise<StoreList> {
    warnAboutOptions('StoreClient.list', options, LIST_OPTIONS);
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
  async put(key: string, value: StoreValue, options: StorePutOptions = {}): Promise<StoreItem> {
    return itemIn(await this.#put('StoreClient.put', [], key, value, options));
  }

  /** Stores any value as JSON. Throws InvalidArgumentError if JSON cannot hold it. */
  async putJson(key: string, value: unknown, options: StorePutOptions = {}): Promise<StoreItem> {
    requireOptions('StoreClient.putJson', options, PUT_OPTIONS);
    return this.put(key, jsonOf(value), options);
  }

  /** Stores a value only if the key does not exist; otherwise returns undefined. */
  async create(
    key: string,
    value: StoreValue,
    options: StorePutOptions = {},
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
    options: StorePutOptions = {},
  ): Promise<StoreItem | undefined> {
    const caller = revision === 0 ? 'StoreClient.create' : 'StoreClient.compareAndSet';
    const result = await this.#put(caller, [{ key, revision }], key, value, options);
    return result.succeeded ? itemIn(result) : undefined;
  }

  /** Deletes an item, only at `revision` if that is given. Returns whether it was deleted. */
  async delete(
    key: string,
    options: StoreCallOptions & { readonly revision?: number } = {},
  ): Promise<boolean> {
    warnAboutOptions('StoreClient.delete', options, { ...CALL_OPTIONS, revision: 'number' });
    const { revision } = options;
    const conditions = revision === undefined ? [] : [{ key, revision }];
    const transaction = { if: conditions, do: [{ delete: key }] };
    const { succeeded, results } = await this.transaction(transaction, signalOf(options));
    return succeeded && (results[0]?.items.length ?? 0) > 0;
  }

  /**
   * Deletes all items whose key starts with `prefix` and returns their number. Deletes 1,000 at a
   * time, so that other requests are served in between; use a transaction to delete atomically.
   */
  async deletePrefix(prefix: string, options?: StoreCallOptions): Promise<number> {
    warnAboutOptions('StoreClient.deletePrefix', options, CALL_OPTIONS);
    const step = { deletePrefix: prefix, limit: DELETE_BATCH_SIZE };
    let count = 0;
    for (;;) {
      const { results } = await this.transaction({ do: [step] }, signalOf(options));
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
    warnAboutOptions('StoreClient.transaction', options, CALL_OPTIONS);
    const value = encodeTransaction(transaction);
    const result = await this.write({ case: 'transaction', value }, options);
    return outcomeOf(value, result);
  }

  /**
   * Yields every change of an item, or of all items with a prefix, in order, from now on or after a
   * revision. The watch survives leader changes and restarts without missing a change, and ends
   * when `signal` is aborted. Throws HistoryCompactedError if the changes are no longer available.
   */
  watch(key: string, options?: WatchOptions): AsyncGenerator<StoreChange, void, undefined> {
    warnAboutOptions('StoreClient.watch', options, WATCH_OPTIONS);
    return this.watches.watch(key, options ?? {});
  }

  /** Grants a lease that renews itself until it is ended or lost. */
  lease(ttlMs: number, options?: StoreCallOptions): Promise<StoreLease> {
    warnAboutOptions('StoreClient.lease', options, CALL_OPTIONS);
    return StoreLease.grant(this, ttlMs, options);
  }

  /** Waits for the lock, then holds it until it is released or lost. */
  lock(name: string, options?: LockOptions): Promise<HeldLock>;
  /**
   * Runs `callback` under the lock, releases it, and returns the callback's result. Rejects with
   * LeaseLostError if the lock was lost before the callback ended.
   */
  lock<T>(name: string, callback: LockCallback<T>, options?: LockOptions): Promise<T>;
  lock<T>(name: string, options: LockOptions, callback: LockCallback<T>): Promise<T>;
  lock<T>(
    name: string,
    second?: LockOptions | LockCallback<T>,
    third?: LockOptions | LockCallback<T>,
  ): Promise<HeldLock | T> {
    if (typeof second === 'function') return withLock(this, name, third as LockOptions, second);
    if (typeof third === 'function') return withLock(this, name, second, third);
    return lock(this, name, second);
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
    return this.#channel.write(command, options);
  }

  /**
   * Like `write`, but for an idempotent command that must not wait. Used by leases.
   *
   * @internal
   */
  writeAtOnce(
    command: Command['command'],
    options: StoreCallOptions & { readonly hedgeMs: number },
  ): Promise<CommandResult> {
    return this.#channel.writeHedged(command, options);
  }

  /**
   * Sends one query. Used by the recipes.
   *
   * @internal
   */
  read(query: StoreQuery, options?: StoreCallOptions): Promise<QueryResult> {
    return this.#channel.read(query, options);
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

  #put(
    caller: string,
    conditions: readonly StoreCondition[],
    key: string,
    value: StoreValue,
    options: StorePutOptions,
  ): Promise<TransactionOutcome> {
    warnAboutOptions(caller, options, PUT_OPTIONS);
    const { ttlMs, lease, sequential } = options;
    const own = signalOf(options);
    const put = (bytes: StoreValue, attached: PutOptions['lease']) => {
      const operation = {
        put: key,
        value: bytes,
        ...(attached && { lease: attached }),
        ...(sequential && { sequential }),
      };
      return this.transaction({ if: conditions, do: [operation] }, own);
    };
    if (typeof ttlMs !== 'number') return put(value, lease);
    if (lease !== undefined) {
      warnOnce(`${caller}: option "ttlMs" has no effect together with "lease"`);
      return put(value, lease);
    }
    requireDuration('ttlMs', ttlMs, 1);
    // A copy, because the caller may reuse its buffer while the lease is granted.
    const bytes = new Uint8Array(bytesOf(value));
    return this.expiries.after(ttlMs, own.signal, (expiry) => put(bytes, expiry));
  }
}

function itemIn({ results }: TransactionOutcome): StoreItem {
  const item = results[0]?.items[0];
  if (item === undefined) throw new RaftIOException('the store did not return the stored item');
  return item;
}
