import { toError } from '../../common/errors.js';
import type { RaftClientReply } from '../../protocol/requests.js';
import { streamFailure } from '../../rpc/datastream/failures.js';
import { createHead } from '../../rpc/datastream/packet-codec.js';
import type { PacketConnection, PacketHead } from '../../rpc/datastream/types.js';
import type { DataStreamSource } from '../../statemachine/stream-api.js';
import type { RunCall } from './local-stream.js';
import { type ReplyIds, replyOf, sendReply } from './replies.js';
import type { StreamEnvironment } from './types.js';

/** Larger chunks are sent in several packets. */
const PACKET_BYTES = 1024 * 1024;

/** A source, and how to call it. */
export interface Transfer {
  open(): DataStreamSource;
  readonly run: RunCall;
  /** Aborts when the source must not be used any more. */
  readonly signal: AbortSignal | undefined;
}

/** The sending end of a read-only stream (spec: wire-netty B14). */
export class ReadSender {
  readonly #connection: PacketConnection;
  readonly #header: PacketHead;
  readonly #ids: ReplyIds;
  readonly #environment: StreamEnvironment;
  #offset = 0;
  #stopReason: Error | undefined;
  #isWriting = false;

  constructor(
    connection: PacketConnection,
    header: PacketHead,
    ids: ReplyIds,
    environment: StreamEnvironment,
  ) {
    this.#connection = connection;
    this.#header = header;
    this.#ids = ids;
    this.#environment = environment;
  }

  /** Has `transfer` reject, also while it waits for the reader. */
  stop(reason: Error): void {
    this.#stopReason ??= reason;
    // Ends the write. Until that is reported, an I/O thread may still read the source's chunk.
    if (this.#isWriting) this.#connection.destroy(reason);
  }

  /**
   * Sends all chunks, each after the previous one is written. Rejects with what the source throws.
   */
  async transfer({ open, run, signal }: Transfer): Promise<void> {
    signal?.throwIfAborted();
    const source = open();
    const chunks =
      Symbol.asyncIterator in source ? source[Symbol.asyncIterator]() : source[Symbol.iterator]();
    const onAbort = (): void => this.stop(toError(signal?.reason));
    signal?.addEventListener('abort', onAbort);
    try {
      for (;;) {
        const next = await this.#environment.limitRequests(() => {
          if (this.#stopReason !== undefined) return Promise.reject(this.#stopReason);
          return run('read', () => chunks.next());
        });
        if (next.done === true) return;
        await this.#sendChunk(next.value);
      }
    } finally {
      signal?.removeEventListener('abort', onAbort);
      await run('read', () => chunks.return?.());
    }
  }

  /** Sends the terminal packet. Resolves when it is written. */
  finish(reply: RaftClientReply = replyOf(this.#ids)): Promise<void> {
    return new Promise((resolve) => sendReply(this.#connection, this.#header, reply, resolve));
  }

  fail(thrown: unknown): Promise<void> {
    return this.finish(replyOf(this.#ids, streamFailure(this.#environment.selfId, thrown)));
  }

  async #sendChunk(chunk: unknown): Promise<void> {
    if (!(chunk instanceof Uint8Array)) throw new TypeError('a chunk must be a Uint8Array');
    for (let start = 0; start < chunk.length; start += PACKET_BYTES) {
      if (this.#stopReason !== undefined) throw this.#stopReason;
      const data = chunk.subarray(start, start + PACKET_BYTES);
      const head = createHead(this.#header, false, this.#offset, data.length);
      head.success = true;
      head.bytesWritten = data.length;
      this.#offset += data.length;
      this.#isWriting = true;
      await new Promise<void>((resolve) => this.#connection.send(head, [data], resolve));
      this.#isWriting = false;
    }
  }
}
