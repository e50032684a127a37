/**
 * Reads what is left of one ordered store of keys, without opening it.
 *
 * A store consists of *layers*: its tables, and the runs of batches in its log. A newer layer hides
 * the older ones. A *gap* is a range of keys in which a layer cannot be read. The value that an
 * older layer has for a key in a gap is *uncertain*, since the gap may have replaced or deleted it.
 */
import { EVERYTHING } from '../engine/pages.js';
import type { Batch } from '../engine/types.js';

/** Above all keys. */
export const END = EVERYTHING.end;

/** An undefined value is a deletion. `sequence` orders the versions of layers with one rank. */
export type Version = readonly [key: string, value: string | undefined, sequence: number];

/** A layer from some key on, up to `end`, which is exclusive. */
export interface Stretch {
  /** By key. It may begin with earlier keys. */
  readonly versions: readonly Version[];
  readonly end: string;
  readonly isGap: boolean;
}

export interface Layer {
  /** Lower is newer. */
  readonly rank: number;
  /** All keys are at least `from`, and less than `end`. */
  readonly from: string;
  readonly end: string;
  /** The result ends after `from`. */
  read(from: string): Promise<Stretch>;
  /** Frees its memory. It may be read again. */
  release?(): void;
}

export interface StoreFiles {
  /** The ranks of the tables begin at 0. */
  readonly tables: readonly Layer[];
  /** Those that are in no table, oldest first. Undefined stands for any that cannot be read. */
  readonly batches: readonly (Batch | undefined)[];
}

export interface DatabaseFiles {
  readonly rows: StoreFiles;
  /** See `witnessed-rows.ts`. */
  readonly witness?: StoreFiles | undefined;
}

export const gapLayer = (rank: number, from = '', end = END): Layer => ({
  rank,
  from,
  end,
  read: async () => ({ versions: [], end, isGap: true }),
});

/** A layer in memory. */
export function layerOf(rank: number, changes: Batch): Layer {
  const versions = [...changes].map(([key, value]): Version => [key, value, 0]);
  versions.sort(([a], [b]) => (a < b ? -1 : 1));
  return { rank, from: '', end: END, read: async () => ({ versions, end: END, isGap: false }) };
}

export interface Found {
  readonly value: string | undefined;
  readonly isCertain: boolean;
}

/** A store from some key on, up to `end`. */
export interface Range {
  readonly end: string;
  /** No layer has a gap, so a key that is not listed does not exist. */
  readonly isComplete: boolean;
  /** The keys before `end`, which may be lower than that of the range. */
  before(end: string): Map<string, Found>;
}

export class LayeredStore {
  /** The newest first. */
  readonly #layers: readonly Layer[];
  /** What was last read of each layer, and from where. */
  readonly #recent = new Map<Layer, Stretch & { readonly from: string }>();

  constructor({ tables, batches }: StoreFiles) {
    const runs: (Map<string, string | undefined> | undefined)[] = [];
    for (const batch of batches) {
      if (batch === undefined || runs.at(-1) === undefined) runs.push(batch && new Map());
      for (const [key, value] of batch ?? []) runs.at(-1)?.set(key, value);
    }
    const logged = runs.map((run, n) => (run ? layerOf(-1 - n, run) : gapLayer(-1 - n)));
    this.#layers = [...logged, ...tables].sort((a, b) => a.rank - b.rank);
  }

  async read(from: string): Promise<Range> {
    for (const layer of this.#recent.keys()) {
      if (layer.from <= from && from < layer.end) continue;
      this.#recent.delete(layer);
      layer.release?.();
    }
    const parts: (readonly [rank: number, Stretch])[] = [];
    let end = END;
    for (const layer of this.#layers) {
      if (from >= layer.end) continue;
      const stretch = from < layer.from ? undefined : await this.#stretchOf(layer, from);
      if (stretch !== undefined) parts.push([layer.rank, stretch]);
      end = lower(end, lower(layer.end, stretch?.end ?? layer.from));
    }
    const [gapRank = Infinity] = parts.find(([, { isGap }]) => isGap) ?? [];
    const before = (bound: string): Map<string, Found> => newestOf(parts, gapRank, [from, bound]);
    return { end, isComplete: gapRank === Infinity, before };
  }

  async #stretchOf(layer: Layer, from: string): Promise<Stretch> {
    const recent = this.#recent.get(layer);
    if (recent !== undefined && recent.from <= from && from < recent.end) return recent;
    const stretch = await layer.read(from);
    this.#recent.set(layer, { ...stretch, from });
    return stretch;
  }
}

export const lower = (a: string, b: string): string => (a < b ? a : b);

function newestOf(
  parts: readonly (readonly [rank: number, Stretch])[],
  gapRank: number,
  [from, end]: readonly [string, string],
): Map<string, Found> {
  const found = new Map<string, Found & { readonly rank: number; readonly sequence: number }>();
  for (const [rank, { versions }] of parts) {
    const first = firstWhere(versions, ([key]) => key >= from);
    for (let at = first; at < versions.length; at++) {
      const [key, value, sequence] = versions[at] as Version;
      if (key >= end) break;
      const other = found.get(key);
      if (other !== undefined && (other.rank < rank || other.sequence >= sequence)) continue;
      found.set(key, { value, isCertain: rank < gapRank, rank, sequence });
    }
  }
  return found;
}

/** A binary search. The length of `items` if none matches. */
export function firstWhere<Item>(items: readonly Item[], matches: (item: Item) => boolean): number {
  let [low, high] = [0, items.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (matches(items[middle] as Item)) high = middle;
    else low = middle + 1;
  }
  return low;
}
