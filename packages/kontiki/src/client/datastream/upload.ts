import { Deque } from '../../common/deque.js';
import { InvalidArgumentError } from '../../common/errors.js';
import { DataStreamException } from '../../protocol/exceptions.js';
import type { RaftClientReply } from '../../protocol/requests.js';
import { OutgoingStream } from '../../rpc/datastream/outgoing-stream.js';
import {
  createHead,
  decodeCommitInfos,
  type StreamIds,
} from '../../rpc/datastream/packet-codec.js';
import type { StreamChannel } from '../../rpc/datastream/stream-channel.js';
import type { PacketHead } from '../../rpc/datastream/types.js';
import { createDeferred } from '../../runtime/deferred.js';
import type { ExplicitPacket } from './data-stream-output.js';
import type { PacketWindow } from './packet-window.js';

export interface UploadOptions {
  readonly channel: StreamChannel;
  readonly window: PacketWindow;
  readonly ids: StreamIds;
  /** The serialized request that opens the stream. */
  readonly header: Uint8Array;
  readonly syncOnClose: boolean;
  /** See `DataStreamOptions`. */
  readonly sendsAhead?: boolean | undefined;
  /** Packets are held back until this many wait, or this many bytes. */
  readonly flushCount: number;
  readonly flushBytes: number;
  /** Has the leader log the stream; undefined to leave that to the application. */
  readonly commit: ((signal: AbortSignal) => Promise<RaftClientReply>) | undefined;
  onFailure(error: Error): void;
  /** It has finished, or failed. */
  onEnd(): void;
}

interface QueuedPacket {
  readonly head: PacketHead;
  readonly data: readonly Uint8Array[];
  readonly onWritten: () => void;
  readonly reply: ExplicitPacket['reply'] | undefined;
}

const ignore = (): void => undefined;

/** One stream of a client, from its header to its commit (spec: wire-netty B9, B12). */
export class Upload {
  bytesAcknowledged = 0;
  readonly #options: UploadOptions;
  readonly #stream: OutgoingStream;
  /** Packets that wait for a permit; the last `#heldCount` of them for a flush, too. */
  readonly #queue = new Deque<QueuedPacket>();
  readonly #unanswered = new Deque<QueuedPacket>();
  readonly #closed = createDeferred();
  readonly #controller = new AbortController();
  #heldCount = 0;
  #heldBytes = 0;
  #offset = 0;
  #state: 'open' | 'closing' | 'committing' | 'ended' = 'open';

  constructor(options: UploadOptions) {
    this.#options = options;
    const { channel, ids, header } = options;
    this.#stream = new OutgoingStream(channel, ids, {
      onReply: (reply) => this.#onReply(reply),
      onFailure: (error) => this.fail(error),
    });
    if (options.sendsAhead === true) this.#stream.sendAhead();
    const head = createHead(ids, true, 0, header.length);
    this.#queue.push({ head, data: [header], onWritten: ignore, reply: undefined });
    this.#pump();
  }

  get packetBytesMax(): number {
    return this.#options.channel.environment.settings.packetBytesMax;
  }

  /** Queues one data packet. `onWritten` is called when `data` is no longer needed. */
  send(
    data: readonly Uint8Array[],
    length: number,
    explicit: Partial<ExplicitPacket> | undefined,
    onWritten: () => void,
  ): void {
    const { ids, syncOnClose, flushCount, flushBytes } = this.#options;
    if (length > this.packetBytesMax) {
      const text = `a packet of ${length} bytes exceeds kontiki.datastream.packet.size.max`;
      this.fail(new InvalidArgumentError(`${text} (${this.packetBytesMax}): split it`));
    }
    if (this.#state !== 'open') {
      explicit?.reply?.reject(this.#controller.signal.reason);
      onWritten();
      return;
    }
    const head = createHead(ids, false, this.#offset, length);
    head.close = explicit?.close === true;
    head.sync = explicit?.sync ?? (head.close && syncOnClose);
    this.#offset += length;
    if (head.close) this.#state = 'closing';
    this.#heldBytes += length;
    if (explicit === undefined && ++this.#heldCount < flushCount && this.#heldBytes < flushBytes) {
      // A copy, because the writer must go on for the flush to come.
      this.#queue.push({ head, data: [Buffer.concat(data)], onWritten: ignore, reply: undefined });
      onWritten();
      return;
    }
    this.#heldCount = 0;
    this.#heldBytes = 0;
    this.#queue.push({ head, data, onWritten, reply: explicit?.reply });
    this.#pump();
  }

  /** Closes the stream, if no packet has, and commits it. */
  async finish(): Promise<RaftClientReply | undefined> {
    if (this.#state === 'open') this.send([], 0, { close: true }, ignore);
    await this.#closed.promise;
    const { signal } = this.#controller;
    signal.throwIfAborted();
    this.#state = 'committing';
    try {
      return await this.#options.commit?.(signal);
    } catch (error) {
      // The leader lacks the stream, so no entry will come. Linked copies ignore the abort.
      if (error instanceof DataStreamException) this.#stream.abort();
      throw error;
    } finally {
      this.#end();
    }
  }

  fail(error: Error): void {
    if (this.#state === 'ended') return;
    // The owner first, so that writes end with the error.
    this.#options.onFailure(error);
    this.abort(error);
  }

  abort(reason: Error): void {
    if (this.#state === 'ended') return;
    if (this.#state !== 'committing') this.#stream.abort();
    this.#end();
    this.#controller.abort(reason);
    this.#closed.reject(reason);
    const unanswered = this.#unanswered.takeFrom(0);
    const unsent = this.#queue.takeFrom(0);
    for (const { reply } of [...unanswered, ...unsent]) reply?.reject(reason);
    for (const { onWritten } of unsent) onWritten();
    this.#options.window.release(unanswered.length);
  }

  #end(): void {
    this.#state = 'ended';
    this.#options.onEnd();
  }

  readonly #pump = (): void => {
    while (this.#queue.length > this.#heldCount && this.#options.window.tryAcquire(this.#pump)) {
      const packet = this.#queue.shift() as QueuedPacket;
      this.#unanswered.push(packet);
      this.#stream.send(packet.head, packet.data, packet.onWritten);
    }
  };

  #onReply({ bytesWritten, commitInfos }: PacketHead): void {
    const packet = this.#unanswered.shift();
    this.bytesAcknowledged += bytesWritten;
    packet?.reply?.resolve({
      bytesWritten,
      get commitInfos() {
        return decodeCommitInfos(commitInfos);
      },
    });
    if (packet?.head.close === true) this.#closed.resolve();
    this.#options.window.release(1);
  }
}
