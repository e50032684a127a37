import { Deque } from '../../common/deque.js';
import {
  type DataStreamException,
  IllegalStateException,
  TimeoutIOException,
} from '../../protocol/exceptions.js';
import { NEVER, Watchdog } from '../../runtime/watchdog.js';
import { ABORT_REQUEST } from './extensions.js';
import { failureOfReply, streamFailure } from './failures.js';
import { createHead, type StreamIds, streamKey } from './packet-codec.js';
import type { ReplyReceiver, StreamChannel } from './stream-channel.js';
import type { Packet, PacketHead } from './types.js';

export interface OutgoingListener {
  /** The oldest packet without a reply was written by the server and all its successors. */
  onReply(reply: PacketHead): void;
  /** The last call: no packet gets a reply any more. */
  onFailure(error: DataStreamException): void;
}

interface SentPacket {
  readonly head: PacketHead;
  readonly data: readonly Uint8Array[];
  readonly onWritten: () => void;
  writtenMs: number;
  reply: PacketHead | undefined;
}

const ignore = (): void => undefined;

/**
 * The sending end of one stream, in a client or in a server that forwards (spec: wire-netty B9,
 * B10). Packets are pipelined once the header is acknowledged; the first failure ends the stream.
 */
export class OutgoingStream implements ReplyReceiver {
  readonly #channel: StreamChannel;
  readonly #ids: StreamIds;
  readonly #key: string;
  readonly #listener: OutgoingListener;
  readonly #timeout: Watchdog;
  readonly #unanswered = new Deque<SentPacket>();
  /** Packets that wait for the reply to the header; undefined after it. */
  #held: SentPacket[] | undefined = [];
  #state: 'open' | 'closed' | 'aborted' = 'open';
  #lastReplyMs = 0;

  /** Throws AlreadyClosedException when the channel is closed. */
  constructor(channel: StreamChannel, ids: StreamIds, listener: OutgoingListener) {
    this.#channel = channel;
    this.#ids = ids;
    this.#key = streamKey(ids);
    this.#listener = listener;
    this.#timeout = new Watchdog(
      channel.environment.runtime,
      () => this.#deadlineMs(),
      () => this.#onTimeout(),
    );
    channel.attach(this.#key, this);
  }

  /** Packets no longer wait for the reply to the header. */
  sendAhead(): void {
    this.#writeHeld();
  }

  /** Sends the header first, then data. `onWritten` is called as by `PacketConnection.send`. */
  send(head: PacketHead, data: readonly Uint8Array[], onWritten: () => void): void {
    if (this.#state !== 'open') {
      this.#channel.environment.runtime.timers.enqueue(onWritten);
      return;
    }
    const packet: SentPacket = { head, data, onWritten, writtenMs: NEVER, reply: undefined };
    this.#unanswered.push(packet);
    if (head.isHeader || this.#held === undefined) this.#write(packet);
    else this.#held.push(packet);
  }

  /**
   * Asks the servers to discard the stream, also after its close; the listener is not called again.
   * The protocol has no such packet, but a second header fails a stream at every server.
   */
  abort(): void {
    if (this.#state === 'aborted') return;
    this.#end('aborted');
    this.#channel.send(
      createHead(this.#ids, true, 0, ABORT_REQUEST.length),
      [ABORT_REQUEST],
      ignore,
    );
  }

  onReply(packet: Packet): void {
    const { head } = packet;
    const failure = head.success ? undefined : failureOfReply(this.#channel.serverId, packet);
    packet.release();
    if (failure !== undefined) {
      this.#fail(failure);
      return;
    }
    const sent = this.#match(head);
    const expected = head.isHeader ? 0 : sent?.head.dataLength;
    if (sent === undefined || head.bytesWritten !== expected) {
      const text = `unexpected reply: ${head.bytesWritten} bytes written at offset ${head.offset}`;
      this.#fail(new IllegalStateException(text));
      return;
    }
    sent.reply = head;
    this.#lastReplyMs = this.#channel.environment.runtime.clock.nowMs();
    if (head.isHeader) this.#writeHeld();
    this.#deliver();
  }

  onLost(error: Error): void {
    this.#end('aborted');
    this.#listener.onFailure(streamFailure(this.#channel.serverId, error));
  }

  /** Empty packets share an offset with the next one: the oldest without a reply is meant. */
  #match({ isHeader, offset }: PacketHead): SentPacket | undefined {
    for (let i = 0; i < this.#unanswered.length; i++) {
      const sent = this.#unanswered.at(i);
      if (sent === undefined || sent.reply !== undefined) continue;
      if (sent.head.isHeader === isHeader && sent.head.offset === offset) return sent;
    }
    return undefined;
  }

  #deliver(): void {
    while (this.#state === 'open') {
      const oldest = this.#unanswered.at(0);
      if (oldest?.reply === undefined) break;
      this.#unanswered.shift();
      if (oldest.head.close && !oldest.head.isHeader) this.#end('closed');
      this.#listener.onReply(oldest.reply);
    }
    this.#timeout.arm();
  }

  #writeHeld(): void {
    const held = this.#held ?? [];
    this.#held = undefined;
    for (const packet of held) this.#write(packet);
  }

  #write(packet: SentPacket): void {
    this.#channel.expectReply();
    this.#channel.send(packet.head, packet.data, () => {
      packet.writtenMs = this.#channel.environment.runtime.clock.nowMs();
      this.#timeout.arm();
      packet.onWritten();
    });
  }

  #limitMs(): number {
    const { requestTimeoutMs } = this.#channel.environment.settings;
    return this.#unanswered.at(0)?.head.close === true ? 2 * requestTimeoutMs : requestTimeoutMs;
  }

  /** A packet's time starts when it is written and its predecessor is answered. */
  #deadlineMs(): number {
    const writtenMs = this.#unanswered.at(0)?.writtenMs ?? NEVER;
    return Math.max(writtenMs, this.#lastReplyMs) + this.#limitMs();
  }

  #onTimeout(): void {
    const offset = this.#unanswered.at(0)?.head.offset;
    const text = `no reply within ${this.#limitMs()} ms to the packet at offset ${offset}`;
    this.#fail(new TimeoutIOException(text));
  }

  #fail(error: Error): void {
    this.abort();
    this.#channel.suspect(error);
    this.#listener.onFailure(streamFailure(this.#channel.serverId, error));
  }

  #end(state: 'closed' | 'aborted'): void {
    this.#state = state;
    this.#timeout.cancel();
    this.#channel.detach(this.#key, this);
    this.#unanswered.takeFrom(0);
    const { timers } = this.#channel.environment.runtime;
    for (const { onWritten } of this.#held?.splice(0) ?? []) timers.enqueue(onWritten);
  }
}
