import { AlreadyClosedException } from '../protocol/exceptions.js';
import { DeliveryLostError, LeaseLostError } from './errors.js';
import type { StoreLease } from './lease.js';
import type { StoreClient } from './store-client.js';
import type { StoreItem } from './store-item.js';
import type { StoreValue } from './transaction.js';
import { prefixOf } from './wait-queue.js';
import { nextChange } from './watch.js';

const DEFAULT_TTL_MS = 30_000;
/** Consumers choose among so many, so that they seldom want the same one. */
const CHOICE = 8;

export interface ReceiveOptions {
  /** Ends the waiting. */
  readonly signal?: AbortSignal;
}

/** Consumers of a queue. */
export interface ConsumerOptions {
  /**
   * Messages go to others so long after their consumer died or lost its connection. Default: 30 s.
   */
  readonly ttlMs?: number;
}

/** A message that this consumer has, until it says that it is done. */
export class Delivery {
  /** Grows with the order in which messages were sent. */
  readonly id: number;
  readonly value: Uint8Array;
  /** 1 at the first delivery. */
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

  /** Aborted when the message may go to somebody else. */
  get signal(): AbortSignal {
    return this.#lease.signal;
  }

  /**
   * The message is done, and deleted. Rejects with DeliveryLostError when it was given to another
   * consumer meanwhile.
   */
  acknowledge(): Promise<void> {
    return this.#end([{ delete: this.#message.key }, { delete: this.#claim.key }]);
  }

  /** Gives the message back: it is delivered again at once. Rejects with DeliveryLostError. */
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
      throw new DeliveryLostError(`message ${this.id} is not this consumer's any more`);
  }
}

/** Takes messages of a queue, one after the other or many at a time. */
export class QueueConsumer {
  readonly #store: StoreClient;
  readonly #prefix: string;
  readonly #ttlMs: number;
  readonly #closing = new AbortController();
  #lease: StoreLease | undefined;
  /** Another one, for all who wait for it. */
  #granting: Promise<StoreLease> | undefined;

  constructor(store: StoreClient, prefix: string, options: ConsumerOptions = {}) {
    this.#store = store;
    this.#prefix = prefix;
    this.#ttlMs = options.ttlMs ?? DEFAULT_TTL_MS;
  }

  /**
   * Waits for a message that nobody else works on. Rejects with AlreadyClosedException after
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

  /** Endless; leave the loop, or close the consumer, to end it. */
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

  /** What was not acknowledged goes to others at once. */
  async close(): Promise<void> {
    this.#closing.abort(new AlreadyClosedException('the consumer of the queue is closed'));
    // Whoever waits for it is told of a failure.
    await this.#granting?.catch(() => undefined);
    const lease = this.#lease;
    this.#lease = undefined;
    if (lease?.signal.aborted === false) await lease.end();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  /** The first messages that nobody has; the revision at which there were no others. */
  async #free(options: ReceiveOptions): Promise<{ free: string[]; revision: number }> {
    const messages = `${this.#prefix}messages/`;
    const claims = `${this.#prefix}claims/`;
    let after = '';
    let revision: number | undefined;
    for (;;) {
      const page = { prefix: true, keysOnly: true };
      const answer = await this.#store.readRanges(
        [
          { ...page, key: messages, after: after === '' ? '' : messages + after, limit: 1_000 },
          { ...page, key: claims, after: after === '' ? '' : claims + after },
        ],
        options,
      );
      const [items, claimed] = answer.ranges;
      revision ??= answer.revision;
      const taken = new Set(claimed?.items.map(({ key }) => key.slice(claims.length)));
      const names = items?.items.map(({ key }) => key.slice(messages.length)) ?? [];
      const free = names.filter((name) => !taken.has(name)).slice(0, CHOICE);
      if (free.length > 0 || items?.more !== true) return { free, revision };
      after = names.at(-1) ?? '';
    }
  }

  /** Undefined when another consumer was faster, or the lease ended: others may have it now. */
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
    const outcome = await claiming.catch((error: unknown) => {
      this.#giveUp(lease);
      if (!(error instanceof LeaseLostError)) throw error;
    });
    if (!lease.isValid) this.#giveUp(lease);
    if (outcome?.succeeded !== true || !lease.isValid) return undefined;
    const [item, own] = outcome.results.map(({ items }) => items[0]);
    if (item === undefined || own === undefined) return undefined;
    return new Delivery(this.#store, lease, item, own);
  }

  /** What was claimed too late for its caller goes to others. */
  async #giveBack(late: Delivery | undefined): Promise<void> {
    try {
      await late?.release();
    } catch (error) {
      const lease = this.#lease;
      const isHeld = lease !== undefined && lease.signal === late?.signal;
      if (isHeld && !(error instanceof DeliveryLostError)) this.#giveUp(lease);
    }
  }

  /**
   * A claim whose answer was lost may hold a message that nobody knows of: it would do so for as
   * long as the lease is renewed. All that was taken with the lease goes to others.
   */
  #giveUp(lease: StoreLease): void {
    if (this.#lease === lease) this.#lease = undefined;
    if (!lease.signal.aborted) this.#store.abandon(lease);
  }

  /** One for all messages that are taken at a time: `close` ends no other. */
  async #currentLease(): Promise<StoreLease> {
    if (this.#lease?.isValid === true) return this.#lease;
    if (this.#lease !== undefined) this.#giveUp(this.#lease);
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
 * What an action gives, or the signal's reason at once. An action that succeeds after all is undone
 * behind the caller's back.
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
 * Messages in the order in which they were sent. Each is delivered to one consumer at a time, and
 * again when that one dies before it has acknowledged: at least once.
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

  /** Adds a message; its id. */
  async send(value: StoreValue, options?: ReceiveOptions): Promise<number> {
    const put = `${this.#prefix}messages/`;
    const operations = [{ put, value, sequential: true }];
    return (await this.#store.transaction({ do: operations }, options)).revision;
  }

  consumer(options?: ConsumerOptions): QueueConsumer {
    return new QueueConsumer(this.#store, this.#prefix, options);
  }
}
