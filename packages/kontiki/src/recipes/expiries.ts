import { InvalidArgumentError } from '../common/errors.js';
import { unlessAborted } from '../runtime/abort.js';
import { LeaseLostError } from './errors.js';
import { MAX_TTL_MS, MIN_TTL_MS } from './store/check-command.js';
import type { StoreClient } from './store-client.js';

/** A lease serves the writes of this fraction of its duration, and lasts that much longer. */
const SHARED_FRACTION = 0.01;
/** It serves this many writes at most, so that one log entry deletes all their items. */
const USES_MAX = 1_000;
const DURATION_MAX_MS = 365 * 24 * 3600 * 1000;
/** Leases of this many different durations are remembered. */
const DURATIONS_MAX = 64;

interface Shared {
  readonly id: Promise<number>;
  readonly untilMs: number;
  uses: number;
}

/** One write's share of a lease that nobody renews. */
export interface Expiry {
  readonly id: number;
  /** From 0; no other write has the same with this lease. */
  readonly use: number;
}

/** Throws InvalidArgumentError unless the value is a duration from `leastMs` to 365 days. */
export function requireDuration(name: string, valueMs: number, leastMs: number): void {
  if (valueMs >= leastMs && valueMs <= DURATION_MAX_MS) return;
  throw new InvalidArgumentError(
    `${name} must be from ${leastMs} to ${DURATION_MAX_MS} (365 days), not ${valueMs}`,
  );
}

/**
 * Makes items expire, by leases that are never renewed. Servers of every release have those, and
 * their clock is the same on all members.
 */
export class Expiries {
  readonly #store: Pick<StoreClient, 'runtime' | 'write'>;
  readonly #shared = new Map<number, Shared>();

  constructor(store: Pick<StoreClient, 'runtime' | 'write'>) {
    this.#store = store;
  }

  /** Calls `write` with a lease that lasts at least `durationMs` from now. */
  async after<T>(
    durationMs: number,
    signal: AbortSignal | undefined,
    write: (expiry: Expiry) => Promise<T>,
  ): Promise<T> {
    const { clock } = this.#store.runtime;
    const startMs = clock.nowMs();
    for (let extraMs = 0; ; extraMs = Math.max(2 * extraMs, clock.nowMs() - startMs, 1)) {
      signal?.throwIfAborted();
      const shared = this.#lease(durationMs + extraMs);
      const use = shared.uses++;
      try {
        return await write({ id: await unlessAborted(shared.id, signal), use });
      } catch (error) {
        // The lease ended before the write was applied: the next one allows for that delay.
        if (!(error instanceof LeaseLostError)) throw error;
      }
    }
  }

  #lease(durationMs: number): Shared {
    const nowMs = this.#store.runtime.clock.nowMs();
    const known = this.#shared.get(durationMs);
    if (known !== undefined && nowMs < known.untilMs && known.uses < USES_MAX) return known;
    const wantedMs = Math.max(MIN_TTL_MS, Math.ceil(durationMs * (1 + SHARED_FRACTION)));
    const ttlMs = Math.min(wantedMs, MAX_TTL_MS);
    const value = { $typeName: 'kontiki.store.GrantLease', ttlMs } as const;
    const id = this.#store.write({ case: 'grantLease', value }).then(
      ({ revision }) => revision,
      (error: unknown) => {
        this.#shared.delete(durationMs);
        throw error;
      },
    );
    const shared = { id, untilMs: nowMs + ttlMs - durationMs, uses: 0 };
    if (this.#shared.size >= DURATIONS_MAX) this.#shared.clear();
    this.#shared.set(durationMs, shared);
    return shared;
  }
}
