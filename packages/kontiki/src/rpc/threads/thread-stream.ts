import type { Timers } from '../../common/runtime.js';
import type { ConnectionError } from '../grpc/errors.js';
import { FRAME_HEAD_BYTES } from '../grpc/frame-encoder.js';
import { localStatus } from '../grpc/status.js';
import { messageBytes } from '../message-bytes.js';
import {
  type OutgoingMessage,
  type RpcStatus,
  type RpcStream,
  StatusCode,
  type StreamListener,
  type TransportLimits,
} from '../transport.js';
import { MessageSender } from './outbox.js';
import { unpackStatus } from './packed-errors.js';
import type { PacketReader } from './packets.js';
import {
  creditOf,
  creditWindowBytes,
  FromThread,
  type FromThreadRecord,
  type LargePart,
  ToThread,
  type ToThreadRecord,
} from './protocol.js';
import { PACKED_BYTES, type ThreadEnd, type ThreadLink } from './thread-link.js';

/** An item queued while the stream is paused: a message, or an event that follows messages. */
type Held = Uint8Array | 'asked' | 'half-close' | RpcStatus;

/**
 * The main thread's half of a stream whose socket is in an event-loop thread. Both directions are
 * bounded: `send` counts unwritten bytes, and the thread stops reading when too much of what it
 * handed over is unconsumed.
 */
export abstract class ThreadStream implements RpcStream, ThreadEnd {
  protected readonly link: ThreadLink;
  readonly #timers: Timers;
  readonly #limits: TransportLimits;
  readonly #sender: MessageSender<ToThreadRecord>;
  readonly #id: number;
  #listener: StreamListener | undefined;
  #bufferedBytes = 0;
  #isFull = false;
  #isPaused = false;
  #held: Held[] = [];

  constructor(link: ThreadLink, limits: TransportLimits, timers: Timers, id?: number) {
    this.link = link;
    this.#limits = limits;
    this.#timers = timers;
    this.#id = link.addStream(this, id);
    this.#sender = new MessageSender(link.outbox, (sizes) => [ToThread.MESSAGES, this.#id, sizes]);
  }

  get bufferedBytes(): number {
    return this.#bufferedBytes;
  }

