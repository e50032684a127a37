import type { Item } from './gen/store_pb.js';

/**
 * What one transaction or one query may cost. Several ranges are answered together: no message can
 * be larger than 64 MB, and each server makes the answers to transactions anew when it starts.
 */
const COST_MAX = 16 << 20;
/** An item takes a server as long as so many bytes of a value, however small it is. */
const ITEM_COST = 800;
/** No answer has more. */
export const ANSWER_ITEMS_MAX = Math.floor(COST_MAX / ITEM_COST);

/** A value that is larger could be written, but never be read again. */
export const MAX_VALUE_BYTES = COST_MAX - (1 << 16);

/** Adds up what an answer costs: the same on every server, because it counts what is sent. */
export class AnswerSize {
  #cost = 0;

  /** Whether the answer may have these items, too. */
  add(items: readonly Item[]): boolean {
    for (const { key, value } of items) {
      this.#cost += ITEM_COST + Buffer.byteLength(key) + value.length;
    }
    return this.#cost <= COST_MAX;
  }
}
