import { create, type MessageInitShape, toBinary } from '@bufbuild/protobuf';
import { type Change, QueryResultSchema } from './gen/store_pb.js';

/** The fields of a reply besides its changes. */
export type ReplyHead = Omit<MessageInitShape<typeof QueryResultSchema>, '$typeName' | '$unknown'>;

/** Encodes watch replies. Each change is encoded once, however many watches receive it. */
export class ChangeReplies {
  readonly #encoded = new WeakMap<Change, Uint8Array>();

  /** The bytes of a QueryResult with these changes. */
  encode(fields: ReplyHead, changes: readonly Change[]): Uint8Array {
    const head = toBinary(QueryResultSchema, create(QueryResultSchema, fields));
    // Concatenated protobuf messages parse as one, with their repeated fields joined.
    return Buffer.concat([head, ...changes.map((change) => this.#bytesOf(change))]);
  }

  #bytesOf(change: Change): Uint8Array {
    const known = this.#encoded.get(change);
    if (known !== undefined) return known;
    const bytes = toBinary(QueryResultSchema, create(QueryResultSchema, { changes: [change] }));
    this.#encoded.set(change, bytes);
    return bytes;
  }
}
