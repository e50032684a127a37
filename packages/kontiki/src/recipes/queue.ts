import { AlreadyClosedException } from '../protocol/exceptions.js';
import { DeliveryLostError, LeaseLostError } from './errors.js';
import type { StoreLease } from './lease.js';
import type { StoreClient } from './store-client.js';
import type { StoreItem } from './store-item.js';
import type { StoreValue } from './transaction.js';
import { prefixOf } from './wait-queue.js';
import { nextChange } from './watch.js';

const DEFAULT_TTL_MS = 30_000;
/** A consumer picks at random among this many messages, to reduce contention. */
const CANDIDATE_COUNT = 8;

export interface ReceiveOptions {
  /** Aborts the wait. */
  readonly signal?: AbortSignal;
}

/** Options of a queue consumer. */
export interface ConsumerOptions {
  /**
   * How long after a consumer crashes or disconnects its messages are redelivered. Default: 30 s.
   */
  readonly ttlMs?: number;
}

/** A message that this consumer holds until it acknowledges or releases it. */
export class Delivery {
  /** Increases in the order in which messages were sent. */
  readonly id: number;
  readonly value: Uint8Array;
  /** The delivery count, starting at 1. */
  readonly attempt: number;
  readonly #message: StoreItem;
  readonly #claim: StoreItem;
  readonly #store: StoreClient;
  readonly #lease: StoreLease;

  constructor(store: StoreClient, lease: StoreLease, message: StoreItem, claim: StoreItem) {
    this.#store = store;
    this.#lease = lease;
    this.#message = message;
    this.#claim = claim;
    this.id = message.createdRevision;
    this.value = message.value;
    this.attempt = message.version - 1;
  }

  /** Aborted when the message may be redelivered to another consumer. */
  get signal(): AbortSignal {
    return this.#lease.signal;
  }

  /**
   * Marks the message as done and deletes it. Rejects with DeliveryLostError if it was redelivered
   * to another consumer meanwhile.
   */
  acknowledge(): Promise<void> {
    return this.#end([{ delete: this.#message.key }, { delete: this.#claim.key }]);
  }

  /**
   * Returns the message to the queue for immediate redelivery. Rejects with DeliveryLostError if
   * this consumer no longer holds it.
   */
  release(): Promise<void> {
    return this.#end([{ delete: this.#claim.key }]);
  }

  async #end(operations: readonly { readonly delete: string }[]): Promise<void> {
    const { key, revision } = this.#claim;
    const { succeeded } = await this.#store.transaction({
      if: [{ key, revision }],
      do: operations,
    });
    if (!succeeded)
      throw new DeliveryLostError(`message ${this.id} is no longer held by this consumer`);
  }
}

/** Receives messages from a queue, one at a time or concurrently. */
export class QueueConsumer {
  readonly #store: StoreClient;
  readonly #prefix: string;
  readonly #ttlMs: number;
  readonly #closing = new AbortController();
  #lease: StoreLease | undefined;
  /** The pending lease grant, shared by concurrent callers. */
  #granting: Promise<StoreLease> | undefined;

  constructor(store: StoreClient, prefix: string, options: ConsumerOptions = {}) {
    this.#store = store;
    this.#prefix = prefix;
    this.#ttlMs = options.ttlMs ?? DEFAULT_TTL_MS;
  }

  /**
   * Waits for a message that no other consumer holds. Rejects with AlreadyClosedException after
   * `close`.
   */
  async receive({ signal }: ReceiveOptions = {}): Promise<Delivery> {
    const closing = this.#closing.signal;
    closing.throwIfAborted();
    const options = { signal: signal === undefined ? closing : AbortSignal.any([closing, signal]) };
    try {
      const delivery = await this.#next(options);
      closing.throwIfAborted();
      return delivery;
    } catch (error) {
      closing.throwIfAborted(); // it ended the lease, too
      throw error;
    }
  }

