import type { Readable } from 'node:stream';
import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import type {
  DataStreamOptions,
  DataStreamOutput,
  RaftClient,
  ReadStreamOptions,
} from '../../client/index.js';
import { InvalidArgumentError } from '../../common/errors.js';
import { RaftIOException } from '../../protocol/exceptions.js';
import type { RaftPeerId } from '../../protocol/ids.js';
import {
  DeleteRequestProtoSchema,
  FileStoreRequestProtoSchema,
  type ReadReplyProto,
  ReadReplyProtoSchema,
  ReadRequestProtoSchema,
  WriteReplyProtoSchema,
} from './gen/filestore_pb.js';
import { encodeStreamHeader, encodeWrite, layOutWrite } from './messages.js';

/**
 * Flags of a write. `close` marks the last write of a file. `sync` only affects Ratis servers;
 * Kontiki servers always sync.
 */
export interface WriteFlags {
  readonly close?: boolean;
  readonly sync?: boolean;
}

/** The reply to a write. */
export interface WriteAnswer {
  /** Bytes written. */
  readonly length: number;
  /** The server that replied. */
  readonly serverId: RaftPeerId;
}

/** The result of a read. */
export interface FileRead {
  readonly resolvedPath: string;
  readonly offset: number;
  /** May be shorter than asked for. */
  readonly data: Uint8Array;
}

/** A file store client on top of a RaftClient. Every call rejects with the reply's exception. */
export class FileStoreClient {
  readonly #client: RaftClient;

  constructor(client: RaftClient) {
    this.#client = client;
  }

  /**
   * Writes `data` at `offset`, in order with this client's other writes. Returns the byte count.
   */
  async write(
    path: string,
    offset: number,
    data: Uint8Array,
    flags: WriteFlags = {},
  ): Promise<number> {
    return (await this.send(encodeWrite(path, offset, data, flags))).length;
  }

  /** Like `write`, but `fill` writes the data directly into the message, which saves a copy. */
  async writeWith(
    path: string,
    place: { readonly offset: number; readonly length: number },
    fill: (data: Uint8Array) => Promise<void> | void,
    flags: WriteFlags = {},
  ): Promise<number> {
    const { message, data } = layOutWrite(path, { ...place, ...flags });
    await fill(data);
    return (await this.send(message)).length;
  }

  /** Sends a message that `layOutWrite` or `encodeWrite` made. */
  async send(message: Uint8Array): Promise<WriteAnswer> {
    const reply = await this.#client.async().send(message);
    const bytes = reply.message;
    if (bytes === undefined) throw new RaftIOException('the reply to a write is empty');
    const length = Number(fromBinary(WriteReplyProtoSchema, bytes).length);
    return { length, serverId: reply.serverId };
  }

  /** A data stream that makes the file `path` of exactly `sizeBytes`, or replaces it. */
  createWriteStream(
    path: string,
    sizeBytes: number,
    options?: DataStreamOptions,
  ): DataStreamOutput {
    return this.#client.dataStream().stream(encodeStreamHeader(path, sizeBytes), options);
  }

  /** Exactly `length` bytes at `offset`, as a read-only data stream. */
  createReadStream(
    path: string,
    { offset = 0, length }: { readonly offset?: number; readonly length: number },
    options?: ReadStreamOptions,
  ): Readable {
    const fields = { path: utf8(path), offset: BigInt(offset), length: BigInt(length) };
    const message = toBinary(ReadRequestProtoSchema, create(ReadRequestProtoSchema, fields));
    return this.#client.dataStream().streamReadOnly(message, options);
  }

  /** Reads up to `length` bytes at `offset`, with a linearizable read. */
  async read(path: string, offset: number, length: number): Promise<FileRead> {
    const request = create(ReadRequestProtoSchema, {
      path: utf8(path),
      offset: BigInt(offset),
      length: BigInt(length),
    });
    const message = toBinary(ReadRequestProtoSchema, request);
    const reply = await this.#client.io().sendReadOnly(message);
    const { resolvedPath, offset: at, data } = decodeRead(reply.message);
    return { resolvedPath: text(resolvedPath), offset: Number(at), data };
  }

  /** Resolves with the resolved path once the file exists. */
  async watch(path: string, signal?: AbortSignal): Promise<string> {
    const request = create(ReadRequestProtoSchema, { path: utf8(path), isWatch: true });
    const message = toBinary(ReadRequestProtoSchema, request);
    const options = signal === undefined ? {} : { signal };
    const reply = await this.#client.async().sendReadOnlyUnordered(message, options);
    return text(decodeRead(reply.message).resolvedPath);
  }

  /** Deletes a file, in order with this client's writes. */
  async delete(path: string): Promise<void> {
    const request = create(FileStoreRequestProtoSchema, {
      Request: {
        case: 'delete',
        value: create(DeleteRequestProtoSchema, { path: utf8(path) }),
      },
    });
    await this.#client.async().send(toBinary(FileStoreRequestProtoSchema, request));
  }

  /**
   * Yields the whole file in chunks, in order, with up to `inFlight` concurrent reads. `sizeBytes`
   * must not exceed the file's size.
   */
  async *readAll(
    path: string,
    sizeBytes: number,
    options: { readonly pieceBytes: number; readonly inFlight: number },
  ): AsyncGenerator<Uint8Array> {
    const { pieceBytes, inFlight } = options;
    if (pieceBytes < 1 || inFlight < 1) {
      throw new InvalidArgumentError('pieceBytes and inFlight must be at least 1');
    }
    const ahead: Promise<Uint8Array>[] = [];
    let next = 0;
    for (;;) {
      for (; ahead.length < inFlight && next < sizeBytes; next += pieceBytes) {
        const piece = this.#readExactly(path, next, Math.min(pieceBytes, sizeBytes - next));
        // A failure surfaces when this chunk is awaited.
        piece.catch(() => undefined);
        ahead.push(piece);
      }
      const first = ahead.shift();
      if (first === undefined) return;
      yield await first;
    }
  }

  /** Servers may return less than was asked for. */
  async #readExactly(path: string, offset: number, length: number): Promise<Uint8Array> {
    const first = (await this.read(path, offset, length)).data;
    if (first.length === length) return first;
    const whole = new Uint8Array(length);
    whole.set(first);
    for (let count = first.length; count < length; ) {
      const { data } = await this.read(path, offset + count, length - count);
      if (data.length === 0) throw new RaftIOException(`${path} ends at ${offset + count}`);
      whole.set(data, count);
      count += data.length;
    }
    return whole;
  }
}

function decodeRead(message: Uint8Array | undefined): ReadReplyProto {
  if (message === undefined) throw new RaftIOException('the reply to a read is empty');
  return fromBinary(ReadReplyProtoSchema, message);
}

function utf8(value: string): Uint8Array {
  return new TextEncoder().encode(value);
}

function text(bytes: Uint8Array): string {
  return new TextDecoder().decode(bytes);
}
