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

interface Check {
  readonly atMs: number;
  readonly id: number;
}

/** Leases by id, with their expiry. */
export class LeaseTable {
  readonly #leases = new Map<number, Lease>();
  /** When to look at each live lease again. A renewal leaves its check where it is. */
  readonly #checks = new BTree<Check, undefined>(
    undefined,
    (a, b) => a.atMs - b.atMs || a.id - b.id,
  );
  readonly #checkOf = new Map<number, Check>();
  /** Expired leases stay until all their items are deleted. */
  readonly #ended = new Set<Lease>();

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
    this.#checkAt(id, endMs);
  }

  remove(lease: Lease): void {
    this.#leases.delete(lease.id);
    this.#ended.delete(lease);
  }

  /** Expires a lease early. */
  end(lease: Lease, nowMs: number): void {
    lease.endMs = nowMs;
    this.#checkAt(lease.id, undefined);
    this.#ended.add(lease);
  }

  /** The expired leases, in the order in which they were granted. */
  endedAt(nowMs: number): Lease[] {
    for (let due = this.#checks.minKey(); due && due.atMs <= nowMs; due = this.#checks.minKey()) {
      const lease = this.#leases.get(due.id);
      const isLive = lease !== undefined && lease.endMs > nowMs;
      this.#checkAt(due.id, isLive ? lease.endMs : undefined);
      if (lease !== undefined && !isLive) this.#ended.add(lease);
    }
    return [...this.#ended].sort((a, b) => a.id - b.id);
  }

  /** Replaces the lease's check; undefined removes it. */
  #checkAt(id: number, atMs: number | undefined): void {
    const before = this.#checkOf.get(id);
    if (before !== undefined) this.#checks.delete(before);
    this.#checkOf.delete(id);
    if (atMs === undefined) return;
    const check = { atMs, id };
    this.#checks.set(check, undefined);
    this.#checkOf.set(id, check);
  }
}
