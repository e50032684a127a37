import { BTree, compareKeys } from './sorted-tree.js';

/** A lease of the store. */
export interface Lease {
  /** Revision of the write that granted it. */
  readonly id: number;
  readonly ttlMs: number;
  /** The expiry time, on the store's clock. */
  endMs: number;
  /** The keys of the attached items, sorted. */
  readonly keys: InstanceType<typeof BTree<string, undefined>>;
}

/** Leases by id, with their expiry. */
export class LeaseTable {
  readonly #leases = new Map<number, Lease>();
  /** No lease expires before this time. */
  #firstEndMs = Number.POSITIVE_INFINITY;

  get size(): number {
    return this.#leases.size;
  }

  get(id: number): Lease | undefined {
    return this.#leases.get(id);
  }

  values(): Iterable<Lease> {
    return this.#leases.values();
  }

  add(id: number, ttlMs: number, endMs: number): void {
    this.#leases.set(id, { id, ttlMs, endMs, keys: new BTree(undefined, compareKeys) });
    this.#firstEndMs = Math.min(this.#firstEndMs, endMs);
  }

  remove(id: number): void {
    this.#leases.delete(id);
  }

  /** Expires a lease early. */
  end(lease: Lease, nowMs: number): void {
    lease.endMs = nowMs;
    this.#firstEndMs = Math.min(this.#firstEndMs, nowMs);
  }

  /** The expired leases, in the order in which they were granted. */
  endedAt(nowMs: number): Lease[] {
    if (nowMs < this.#firstEndMs) return [];
    const ended: Lease[] = [];
    this.#firstEndMs = Number.POSITIVE_INFINITY;
    for (const lease of this.#leases.values()) {
      if (lease.endMs <= nowMs) ended.push(lease);
      // Expired leases count too: they stay until all their items are deleted.
      this.#firstEndMs = Math.min(this.#firstEndMs, lease.endMs);
    }
    return ended;
  }
}
