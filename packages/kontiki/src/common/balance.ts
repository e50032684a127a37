/** Decides which connections change their thread, and which groups change their connection. */

export interface Weighted {
  readonly weight: number;
}

/** A thread or a connection. */
export interface Bin<Item> {
  /** The items that may be moved to another bin. */
  readonly items: readonly Item[];
  /** The load that cannot be moved. */
  readonly fixedWeight: number;
  /** False if the bin must get no items from other bins. */
  readonly accepts: boolean;
}

export interface Move<Item> {
  readonly item: Item;
  /** The index of the new bin. */
  readonly to: number;
}

/** A bin gives items away if it is so much heavier than the mean. */
export const UNEVEN = 1.25;
/** A bin that gives items away stops at this multiple of the mean. */
const EVEN = 1.1;
/** An item moves only if it is well below the difference, so that noise does not move it back. */
const PART_OF_GAP = 0.6;

const totalOf = (items: readonly Weighted[]): number =>
  items.reduce((sum, { weight }) => sum + weight, 0);

/**
 * Places the `homeless` items, and evens out the bins with few moves, because each move interrupts
 * a pipeline. For example, bins with [3, 3, 3, 3] and [] become [3, 3] and [3, 3], while bins with
 * [3, 3] and [3] stay as they are.
 */
export function balance<Item extends Weighted>(
  bins: readonly Bin<Item>[],
  homeless: readonly Item[],
): Move<Item>[] {
  const slots = bins.map((bin, index) => {
    return { ...bin, index, load: bin.fixedWeight + totalOf(bin.items), added: 0 };
  });
  const heaviestFirst = (items: readonly Item[]) => items.toSorted((a, b) => b.weight - a.weight);
  const lightestOf = (candidates: typeof slots) =>
    candidates.toSorted((a, b) => a.load - b.load || a.added - b.added)[0];
  const moves: Move<Item>[] = [];
  const move = (item: Item, to: (typeof slots)[number]): void => {
    moves.push({ item, to: to.index });
    to.load += item.weight;
    to.added++;
  };
  for (const item of heaviestFirst(homeless)) {
    const to = lightestOf(slots);
    if (to !== undefined) move(item, to);
  }
  const mean = slots.reduce((sum, { load }) => sum + load, 0) / slots.length;
  const takers = slots.filter(({ accepts }) => accepts);
  const givers = slots.filter(({ load }) => load > UNEVEN * mean);
  for (const from of givers.toSorted((a, b) => b.load - a.load)) {
    for (const item of heaviestFirst(from.items)) {
      const to = lightestOf(takers);
      if (to === undefined || from.load <= EVEN * mean || item.weight <= 0) break;
      if (item.weight > PART_OF_GAP * (from.load - to.load)) continue;
      from.load -= item.weight;
      move(item, to);
    }
  }
  return moves;
}
