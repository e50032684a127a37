import { type OptionTypesOf, requireOptions } from '../common/option-checks.js';
import { warnAboutOptions } from '../runtime/option-warnings.js';
import { requireDuration } from './expiries.js';
import { jsonOf } from './json-value.js';
import { type ConsumerOptions, QueueConsumer } from './queue-consumer.js';
import { type MessageHandler, QueueWorker, type WorkerOptions } from './queue-worker.js';
import { signalOf } from './signals.js';
import { suffixOf } from './store/sequential-key.js';
import type { StoreCallOptions, StoreClient } from './store-client.js';
import { bytesOf, type StoreValue } from './transaction.js';
import { prefixOf } from './wait-queue.js';

export interface SendOptions extends StoreCallOptions {
  /** No consumer gets the message for at least this long, up to 365 days. */
  readonly delayMs?: number;
}

const SEND_OPTIONS: OptionTypesOf<SendOptions> = { signal: 'signal', delayMs: 'number' };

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
  async send(value: StoreValue, options?: SendOptions): Promise<number> {
    warnAboutOptions('StoreQueue.send', options, SEND_OPTIONS);
    const own = signalOf(options);
    const delayMs = options?.delayMs;
    if (typeof delayMs !== 'number' || delayMs === 0) {
      const operations = [{ put: `${this.#prefix}messages/`, value, sequential: true }];
      return (await this.#store.transaction({ do: operations }, own)).revision;
    }
    requireDuration('delayMs', delayMs, 0);
    // A copy, because the caller may reuse its buffer while the lease is granted.
    const bytes = new Uint8Array(bytesOf(value));
    // The message starts out claimed, by a lease that nobody renews. The lease's id is a revision
    // in which no message was sent, so the name is unique and sorts among the others.
    const sent = await this.#store.expiries.after(delayMs, own.signal, (lease) => {
      const name = suffixOf(lease.id, lease.use);
      const claim = { put: `${this.#prefix}claims/${name}`, value: '', lease };
      const message = { put: `${this.#prefix}messages/${name}`, value: bytes };
      return this.#store.transaction({ do: [claim, message] }, own);
    });
    return sent.revision;
  }

  /** Adds a message that holds any value as JSON, and returns its id. */
  async sendJson(value: unknown, options?: SendOptions): Promise<number> {
    requireOptions('StoreQueue.sendJson', options, SEND_OPTIONS);
    return this.send(jsonOf(value), options);
  }

  consumer(options?: ConsumerOptions): QueueConsumer {
    return new QueueConsumer(this.#store, this.#prefix, options);
  }

  /**
   * Calls `handler` for each message, with retries and a dead-letter queue, until the worker is
   * closed. Throws InvalidArgumentError for an unknown or invalid option.
   */
  work(handler: MessageHandler, options: WorkerOptions = {}): QueueWorker {
    return new QueueWorker(this, this.#store.runtime.timers, handler, options);
  }
}
