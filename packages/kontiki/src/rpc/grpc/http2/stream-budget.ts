import { getHeapStatistics } from 'node:v8';

/** An idle call takes about 3 KiB, and up to 1 KiB more for its path. */
const HEAP_BYTES_PER_STREAM = 16 * 1_024;
/** The connection with the most streams is looked for again after so many decisions. */
const DECISIONS_PER_SEARCH = 64;

/** A connection, as the budget sees it. */
export interface StreamHolder {
  readonly streamCount: number;
  resetOldestStream(): void;
}

/**
 * Limits the streams that peers have open on all connections together. At the limit, the
 * connection with the most streams pays for a new one, so a caller that leaks calls cannot lock out
 * the members of the group, which need few.
 */
export class StreamBudget {
  readonly streamsMax: number;
  readonly #holders = new Set<StreamHolder>();
  #count = 0;
  #largest: StreamHolder | undefined;
  #decisions = 0;

  constructor(streamsMax: number) {
    this.streamsMax = streamsMax;
  }

  /** Counts a stream that `holder` has added. False if it must be refused. */
  opened(holder: StreamHolder): boolean {
    this.#holders.add(holder);
    if (++this.#count <= this.streamsMax) return true;
    const largest = this.#findLargest();
    if (largest === undefined || largest.streamCount <= holder.streamCount) return false;
    largest.resetOldestStream();
    return true;
  }

  /** `holder` has removed a stream, which may be one that was refused. */
  closed(holder: StreamHolder): void {
    this.#count--;
    if (holder.streamCount > 0) return;
    this.#holders.delete(holder);
    if (holder === this.#largest) this.#largest = undefined;
  }

  #findLargest(): StreamHolder | undefined {
    if (this.#largest !== undefined && ++this.#decisions < DECISIONS_PER_SEARCH) {
      return this.#largest;
    }
    this.#decisions = 0;
    for (const holder of this.#holders) {
      if (holder.streamCount > (this.#largest?.streamCount ?? 0)) this.#largest = holder;
    }
    return this.#largest;
  }
}

let shared: StreamBudget | undefined;

/** The budget of all servers on this thread, which share its heap. */
export function threadStreamBudget(): StreamBudget {
  shared ??= new StreamBudget(
    Math.floor(getHeapStatistics().heap_size_limit / HEAP_BYTES_PER_STREAM),
  );
  return shared;
}
