import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import { messageOf } from '../../common/errors.js';
import { RaftIOException, ResourceUnavailableException } from '../../protocol/exceptions.js';
import type { FileDataStore } from './data-store.js';
import type { FileVersion } from './file-version.js';
import {
  ReadReplyProtoSchema,
  type ReadRequestProto,
  ReadRequestProtoSchema,
} from './gen/filestore_pb.js';
import { normalizePath } from './paths.js';
import { refusal } from './proposals.js';

/** The maximum number of bytes that one read returns. */
export const READ_BYTES_MAX = 64 * 1024 * 1024;
const CHUNK_BYTES = 1024 * 1024;
/** The maximum number of waiting watches. */
const WATCHES_MAX = 10_000;

const encoder = new TextEncoder();
const decoder = new TextDecoder();

/**
 * Queries of the file store: reads of applied bytes, and watches for a file's creation (spec:
 * examples 5.3).
 */
export class FileQueries {
  readonly #store: FileDataStore;
  readonly #watches = new Map<string, (() => void)[]>();
  #watchCount = 0;

  constructor(store: FileDataStore) {
    this.#store = store;
  }

  /**
   * Handles a ReadRequestProto and returns a ReadReplyProto. Rejects with a StateMachineException,
   * because clients would retry any other error forever.
   */
  async answer(message: Uint8Array): Promise<Uint8Array> {
    try {
      return await this.#answer(message);
    } catch (error) {
      throw refusal(messageOf(error), error);
    }
  }

  async #answer(message: Uint8Array): Promise<Uint8Array> {
    const request = fromBinary(ReadRequestProtoSchema, message);
    const path = normalizePath(decoder.decode(request.path), this.#store.root);
    if (request.isWatch) return this.#watch(path);
    return this.#read(path, request);
  }

  /** Replies to the watches of a file that has been created. */
  created(path: string): void {
    const waiting = this.#watches.get(path);
    if (waiting === undefined) return;
    this.#watches.delete(path);
    this.#watchCount -= waiting.length;
    for (const done of waiting) done();
  }

  #watch(path: string): Promise<Uint8Array> {
    const resolvedPath = encoder.encode(path);
    const reply = toBinary(ReadReplyProtoSchema, create(ReadReplyProtoSchema, { resolvedPath }));
    if (this.#store.table.applied(path) !== undefined) return Promise.resolve(reply);
    if (this.#watchCount >= WATCHES_MAX) {
      throw new ResourceUnavailableException(`${WATCHES_MAX} watches for files wait already`);
    }
    this.#watchCount++;
    return new Promise((resolve) => {
      const waiting = this.#watches.get(path) ?? [];
      waiting.push(() => resolve(reply));
      this.#watches.set(path, waiting);
    });
  }

  /** Answers a ReadRequestProto with the bytes themselves, for a read-only stream. */
  async *stream(message: Uint8Array): AsyncGenerator<Uint8Array> {
    const request = fromBinary(ReadRequestProtoSchema, message);
    if (request.isWatch) throw new RaftIOException('a watch cannot be streamed');
    const path = normalizePath(decoder.decode(request.path), this.#store.root);
    const version = this.#versionFor(path, request);
    const end = Number(request.offset + request.length);
    for (let offset = Number(request.offset); offset < end; offset += CHUNK_BYTES) {
      yield await version.read(offset, Math.min(CHUNK_BYTES, end - offset));
    }
  }

  /** Throws unless the file has the requested range. */
  #versionFor(path: string, request: ReadRequestProto): FileVersion {
    const version = this.#store.table.applied(path);
    if (version === undefined) throw new RaftIOException(`File ${path} not found`);
    const offset = Number(request.offset);
    const length = Number(request.length);
    if (offset + length > version.sizeBytes) {
      throw new RaftIOException(
        `Failed to read Committed: offset (=${offset}) + length (=${length}) > ` +
          `size (=${version.sizeBytes}), path=${path}`,
      );
    }
    return version;
  }

  async #read(path: string, request: ReadRequestProto): Promise<Uint8Array> {
    const length = Math.min(Number(request.length), READ_BYTES_MAX);
    const data = await this.#versionFor(path, request).read(Number(request.offset), length);
    const resolvedPath = encoder.encode(path);
    const reply = create(ReadReplyProtoSchema, { resolvedPath, offset: request.offset, data });
    return toBinary(ReadReplyProtoSchema, reply);
  }
}
