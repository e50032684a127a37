import { create, toBinary } from '@bufbuild/protobuf';
import { type Change, QueryResultSchema } from './gen/store_pb.js';

/**
 * Answers to watches. However many ask for a change, it is encoded once: many may wait for the same
 * one.
 */
export class ChangeAnswers {
  readonly #encoded = new WeakMap<Change, Uint8Array>();

  /** The bytes of a QueryResult with these changes. */
  answer(revision: number, changes: readonly Change[]): Uint8Array {
    const head = toBinary(QueryResultSchema, create(QueryResultSchema, { revision }));
    // Messages behind one another are one message, whose lists are joined.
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
