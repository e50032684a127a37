import type { Item } from './gen/store_pb.js';

/**
 * The cost limit of one transaction or query. Several ranges share one reply, a message cannot
 * exceed 64 MB, and each server recomputes transaction replies when it replays its log.
 */
const COST_MAX = 16 << 20;
/** The fixed cost of an item, in value bytes that take as long to process. */
const ITEM_COST = 800;
/** The maximum number of items in a reply. */
export const REPLY_ITEMS_MAX = Math.floor(COST_MAX / ITEM_COST);

/** A larger value could be written but never read back. */
export const MAX_VALUE_BYTES = COST_MAX - (1 << 16);

/** Sums the cost of a reply. It counts only what is sent, so all servers get the same result. */
export class ReplySize {
  #cost = 0;

  /** Adds the items and returns whether the reply is still within the limit. */
  add(items: readonly Item[]): boolean {
    for (const { key, value } of items) {
      this.#cost += ITEM_COST + Buffer.byteLength(key) + value.length;
    }
    return this.#cost <= COST_MAX;
  }
}
