import { warnAboutOptions } from '../runtime/option-warnings.js';
import { DeliveryLostError } from './errors.js';
import { requireDuration } from './expiries.js';
import { textOf } from './json-value.js';
import type { StoreLease } from './lease.js';
import type { StoreClient } from './store-client.js';
import type { StoreItem } from './store-item.js';
import type { StoreOperation } from './transaction.js';
import { prefixOf } from './wait-queue.js';

export interface ReleaseOptions {
  /** No consumer gets the message for at least this long. */
  readonly delayMs?: number;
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
  #isSettled = false;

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
   * Whether it was acknowledged, released or moved.
   *
   * @internal
   */
  get isSettled(): boolean {
    return this.#isSettled;
  }

  /**
   * Gives up the consumer's lease, so that all its messages are redelivered.
   *
   * @internal
   */
  abandon(): void {
    if (!this.#lease.signal.aborted) this.#store.abandon(this.#lease);
  }

  /** The value as UTF-8 text. */
  text(): string {
    return textOf(this.value);
  }

  /** The value parsed as JSON. Throws SyntaxError if it is not valid JSON. */
  json<T = unknown>(): T {
    return JSON.parse(this.text());
  }

  /**
   * Marks the message as done and deletes it. Rejects with DeliveryLostError if it was redelivered
   * to another consumer meanwhile.
   */
  acknowledge(): Promise<void> {
    return this.#end([{ delete: this.#message.key }, { delete: this.#claim.key }]);
  }

  /**
   * Returns the message to the queue, for redelivery at once or after `delayMs`. Rejects with
   * DeliveryLostError if this consumer no longer holds it.
   */
  async release(options?: ReleaseOptions): Promise<void> {
    warnAboutOptions('Delivery.release', options, { delayMs: 'number' });
    const delayMs = options?.delayMs;
    const { key } = this.#claim;
    if (typeof delayMs !== 'number' || delayMs === 0) return this.#end([{ delete: key }]);
    requireDuration('delayMs', delayMs, 0);
    // The claim passes to a lease that nobody renews.
    return this.#store.expiries.after(delayMs, undefined, (lease) =>
      this.#end([{ put: key, value: '', lease }]),
    );
  }

  /**
   * Moves the message to the end of another queue, atomically. Rejects with DeliveryLostError if
   * this consumer no longer holds it.
   */
  async moveTo(queue: string): Promise<void> {
    const put = `${prefixOf('queues', queue)}messages/`;
    return this.#end([
      { delete: this.#message.key },
      { delete: this.#claim.key },
      { put, value: this.value, sequential: true },
    ]);
  }

  async #end(operations: readonly StoreOperation[]): Promise<void> {
    const { key, revision } = this.#claim;
    const { succeeded } = await this.#store.transaction({
      if: [{ key, revision }],
      do: operations,
    });
    if (!succeeded) {
      throw new DeliveryLostError(`message ${this.id} is no longer held by this consumer`);
    }
    this.#isSettled = true;
  }
}
