import type { Clock } from 'kontiki';
import type { AllocatedBlock, Exclusions } from '../../model/blocks.js';
import type { WriteWish } from '../../rpc/api/coding-api.js';
import type { BlockLease, OmClient } from '../../rpc/api/om-api.js';

export interface LeasedBlock extends AllocatedBlock {
  readonly leaseId: number;
}

/** The number of ids in a client's first lease, and in its largest. */
export interface LeaseSizes {
  readonly first: number;
  readonly most: number;
}

export const SMALL_LEASES: LeaseSizes = { first: 8, most: 512 };

/**
 * Hands out the block ids of keys with one block from a lease, so that they need no open key. A
 * client that uses up its leases takes larger ones.
 */
export class Leases {
  readonly #om: OmClient;
  readonly #clock: Clock;
  readonly #sizes: LeaseSizes;
  readonly #wish: WriteWish;
  #current: { lease: BlockLease; used: number; startedMs: number } | undefined;
  #renewal: Promise<void> | undefined;
  #count: number;

  constructor(om: OmClient, clock: Clock, sizes: LeaseSizes = SMALL_LEASES, wish: WriteWish = {}) {
    this.#wish = wish;
    this.#sizes = sizes;
    this.#count = sizes.first;
    this.#om = om;
    this.#clock = clock;
  }

  /** Drops the lease of `failed`, if it is still the current one. */
  async take(exclusions: () => Exclusions, failed: LeasedBlock | undefined): Promise<LeasedBlock> {
    if (failed !== undefined && failed.leaseId === this.#current?.lease.leaseId) {
      this.#current = undefined;
    }
    for (let isFresh = false; ; isFresh = true) {
      const block = this.#next(isFresh);
      if (block !== undefined) return block;
      this.#renewal ??= this.#renew(exclusions()).finally(() => {
        this.#renewal = undefined;
      });
      await this.#renewal;
    }
  }

  /**
   * Takes the next id of the current lease. No id is taken in the second half of a lease's time,
   * because the block must be written and committed before the lease expires.
   */
  #next(isFresh: boolean): LeasedBlock | undefined {
    const current = this.#current;
    if (current === undefined) return undefined;
    const { leaseId, containerId, pipeline, firstLocalId, count, validMs } = current.lease;
    const isUsedUp = current.used === count;
    if (isUsedUp || (!isFresh && this.#clock.nowMs() > current.startedMs + validMs / 2)) {
      this.#count = isUsedUp ? Math.min(this.#sizes.most, count * 4) : this.#sizes.first;
      this.#current = undefined;
      return undefined;
    }
    const localId = firstLocalId + current.used++;
    return { leaseId, containerId, pipeline, localId };
  }

  async #renew(exclude: Exclusions): Promise<void> {
    const startedMs = this.#clock.nowMs();
    const lease = await this.#om.call('leaseBlocks', {
      count: this.#count,
      exclude,
      wish: this.#wish,
    });
    this.#current = { lease, used: 0, startedMs };
  }
}
