import { textOf } from './json-value.js';
import type { Item } from './store/gen/store_pb.js';

/** An item of the store, as it was when it was read. */
export class StoreItem {
  readonly key: string;
  readonly value: Uint8Array;
  /** The revision of the last write to the item. Revisions are log indices, so they only grow. */
  readonly revision: number;
  /** The revision of the write that created the item. */
  readonly createdRevision: number;
  /** The number of writes to the item since its creation, starting at 1. */
  readonly version: number;
  /** The id of the lease that the item is attached to; 0 for none. */
  readonly leaseId: number;

  /** @internal */
  constructor(item: Item) {
    this.key = item.key;
    this.value = item.value;
    this.revision = item.revision;
    this.createdRevision = item.createdRevision;
    this.version = item.version;
    this.leaseId = item.leaseId;
  }

  /** The value as UTF-8 text. */
  text(): string {
    return textOf(this.value);
  }

  /** The value parsed as JSON. Throws SyntaxError if it is not valid JSON. */
  json<T = unknown>(): T {
    return JSON.parse(this.text());
  }
}

/** A change reported by a watch. */
export interface StoreChange {
  readonly kind: 'put' | 'delete';
  readonly key: string;
  readonly revision: number;
  /** The item after the change; undefined for a delete. */
  readonly item: StoreItem | undefined;
}
