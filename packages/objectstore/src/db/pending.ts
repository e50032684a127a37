import sortedBtree from 'sorted-btree';

export type Tree<Value> = sortedBtree.default<string, Value>;
const compareKeys = (a: string, b: string): number => (a < b ? -1 : a > b ? 1 : 0);
/** The package is CommonJS: its class is one level further down in Node than in Bun. */
const BTree = sortedBtree.default ?? sortedBtree;

export const newTree = <Value>(): Tree<Value> => new BTree(undefined, compareKeys);

/** An undefined row is a deletion. */
export interface Change {
  readonly row: unknown;
}

interface Version extends Change {
  /** The number of its transaction. */
  readonly sequence: number;
  readonly earlier: Version | undefined;
}

/** Changes that are not on disk yet, with the earlier versions that readers may need. */
export class PendingChanges {
  readonly latest = new Map<string, Version>();
  /** Keys are sorted only when a scan needs that. */
  #sorted: Tree<undefined> | undefined;
  #unsorted: string[] = [];

  /** The last change up to the transaction `sequence`. */
  get(key: string, sequence: number): Change | undefined {
    let version = this.latest.get(key);
    while (version !== undefined && version.sequence > sequence) version = version.earlier;
    return version;
  }

  /** No reader is at a transaction after `lastRead`, so the versions of those need not stay. */
  set(key: string, row: unknown, sequence: number, lastRead: number): void {
    const last = this.latest.get(key);
    if (last === undefined) this.#unsorted.push(key);
    const earlier = last !== undefined && last.sequence > lastRead ? last.earlier : last;
    this.latest.set(key, { row, sequence, earlier });
  }

  /** The first key of a range for which `get` has a change. */
  firstKey(from: string, end: string, sequence: number): string | undefined {
    if (this.latest.size === 0) return undefined;
    this.#sorted ??= newTree();
    while (this.#unsorted.length > 0) this.#sorted.set(this.#unsorted.pop() as string, undefined);
    let key = this.#sorted.getPairOrNextHigher(from)?.[0];
    for (; key !== undefined && key < end; key = this.#sorted.nextHigherKey(key)) {
      if (this.get(key, sequence) !== undefined) return key;
    }
    return undefined;
  }
}

/** Pending changes as a reader sees them. */
export class Overlay {
  /** The latest comes first. */
  readonly layers: readonly PendingChanges[];
  readonly sequence: number;

  constructor(layers: readonly PendingChanges[], sequence: number) {
    this.layers = layers;
    this.sequence = sequence;
  }

  get(key: string): Change | undefined {
    for (const layer of this.layers) {
      const change = layer.get(key, this.sequence);
      if (change !== undefined) return change;
    }
    return undefined;
  }

  first(from: string, end: string): [string, Change] | undefined {
    let key: string | undefined;
    for (const layer of this.layers) key = layer.firstKey(from, key ?? end, this.sequence) ?? key;
    return key === undefined ? undefined : [key, this.get(key) as Change];
  }
}
