import type { Writable } from 'node:stream';
import type { Timers } from '../../common/runtime.js';
import { messageBytes } from '../message-bytes.js';
import type { OutgoingMessage } from '../transport.js';
import { encodeFrames, encodeHead, FRAME_HEAD_BYTES } from './frame-encoder.js';
import type { WindowShare } from './window-share.js';

/**
 * Messages are joined into one write up to this size; a larger message goes alone, and is not
 * copied.
 */
const JOINED_WRITE_BYTES = 64 * 1_024;

/** Writes handed to Node at a time: the second one is ready when the first is done. */
const WRITES_IN_FLIGHT = 2;

/** Write progress of a stream, for a thread that lends its buffers. */
export interface WriteListener {
  /** Client side: the stream has a connection. Until then, no sent buffer has been read. */
  onAttached?(): void;
  /**
   * Another `byteCount` sent bytes, including frame headers, were handed to the operating system,
   * so their buffers are free again. Not called for the last small messages before the end.
   */
  onWritten?(byteCount: number): void;
  /**
   * Server side, even after a local `end`: the stream is gone and `onWritten` is no longer called.
   * A client stream is gone with its `onEnd`.
   */
  onGone?(): void;
}

export interface FrameWriterOptions {
  readonly timers: Timers;
  /** The high-water mark, in bytes, above which `send` returns false. */
  readonly sendBufferBytes: number;
  /** Called when the buffer fell below the mark after `send` returned false. */
  readonly onDrain: () => void;
  readonly onWritten?: (byteCount: number) => void;
}

/**
 * The sending half of a stream. Holds messages until there is a sink, and joins those sent in one
 * tick, or while an earlier write is in flight, into one write. The peer's HTTP/2 flow control
 * delays the writes, which fills the buffer.
 */
export class FrameWriter {
  readonly #options: FrameWriterOptions;
  #queue: OutgoingMessage[] = [];
  #head = 0;
  #bufferedBytes = 0;
  /** The size of the messages last taken from the queue. They count as written together. */
  #takenBytes = 0;
  /** Their parts that the sink has not received yet, in reverse order. */
  #rest: Uint8Array[] = [];
  #restBytes = 0;
  #writes = 0;
  #share: WindowShare | undefined;
  #sink: Writable | undefined;
  #beforeWrite: (() => void) | undefined;
  #finish: ((sink: Writable, last: Uint8Array | undefined) => void) | undefined;
  #flushing = false;
  #full = false;
  #stopped = false;

  constructor(options: FrameWriterOptions) {
    this.#options = options;
  }

  /** Bytes accepted but not yet handed to the operating system, including frame headers. */
  get bufferedBytes(): number {
    return this.#bufferedBytes;
  }

  /** Starts to write to `sink`. `beforeWrite` is called once, before the first message goes out. */
  attach(sink: Writable, share?: WindowShare, beforeWrite?: () => void): void {
    this.#share = share;
    this.#sink = sink;
    this.#beforeWrite = beforeWrite;
    this.#flush();
  }

  /** Queues one message. Returns false when the buffer is above the high-water mark. */
  send(message: OutgoingMessage): boolean {
    if (this.#stopped || this.#finish !== undefined) return true;
    this.#queue.push(message);
    this.#bufferedBytes += messageBytes(message) + FRAME_HEAD_BYTES;
    this.#scheduleFlush();
    if (this.#bufferedBytes <= this.#options.sendBufferBytes) return true;
    this.#full = true;
    return false;
  }

  /**
   * After the queued messages, calls `finish` with the last bytes that were not written yet.
   * Nothing can be sent afterwards.
   */
  end(finish: (sink: Writable, last: Uint8Array | undefined) => void): void {
    if (this.#stopped || this.#finish !== undefined) return;
    this.#finish = finish;
    this.#scheduleFlush();
  }

  /** Drops everything. */
  stop(): void {
    this.#stopped = true;
    this.#setWrites(0);
    this.#begin([], 0);
    this.#queue = [];
    this.#head = 0;
    this.#bufferedBytes = 0;
    this.#sink = undefined;
  }

  #scheduleFlush(): void {
    if (this.#flushing || this.#sink === undefined) return;
    this.#flushing = true;
    this.#options.timers.enqueue(() => {
      this.#flushing = false;
      this.#flush();
    });
  }

  #flush(): void {
    const sink = this.#sink;
    if (sink === undefined || this.#flushing) return;
    while (this.#hasUnwritten() && this.#writes < WRITES_IN_FLIGHT) {
      this.#announceWrite();
      if (this.#restBytes === 0 && !this.#takeLarge()) {
        const bytes = this.#takeBatch();
        if (this.#finish !== undefined && this.#head === this.#queue.length) {
          this.#complete(sink, bytes);
          return;
        }
        this.#begin([bytes], bytes.length);
      }
      this.#write(sink);
    }
    if (this.#finish !== undefined && !this.#hasUnwritten()) this.#complete(sink, undefined);
  }

  #hasUnwritten(): boolean {
    return this.#restBytes > 0 || this.#head < this.#queue.length;
  }

  #announceWrite(): void {
    const beforeWrite = this.#beforeWrite;
    this.#beforeWrite = undefined;
    beforeWrite?.();
  }

