import { Deque } from '../../common/deque.js';
import { copyInto } from '../../runtime/copy-into.js';
import { messageBytes } from '../message-bytes.js';
import type { OutgoingMessage } from '../transport.js';
import { encodeFrame, encodeHead, FRAME_HEAD_BYTES } from './frame-encoder.js';
import type { DataSource } from './http2/stream.js';

/** Write progress of a stream, for a thread that lends its buffers. */
export interface WriteListener {
  /**
   * Another `byteCount` bytes of whole messages, including frame headers, were handed to the
   * socket, so their buffers are free again.
   */
  onWritten?(byteCount: number): void;
  /**
   * Server side, even after a local `end`: the stream is gone and reads no sent buffer any more.
   * A client stream is gone with its `onEnd`.
   */
  onGone?(): void;
}

export interface FrameWriterOptions {
  /** The high-water mark, in bytes, above which `send` returns false. */
  readonly sendBufferBytes: number;
  /** Called when the buffer fell below the mark after `send` returned false. */
  readonly onDrain: () => void;
  readonly onWritten?: (byteCount: number) => void;
}

/** The sending half of a stream: holds messages until the connection takes their frames. */
export class FrameWriter implements DataSource {
  readonly #options: FrameWriterOptions;
  readonly #queue = new Deque<OutgoingMessage>();
  #readyBytes = 0;
  #bufferedBytes = 0;
  /** The size of the messages that were completely taken since the last `afterWrite`. */
  #takenBytes = 0;
  /** What is left of a message that was taken in part, in reverse order, and its whole size. */
  #rest: Uint8Array[] = [];
  #restOfBytes = 0;
  #isFull = false;
  #isStopped = false;

  constructor(options: FrameWriterOptions) {
    this.#options = options;
  }

  /** The size of the messages that are not completely written, including frame headers. */
  get bufferedBytes(): number {
    return this.#bufferedBytes;
  }

  get readyBytes(): number {
    return this.#readyBytes;
  }

  /** Queues one message. Returns false when the buffer is above the high-water mark. */
  send(message: OutgoingMessage): boolean {
    if (this.#isStopped) return true;
    const size = messageBytes(message) + FRAME_HEAD_BYTES;
    this.#queue.push(message);
    this.#readyBytes += size;
    this.#bufferedBytes += size;
    if (this.#bufferedBytes <= this.#options.sendBufferBytes) return true;
    this.#isFull = true;
    return false;
  }

  /** Drops everything. */
  stop(): void {
    this.#isStopped = true;
    this.#queue.takeFrom(0);
    this.#rest = [];
    this.#readyBytes = 0;
    this.#bufferedBytes = 0;
    this.#takenBytes = 0;
  }

  take(target: Buffer, start: number, count: number): void {
    const end = start + count;
    this.#readyBytes -= count;
    let at = this.#takeRest(target, start, end);
    while (at < end) {
      const message = this.#queue.shift() as OutgoingMessage;
      const length = messageBytes(message);
      const size = length + FRAME_HEAD_BYTES;
      if (at + size <= end) {
        at = encodeFrame(target, at, message);
        this.#takenBytes += size;
        continue;
      }
      const parts = message instanceof Uint8Array ? [message] : message;
      this.#rest = [encodeHead(length), ...parts].filter((part) => part.length > 0).reverse();
      this.#restOfBytes = size;
      at = this.#takeRest(target, at, end);
    }
  }

  afterWrite(): void {
    const count = this.#takenBytes;
    if (count === 0) return;
    this.#takenBytes = 0;
    this.#bufferedBytes -= count;
    this.#options.onWritten?.(count);
    if (!this.#isFull || this.#bufferedBytes > this.#options.sendBufferBytes) return;
    this.#isFull = false;
    this.#options.onDrain();
  }

  #takeRest(target: Buffer, start: number, end: number): number {
    const rest = this.#rest;
    let at = start;
    while (at < end && rest.length > 0) {
      let part = rest.pop() as Uint8Array;
      if (part.length > end - at) {
        rest.push(part.subarray(end - at));
        part = part.subarray(0, end - at);
      }
      copyInto(target, at, part);
      at += part.length;
      if (rest.length === 0) this.#takenBytes += this.#restOfBytes;
    }
    return at;
  }
}
