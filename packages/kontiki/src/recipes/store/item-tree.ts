import { create } from '@bufbuild/protobuf';
import {
  type Item,
  type OperationResult,
  OperationResultSchema,
  type Range,
} from './gen/store_pb.js';
import {
  addItem,
  type Footprint,
  type PackedItem,
  pack,
  unpack,
  valueLengthOf,
} from './packed-item.js';
import { BTree, compareKeys, firstOf } from './sorted-tree.js';

/** A page of a range ends after this many bytes of keys and values. */
const PAGE_BYTES = 1 << 20;
const PAGE_ITEMS = 10_000;
const LAST_CODE_UNIT = 0xffff;
const NO_VALUE = new Uint8Array(0);

type Tree = InstanceType<typeof BTree<string, PackedItem>>;

/** The first key after all keys that start with `prefix`; undefined if there is none. */
function endOfPrefix(prefix: string): string | undefined {
  for (let end = prefix.length; end > 0; end--) {
    const last = prefix.charCodeAt(end - 1);
    if (last < LAST_CODE_UNIT) return prefix.slice(0, end - 1) + String.fromCharCode(last + 1);
  }
  return undefined;
}

/** Items by key, in the order of the keys' UTF-16 code units. */
export class ItemTree {
  readonly #tree: Tree = new BTree<string, PackedItem>(undefined, compareKeys);
  readonly #footprint: Footprint = { bytes: 0, heapBytes: 0 };

  get size(): number {
    return this.#tree.size;
  }

  get footprint(): Readonly<Footprint> {
    return this.#footprint;
  }

  has(key: string): boolean {
    return this.#tree.has(key);
  }

  get(key: string): Item | undefined {
    const packed = this.#tree.get(key);
    return packed === undefined ? undefined : unpack(key, packed);
  }

  /** Undefined if there is no such item. */
  valueLength(key: string): number | undefined {
    const packed = this.#tree.get(key);
    return packed === undefined ? undefined : valueLengthOf(packed);
  }

  set(item: Item): void {
    this.#subtract(item.key);
    this.#tree.set(item.key, pack(item));
    addItem(this.#footprint, item.key, item.value.length, 1);
  }

  delete(key: string): void {
    this.#subtract(key);
    this.#tree.delete(key);
  }

  /** The items as they are now, from a copy-on-write clone that later changes do not affect. */
  values(): Iterable<Item> {
    const entries = this.#tree.clone().entries();
    return (function* items() {
      for (const [key, packed] of entries) yield unpack(key, packed);
    })();
  }

  #subtract(key: string): void {
    const length = this.valueLength(key);
    if (length !== undefined) addItem(this.#footprint, key, length, -1);
  }

  /** The first keys that begin with `prefix`, at most `limit`. */
  keysOf(prefix: string, limit: number): string[] {
    return firstOf(this.#tree.keys(prefix), limit, (key) => key.startsWith(prefix));
  }

  /** One page of a range, up to the requested limit and the page limits. */
  read(range: Range): OperationResult {
    const result = create(OperationResultSchema);
    let bytes = 0;
    const limit = Math.min(range.limit === 0 ? PAGE_ITEMS : range.limit, PAGE_ITEMS);
    for (const item of this.#inside(range)) {
      if (result.items.length >= limit || bytes >= PAGE_BYTES) {
        result.more = true;
        break;
      }
      const shown = range.keysOnly ? withoutValue(item) : item;
      result.items.push(shown);
      bytes += bytesOf(shown);
    }
    return result;
  }

  *#inside(range: Range): Iterable<Item> {
    const { key, after, before } = range;
    if (!range.prefix) {
      const item = this.get(key);
      if (item !== undefined) yield item;
      return;
    }
    const end = endOfPrefix(key);
    const upperBound = before !== '' && (end === undefined || before < end) ? before : end;
    let start = key;
    if (after > key) start = after;
    const isInside = (at: string) =>
      at >= key && (after === '' || at > after) && (upperBound === undefined || at < upperBound);
    const entries = range.reverse
      ? this.#tree.entriesReversed(upperBound, undefined, true)
      : this.#tree.entries(start);
    for (const [at, item] of entries) {
      if (isInside(at)) yield unpack(at, item);
      else if (at !== after) return;
    }
  }
}

function bytesOf(item: Item): number {
  return item.key.length + item.value.length;
}

export function withoutValue(item: Item): Item {
  return { ...item, value: NO_VALUE };
}