  send(message: OutgoingMessage): boolean {
    if (!this.canSend) return true;
    const size = messageBytes(message);
    const limit = this.#limits.maxOutboundMessageBytes;
    if (size > limit) {
      const text = `message of ${size} bytes is larger than the sending limit of ${limit}`;
      this.failSending(localStatus(StatusCode.RESOURCE_EXHAUSTED, text));
      return true;
    }
    if (size > PACKED_BYTES) this.#sendLarge(message);
    else this.#sender.send(message, size);
    this.#bufferedBytes += size + FRAME_HEAD_BYTES;
    if (this.#bufferedBytes <= this.#limits.sendBufferBytes) return true;
    this.#isFull = true;
    return false;
  }

  /** Whether `send` keeps the loan of this part of a message until it is written. */
  retains(_part: Uint8Array): boolean {
    return false;
  }

  pause(): void {
    this.#isPaused = true;
  }

  /** Resumes delivery asynchronously. */
  resume(): void {
    if (!this.#isPaused) return;
    this.#isPaused = false;
    this.#timers.enqueue(() => this.#deliverHeld());
  }

  receive(record: FromThreadRecord, messages: PacketReader): void {
    switch (record[0]) {
      case FromThread.MESSAGES:
        for (const size of record[2]) this.#take(messages.take(size));
        break;
      case FromThread.LENT:
        this.#take(new Uint8Array(record[2], 0, record[3]));
        break;
      case FromThread.WRITTEN:
        this.#onWritten(record[2]);
        break;
      case FromThread.ASKED:
        this.#take('asked');
        break;
      case FromThread.HALF_CLOSED:
        this.#take('half-close');
        break;
      case FromThread.MOVE_REQUESTED:
        this.#guard((listener) => listener.onMoveRequested?.());
        break;
      case FromThread.ENDED:
        this.#onEnded(unpackStatus(record[2]));
        break;
      default:
    }
  }

  onThreadLost(error: ConnectionError): void {
    this.finish(localStatus(StatusCode.UNAVAILABLE, error.message, error));
  }

  protected get id(): number {
    return this.#id;
  }

  protected get isOver(): boolean {
    return this.#listener === undefined;
  }

  /** Sets the listener for all further events; undefined detaches the stream. */
  protected setListener(listener: StreamListener | undefined): void {
    this.#listener = listener;
    if (listener !== undefined) return;
    this.#held = [];
    this.link.removeStream(this.#id);
  }

  protected abstract get canSend(): boolean;

  /** Whether the stream ended prematurely, which makes undelivered messages useless. */
  protected abstract isBroken(status: RpcStatus): boolean;

  /** A message cannot be sent: ends the stream and notifies the listener asynchronously. */
  protected abstract failSending(status: RpcStatus): void;

  /** The listener threw. */
  protected abstract failListener(thrown: unknown): void;

  /** Delivers the final event to the listener. */
  protected finish(status: RpcStatus): void {
    const listener = this.#listener;
    this.setListener(undefined);
    if (listener !== undefined) this.notifyEnd(listener, status);
  }

  protected finishLater(status: RpcStatus): void {
    const listener = this.#listener;
    this.setListener(undefined);
    if (listener !== undefined) this.#timers.enqueue(() => this.notifyEnd(listener, status));
  }

  protected notifyEnd(listener: StreamListener, status: RpcStatus): void {
    listener.onEnd(status);
  }

  /** Posts a record after all messages sent so far and before later ones. */
  protected post(record: ToThreadRecord): void {
    this.#sender.separate();
    this.link.outbox.add(record);
  }

  #sendLarge(message: OutgoingMessage): void {
    const parts = message instanceof Uint8Array ? [message] : message;
    const largeParts = parts.map((part): LargePart => {
      if (part.buffer instanceof SharedArrayBuffer && !this.retains(part)) return part;
      // Cloning a view would clone its whole underlying buffer.
      if (part.length <= PACKED_BYTES) return new Uint8Array(part);
      const { id, memory, offset } = this.link.lease(part);
      return [id, memory, part.length, offset];
    });
    this.post([ToThread.LARGE, this.#id, largeParts]);
  }

  #onWritten(byteCount: number): void {
    this.#bufferedBytes -= byteCount;
    if (!this.#isFull || this.#bufferedBytes > this.#limits.sendBufferBytes) return;
    this.#isFull = false;
    if (this.canSend) this.#guard((listener) => listener.onDrain?.());
  }

  #take(item: Held): void {
    if (this.isOver) return;
    if (this.#isPaused || this.#held.length > 0) this.#held.push(item);
    else this.#deliver(item);
  }

  /**
   * Messages that arrived before a graceful end are delivered first. A broken stream drops them,
   * because its consumer may never resume.
   */
  #onEnded(status: RpcStatus): void {
    if (this.#held.length > 0 && !this.isBroken(status)) this.#held.push(status);
    else this.finish(status);
  }

  #deliverHeld(): void {
    let next = 0;
    while (!this.#isPaused && next < this.#held.length && !this.isOver) {
      const item = this.#held[next++];
      if (item !== undefined) this.#deliver(item);
    }
    this.#held.splice(0, next);
  }

  #deliver(item: Held): void {
    if (item instanceof Uint8Array) {
      this.#guard((listener) => listener.onMessage(item));
      if (this.isOver) return;
      const enoughBytes = creditWindowBytes(this.#limits) / 4;
      this.link.outbox.tally([ToThread.CONSUMED, this.#id, creditOf(item.length)], enoughBytes);
    } else if (item === 'half-close') this.#guard((listener) => listener.onHalfClose?.());
    else if (item === 'asked') this.link.outbox.add([ToThread.READY, this.#id]);
    else this.finish(item);
  }

  #guard(callback: (listener: StreamListener) => void): void {
    const listener = this.#listener;
    if (listener === undefined) return;
    try {
      callback(listener);
    } catch (error) {
      this.failListener(error);
    }
  }
}
