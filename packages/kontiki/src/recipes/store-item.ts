import type { Item } from './store/gen/store_pb.js';

const decoder = new TextDecoder('utf-8', { ignoreBOM: true });

/** An item of the store, as it was when it was read. */
export class StoreItem {
  readonly key: string;
  readonly value: Uint8Array;
  /** Of the write that made it what it is. Revisions are log indices: they grow with each write. */
  readonly revision: number;
  /** Of the write that created it. */
  readonly createdRevision: number;
  /** Number of writes since it was created; 1 at first. */
  readonly version: number;
  /** The lease that it goes with; 0 for none. */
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
    return decoder.decode(this.value);
  }

  /** The value, read as JSON. Throws SyntaxError when it is none. */
  json(): unknown {
    return JSON.parse(this.text());
  }
}

/** What a watch tells of. */
export interface StoreChange {
  readonly kind: 'put' | 'delete';
  readonly key: string;
  readonly revision: number;
  /** The item that is there now; undefined after a delete. */
  readonly item: StoreItem | undefined;
}
