import { AlreadyClosedException } from '../protocol/exceptions.js';
import { unlessAborted } from '../runtime/abort.js';
import { warnAboutOptions } from '../runtime/option-warnings.js';
import { Delivery } from './delivery.js';
import { DeliveryLostError, LeaseLostError, StoreFullError } from './errors.js';
import type { StoreLease } from './lease.js';
import { CALL_OPTIONS } from './option-types.js';
import { withSignals } from './signals.js';
import { isUnknownToServer } from './store-channel.js';
import type { StoreClient } from './store-client.js';
import { ClaimOperation, type StoreTransaction } from './transaction.js';

const DEFAULT_TTL_MS = 30_000;
/** A consumer that scans and has lost a race picks at random among this many messages. */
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

type ClaimBy = (lease: StoreLease) => StoreTransaction;

/** Receives messages from a queue, one at a time or concurrently. */
export class QueueConsumer {
  readonly #store: StoreClient;
  readonly #prefix: string;
  readonly #ttlMs: number;
  readonly #closing = new AbortController();
  #lease: StoreLease | undefined;
  /** The pending lease grant, shared by concurrent callers. */
  #granting: Promise<StoreLease> | undefined;
  /** Whether the last claim saw another free message, so that the next need not wait first. */
  #expectsMessage = false;

  constructor(store: StoreClient, prefix: string, options: ConsumerOptions = {}) {
    warnAboutOptions('StoreQueue.consumer', options, { ttlMs: 'number' });
    this.#store = store;
    this.#prefix = prefix;
    this.#ttlMs = options.ttlMs ?? DEFAULT_TTL_MS;
  }

  /**
   * Waits for the oldest message that no other consumer holds. Rejects with
   * AlreadyClosedException after `close`.
   */
  async receive(options: ReceiveOptions = {}): Promise<Delivery> {
    warnAboutOptions('QueueConsumer.receive', options, CALL_OPTIONS);
    const closing = this.#closing.signal;
    closing.throwIfAborted();
    try {
      const delivery = await withSignals([closing, options.signal], ({ signal }) =>
        this.#next(signal),
      );
      closing.throwIfAborted();
      return delivery;
    } catch (error) {
      closing.throwIfAborted(); // it ended the lease, too
      throw error;
    }
  }

  async #next(signal: AbortSignal): Promise<Delivery> {
    const { idleConsumers } = this.#store;
    for (let isFirst = true; ; isFirst = false) {
      signal.throwIfAborted();
      try {
        const delivery = idleConsumers.areClaimsSupported
          ? await this.#claimOldest(signal)
          : await this.#scanAndClaim(signal, isFirst);
        if (delivery !== undefined) return delivery;
      } catch (error) {
        idleConsumers.expectUnsupported(error);
        return this.#next(signal);
      }
    }
  }

  /** Has the leader choose the message. Undefined if there was none after all. */
  async #claimOldest(signal: AbortSignal): Promise<Delivery | undefined> {
    const { idleConsumers } = this.#store;
    const tried = this.#expectsMessage ? undefined : await idleConsumers.wait(this.#prefix, signal);
    try {
      return await this.#claimUnlessAborted(signal, (lease) =>
        new ClaimOperation(this.#prefix, lease.id).asTransaction(),
      );
    } finally {
      tried?.();
    }
  }

  /** For a leader of an earlier release. Undefined after a lost race. */
  async #scanAndClaim(signal: AbortSignal, isFirst: boolean): Promise<Delivery | undefined> {
    const { runtime, watches } = this.#store;
    for (;;) {
      const { free, revision } = await this.#free({ signal });
      const name = free[isFirst ? 0 : runtime.random.nextUint32() % Math.max(1, free.length)];
      if (name === undefined) {
        await watches.nextChange(this.#prefix, { signal, prefix: true, after: revision });
        continue;
      }
      const message = `${this.#prefix}messages/${name}`;
      const claim = `${this.#prefix}claims/${name}`;
      return this.#claimUnlessAborted(signal, (lease) => ({
        if: [
          { key: message, exists: true },
          { key: claim, exists: false },
        ],
        do: [{ touch: message }, { put: claim, value: '', lease }],
      }));
    }
  }

  #claimUnlessAborted(signal: AbortSignal, claimBy: ClaimBy): Promise<Delivery | undefined> {
    return unlessAborted(this.#claim(signal, claimBy), signal, (late) => this.#giveBack(late));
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
  async #claim(signal: AbortSignal, claimBy: ClaimBy): Promise<Delivery | undefined> {
    const lease = await this.#currentLease();
    signal.throwIfAborted();
    const result = await this.#store.transaction(claimBy(lease)).catch((error: unknown) => {
      // After a refusal there is no claim, and the other messages of the lease can stay.
      if (!isUnknownToServer(error) && !(error instanceof StoreFullError)) this.#abandon(lease);
      if (!(error instanceof LeaseLostError)) throw error;
    });
    this.#expectsMessage = result?.results[2] !== undefined;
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
