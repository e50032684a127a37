import { messageOf } from '../common/errors.js';
import type { Timer } from '../common/runtime.js';
import { LeaseLostError } from './errors.js';
import { Problem } from './store/gen/store_pb.js';
import type { StoreCallOptions, StoreClient } from './store-client.js';

/** Renewals per TTL. */
const RENEWALS = 3;
/** Renewal attempts are at least the TTL divided by this apart. */
const MIN_PAUSE_DIVISOR = 100;
/** A renewal is sent again, to another member, after the TTL divided by this. */
const HEDGE_DIVISOR = 10;
/** The client treats a lease as expired slightly early, to allow for clock drift. */
const SAFE_FRACTION = 0.99;
/** Maximum delay until expiry is noticed after the machine resumes from suspension. */
const CHECK_MS = 1_000;

/**
 * Keeps items alive while this process runs and can reach the group. The lease renews itself. If a
 * renewal does not succeed in time, `signal` is aborted before the servers expire the lease, unless
 * this process or its machine is paused. Use fencing tokens for work that must not overlap.
 */
export class StoreLease {
  readonly id: number;
  /** How long the lease lasts without a renewal. */
  readonly ttlMs: number;
  readonly #store: StoreClient;
  readonly #ending = new AbortController();
  /** When the last successful renewal was sent. */
  #renewedAt: Moment;
  #check: Timer | undefined;
  #renewal: Timer | undefined;
  #isForItem = false;

  private constructor(store: StoreClient, id: number, ttlMs: number, sentAt: Moment) {
    this.#store = store;
    this.id = id;
    this.ttlMs = ttlMs;
    this.#renewedAt = sentAt;
    this.#checkLater();
    this.#renewLater();
  }

  /** See `StoreClient.lease`. */
  static async grant(
    store: StoreClient,
    ttlMs: number,
    options?: StoreCallOptions,
  ): Promise<StoreLease> {
    const sentAt = momentOf(store);
    const { revision } = await store.write({ case: 'grantLease', value: grant(ttlMs) }, options);
    return new StoreLease(store, revision, ttlMs, sentAt);
  }

  /** Aborted, with a LeaseLostError as the reason, when the lease is lost or ended. */
  get signal(): AbortSignal {
    return this.#ending.signal;
  }

  /** Whether the lease is still held. Checks the clocks too, as timers fire late after a pause. */
  get isValid(): boolean {
    return !this.signal.aborted && this.#leftMs() > 0;
  }

  /** Throws LeaseLostError if the lease is no longer held. */
  assertValid(): void {
    this.signal.throwIfAborted();
    if (!this.isValid) throw new LeaseLostError(`the lease ${this.id} was not renewed in time`);
  }

  /**
   * Marks the lease as existing only for its item: if the item is deleted, the lease is lost at its
   * next renewal. Used by the recipes.
   */
  holdsItem(): void {
    this.#isForItem = true;
  }

  /**
   * Revokes the lease, which deletes its items. Rejects with LeaseLostError if no server confirms
   * this within the TTL, after which the servers expire the lease anyway.
   */
  async end(): Promise<void> {
    this.#stop(new LeaseLostError(`the lease ${this.id} was ended`));
    const { timers } = this.#store.runtime;
    const late = new AbortController();
    const giveUp = () => late.abort(new LeaseLostError(`revoking the lease ${this.id} timed out`));
    const timer = timers.schedule(this.ttlMs, giveUp, true);
    try {
      const { signal } = late;
      await this.#store.writeAtOnce({ case: 'revokeLease', value: this.id }, this.#hedged(signal));
    } finally {
      timer.cancel();
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.end();
  }

  /**
   * The monotonic clock stops while the machine is suspended, and the wall clock may be set back,
   * so the larger of the two elapsed times counts.
   */
  #leftMs(): number {
    const now = momentOf(this.#store);
    const { monotonicMs, wallMs } = this.#renewedAt;
    const elapsedMs = Math.max(now.monotonicMs - monotonicMs, now.wallMs - wallMs);
    return this.ttlMs * SAFE_FRACTION - elapsedMs;
  }

  #checkLater(): void {
    const delayMs = Math.min(this.#leftMs(), CHECK_MS);
    const check = () => {
      if (this.isValid) this.#checkLater();
      else this.#lose('it could not be renewed in time');
    };
    this.#check = this.#store.runtime.timers.schedule(delayMs, check, true);
  }

  /** Renews sooner after a slow reply: the TTL counts from when the renewal was sent. */
  #renewLater(): void {
    const sinceMs = this.#store.runtime.clock.nowMs() - this.#renewedAt.monotonicMs;
    const delayMs = Math.max(this.ttlMs / RENEWALS - sinceMs, this.ttlMs / MIN_PAUSE_DIVISOR);
    const { timers } = this.#store.runtime;
    this.#renewal = timers.schedule(delayMs, () => void this.#renew(), true);
  }

  async #renew(): Promise<void> {
    const sentAt = momentOf(this.#store);
    const { signal } = this;
    // The item may be created while the renewal is in flight.
    const isForItem = this.#isForItem;
    try {
      const keep = { case: 'keepLease', value: this.id } as const;
      const { problem, leaseItems } = await this.#store.writeAtOnce(keep, this.#hedged(signal));
      if (signal.aborted) return;
      if (problem !== Problem.NONE) this.#lose('the servers no longer have it');
      else if (isForItem && leaseItems === 0) this.#lose('its item was deleted');
      else {
        this.#renewedAt = sentAt;
        this.#renewLater();
      }
    } catch (error) {
      if (signal.aborted) return;
      if (this.isValid) this.#renewLater();
      else this.#lose(messageOf(error));
    }
  }

  #hedged(signal: AbortSignal): { readonly signal: AbortSignal; readonly hedgeMs: number } {
    return { signal, hedgeMs: this.ttlMs / HEDGE_DIVISOR };
  }

  #lose(reason: string): void {
    this.#stop(new LeaseLostError(`the lease ${this.id} is lost: ${reason}`));
  }

  #stop(reason: LeaseLostError): void {
    this.#check?.cancel();
    this.#renewal?.cancel();
    this.#ending.abort(reason);
  }
}

/** A reading of both clocks. */
interface Moment {
  readonly monotonicMs: number;
  readonly wallMs: number;
}

function momentOf({ runtime }: StoreClient): Moment {
  return { monotonicMs: runtime.clock.nowMs(), wallMs: runtime.clock.wallTimeMs() };
}

function grant(ttlMs: number) {
  return { $typeName: 'kontiki.store.GrantLease', ttlMs } as const;
}
