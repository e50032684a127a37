import type { TermIndex } from 'kontiki';

interface Cached {
  readonly data: Uint8Array;
  /** The followers that have not been sent it. */
  readers: number;
}

/** The chunk bytes that the pipelines of one datanode hold as leaders. */
export class LeaderMemory {
  /** The size of the writes that are logged and not applied. */
  pendingBytes = 0;
  readonly #cacheLimit: number;
  /** Oldest first. */
  readonly #cache = new Map<string, Cached>();
  #cachedBytes = 0;

  constructor(cacheLimit: number) {
    this.#cacheLimit = cacheLimit;
  }

  /** Keeps the data of an applied entry for followers that lag, to save reading it back. */
  keep(pipelineId: string, { index }: TermIndex, data: Uint8Array, readers: number): void {
    this.#cache.set(`${index}${pipelineId}`, { data, readers });
    this.#cachedBytes += costOf(data);
    for (const [key, cached] of this.#cache) {
      if (this.#cachedBytes <= this.#cacheLimit) break;
      this.#drop(key, cached);
    }
  }

  take(pipelineId: string, { index }: TermIndex): Uint8Array | undefined {
    const key = `${index}${pipelineId}`;
    const cached = this.#cache.get(key);
    if (cached !== undefined && --cached.readers === 0) this.#drop(key, cached);
    return cached?.data;
  }

  #drop(key: string, { data }: Cached): void {
    this.#cache.delete(key);
    this.#cachedBytes -= costOf(data);
  }
}

/** A view keeps its whole buffer alive. */
function costOf(data: Uint8Array): number {
  return data.buffer.byteLength;
}
