const MEGABYTE = 1024 * 1024;

export interface WriteLimits {
  readonly writeElementLimit: number;
  readonly writeByteLimit: number;
}

/** Why a permit was refused. */
export type PermitRefusal = 'elements' | 'bytes' | 'closed';

/** Rounds bytes up to whole megabytes; zero bytes count as one (spec: consensus 7.3). */
function megabytesOf(bytes: number): number {
  return bytes === 0 ? 1 : Math.ceil(bytes / MEGABYTE);
}

/** Limits a leader's pending writes by count and by size, in whole megabytes as in Ratis. */
export class PendingLimits {
  readonly #limits: WriteLimits;
  #elements = 0;
  #bytes = 0;
  #megabytes = 0;
  #closed = false;
  /** Refusals since the start, for metrics. */
  elementRefusals = 0;
  byteRefusals = 0;

  /** The limits are read for each permit, since they may change. */
  constructor(limits: WriteLimits) {
    this.#limits = limits;
  }

  get elements(): number {
    return this.#elements;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** The megabytes currently held. */
  get megabytes(): number {
    return this.#megabytes;
  }

  /** Acquires a permit for a request of `sizeBytes`, or returns the reason for refusal. */
  acquire(sizeBytes: number): PermitRefusal | undefined {
    if (this.#closed) return 'closed';
    if (this.#elements >= this.#limits.writeElementLimit) {
      this.elementRefusals++;
      return 'elements';
    }
    const needed = megabytesOf(sizeBytes);
    const limit = Math.floor(this.#limits.writeByteLimit / MEGABYTE);
    // A request above the limit would be refused forever, so admit it when it is alone.
    if (this.#elements > 0 && this.#megabytes + needed > limit) {
      this.byteRefusals++;
      return 'bytes';
    }
    const grown = megabytesOf(this.#bytes + sizeBytes) - megabytesOf(this.#bytes);
    this.#elements++;
    this.#bytes += sizeBytes;
    this.#megabytes += Math.min(needed, grown);
    return undefined;
  }

  /** Releases the permit of a request of `sizeBytes`. */
  release(sizeBytes: number): void {
    const shrunk = megabytesOf(this.#bytes) - megabytesOf(this.#bytes - sizeBytes);
    this.#elements--;
    this.#bytes -= sizeBytes;
    this.#megabytes -= shrunk;
  }

  /** Refuses all further permits, when the leader steps down. */
  close(): void {
    this.#closed = true;
  }
}