  async #next(options: { readonly signal: AbortSignal }): Promise<Delivery> {
    for (;;) {
      const { free, revision } = await this.#free(options);
      const key = free[this.#store.runtime.random.nextUint32() % Math.max(1, free.length)];
      if (key !== undefined) {
        const giveBack = (late: Delivery | undefined) => this.#giveBack(late);
        const delivery = await unlessAborted(this.#claim(key), options.signal, giveBack);
        if (delivery !== undefined) return delivery;
        continue;
      }
      await nextChange(this.#store, this.#prefix, { ...options, prefix: true, after: revision });
    }
  }

  /** Yields deliveries until the loop is left or the consumer is closed. */
  async *[Symbol.asyncIterator](): AsyncGenerator<Delivery, void, undefined> {
    for (;;) {
      let delivery: Delivery;
      try {
        delivery = await this.receive();
      } catch (error) {
        if (this.#closing.signal.aborted) return;
        throw error;
      }
      yield delivery;
    }
  }

  /** Closes the consumer. Unacknowledged messages are redelivered immediately. */
  async close(): Promise<void> {
    this.#closing.abort(new AlreadyClosedException('the consumer of the queue is closed'));
    // The callers that await the grant receive its error.
    await this.#granting?.catch(() => undefined);
    const lease = this.#lease;
    this.#lease = undefined;
    if (lease?.signal.aborted === false) await lease.end();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  /** The first unclaimed messages, and the revision at which the scan began. */
  async #free(options: ReceiveOptions): Promise<{ free: string[]; revision: number }> {
    const messages = `${this.#prefix}messages/`;
    const claims = `${this.#prefix}claims/`;
    let after = '';
    let revision: number | undefined;
    for (;;) {
      const page = { prefix: true, keysOnly: true };
      const reply = await this.#store.readRanges(
        [
          { ...page, key: messages, after: after === '' ? '' : messages + after, limit: 1_000 },
          { ...page, key: claims, after: after === '' ? '' : claims + after },
        ],
        options,
      );
      const [items, claimed] = reply.ranges;
      revision ??= reply.revision;
      const taken = new Set(claimed?.items.map(({ key }) => key.slice(claims.length)));
      const names = items?.items.map(({ key }) => key.slice(messages.length)) ?? [];
      const free = names.filter((name) => !taken.has(name)).slice(0, CANDIDATE_COUNT);
      if (free.length > 0 || items?.more !== true) return { free, revision };
      after = names.at(-1) ?? '';
    }
  }

  /** Undefined if another consumer was faster, or if the lease ended and the claim with it. */
  async #claim(name: string): Promise<Delivery | undefined> {
    const lease = await this.#currentLease();
    this.#closing.signal.throwIfAborted();
    const message = `${this.#prefix}messages/${name}`;
    const claim = `${this.#prefix}claims/${name}`;
    const claiming = this.#store.transaction({
      if: [
        { key: message, exists: true },
        { key: claim, exists: false },
      ],
      do: [{ touch: message }, { put: claim, value: '', lease }],
    });
    const result = await claiming.catch((error: unknown) => {
      this.#abandon(lease);
      if (!(error instanceof LeaseLostError)) throw error;
    });
    if (!lease.isValid) this.#abandon(lease);
    if (result?.succeeded !== true || !lease.isValid) return undefined;
    const [item, own] = result.results.map(({ items }) => items[0]);
    if (item === undefined || own === undefined) return undefined;
    return new Delivery(this.#store, lease, item, own);
  }

  /** Releases a message that was claimed after its caller aborted. */
  async #giveBack(late: Delivery | undefined): Promise<void> {
    try {
      await late?.release();
    } catch (error) {
      const lease = this.#lease;
      const isHeld = lease !== undefined && lease.signal === late?.signal;
      if (isHeld && !(error instanceof DeliveryLostError)) this.#abandon(lease);
    }
  }

  /**
   * Abandons the lease, so that all its messages are redelivered. Otherwise a claim whose reply was
   * lost would block its message for as long as the lease is renewed.
   */
  #abandon(lease: StoreLease): void {
    if (this.#lease === lease) this.#lease = undefined;
    if (!lease.signal.aborted) this.#store.abandon(lease);
  }

  /** All concurrent claims share one lease, because `close` ends only one. */
  async #currentLease(): Promise<StoreLease> {
    if (this.#lease?.isValid === true) return this.#lease;
    if (this.#lease !== undefined) this.#abandon(this.#lease);
    this.#granting ??= this.#grantLease();
    return this.#granting;
  }

  async #grantLease(): Promise<StoreLease> {
    try {
      this.#lease = await this.#store.lease(this.#ttlMs, { signal: this.#closing.signal });
      return this.#lease;
    } finally {
      this.#granting = undefined;
    }
  }
}

/**
 * Resolves with the action's result, or rejects as soon as the signal is aborted. An action that
 * succeeds after the abort is undone in the background.
 */
async function unlessAborted<T>(
  action: Promise<T>,
  signal: AbortSignal,
  undo: (late: T) => Promise<unknown> | undefined,
): Promise<T> {
  let abort: () => void = () => undefined;
  const aborted = new Promise<never>((_, reject) => {
    abort = () => reject(signal.reason);
  });
  signal.addEventListener('abort', abort);
  if (signal.aborted) abort();
  try {
    return await Promise.race([action, aborted]);
  } catch (error) {
    if (signal.aborted) void action.then(undo).catch(() => undefined);
    throw error;
  } finally {
    signal.removeEventListener('abort', abort);
  }
}

/**
 * A queue of messages in send order, with at-least-once delivery. Each message goes to one consumer
 * at a time, and is redelivered if that consumer crashes before acknowledging it.
 */
export class StoreQueue {
  readonly name: string;
  readonly #store: StoreClient;
  readonly #prefix: string;

  constructor(store: StoreClient, name: string) {
    this.name = name;
    this.#store = store;
    this.#prefix = prefixOf('queues', name);
  }

  /** Adds a message and returns its id. */
  async send(value: StoreValue, options?: ReceiveOptions): Promise<number> {
    const put = `${this.#prefix}messages/`;
    const operations = [{ put, value, sequential: true }];
    return (await this.#store.transaction({ do: operations }, options)).revision;
  }

  consumer(options?: ConsumerOptions): QueueConsumer {
    return new QueueConsumer(this.#store, this.#prefix, options);
  }
}