  #complete(sink: Writable, last: Uint8Array | undefined): void {
    const finish = this.#finish;
    this.#queue = [];
    this.#head = 0;
    this.#sink = undefined;
    finish?.(sink, last);
  }

  /**
   * Takes the next message without copying, if it is large. Its bytes must not change afterwards.
   */
  #takeLarge(): boolean {
    const message = this.#queue[this.#head] ?? [];
    const size = messageBytes(message);
    if (size + FRAME_HEAD_BYTES <= JOINED_WRITE_BYTES) return false;
    this.#head++;
    this.#releaseTaken();
    const parts = message instanceof Uint8Array ? [message] : message;
    this.#begin([encodeHead(size), ...parts].reverse(), size + FRAME_HEAD_BYTES);
    return true;
  }

  #begin(rest: Uint8Array[], byteCount: number): void {
    this.#rest = rest;
    this.#restBytes = byteCount;
    this.#takenBytes = byteCount;
  }

  /**
   * Writes this stream's share of the taken messages, in one system call since the parts are
   * corked.
   */
  #write(sink: Writable): void {
    this.#setWrites(this.#writes + 1);
    let left = this.#share?.allow(this.#restBytes) ?? this.#restBytes;
    this.#restBytes -= left;
    const count = this.#restBytes === 0 ? this.#takenBytes : 0;
    const rest = this.#rest;
    const isCorked = rest.length > 1;
    if (isCorked) sink.cork();
    for (let part = rest.pop(); part !== undefined; part = rest.pop()) {
      if (part.length > left) {
        rest.push(part.subarray(left));
        part = part.subarray(0, left);
      }
      left -= part.length;
      if (left === 0) {
        sink.write(part, (error) => this.#onWritten(count, error));
        break;
      }
      sink.write(part);
    }
    if (isCorked) sink.uncork();
  }

  #setWrites(writes: number): void {
    const share = this.#share;
    if (share !== undefined) share.busyStreams += Math.sign(writes) - Math.sign(this.#writes);
    this.#writes = writes;
  }

  #takeBatch(): Buffer {
    const queue = this.#queue;
    const start = this.#head;
    let total = 0;
    while (this.#head < queue.length) {
      const size = messageBytes(queue[this.#head] ?? []) + FRAME_HEAD_BYTES;
      if (this.#head > start && total + size > JOINED_WRITE_BYTES) break;
      total += size;
      this.#head++;
    }
    const whole = start === 0 && this.#head === queue.length;
    const bytes = encodeFrames(whole ? queue : queue.slice(start, this.#head), total);
    this.#releaseTaken();
    return bytes;
  }

  /** Keeps the queue from pinning messages that were written. */
  #releaseTaken(): void {
    const { length } = this.#queue;
    if (this.#head < 64 && this.#head * 2 < length) return;
    this.#queue = this.#head === length ? [] : this.#queue.slice(this.#head);
    this.#head = 0;
  }

  #onWritten(count: number, error: Error | null | undefined): void {
    // After an error it is unknown how much the system has read; the sink closes next.
    if (this.#stopped || error) return;
    this.#setWrites(this.#writes - 1);
    this.#bufferedBytes -= count;
    if (count > 0) this.#options.onWritten?.(count);
    this.#flush();
    if (this.#full && this.#bufferedBytes <= this.#options.sendBufferBytes) {
      this.#full = false;
      if (this.#finish === undefined) this.#options.onDrain();
    }
  }
}
