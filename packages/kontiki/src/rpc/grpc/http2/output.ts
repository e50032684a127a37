import type { Socket } from 'node:net';
import { Deque } from '../../../common/deque.js';
import type { Timers } from '../../../common/runtime.js';
import { allocatePageAligned } from '../../../runtime/page-aligned.js';
import type { BulkPacer } from './bulk-pacer.js';
import {
  DEFAULT_FRAME_BYTES,
  DEFAULT_WINDOW_BYTES,
  FRAME_HEADER_BYTES,
  FrameType,
  writeFrameHeader,
} from './frames.js';

/** A stream, as the output sees it. */
export interface Sender {
  readonly id: number;
  /** The bytes that wait to be sent and fit into the stream's window. */
  readonly sendableBytes: number;
  /** For the output: whether the stream is in a queue, and when it last sent bulk data. */
  isQueued: boolean;
  bulkAtBytes: number;
  /** Copies the next `count` bytes to `target`, and returns the flags of their frame. */
  take(target: Buffer, at: number, count: number): number;
  /** Called when what it has taken was handed to the socket. */
  afterWrite(): void;
}

/** One write: small enough to stay in the CPU cache, and to delay other work only briefly. */
const BATCH_BYTES = 128 * 1_024;
/** One write while no small message has to get past the bulk data. Fewer writes cost less CPU. */
const BULK_BATCH_BYTES = 512 * 1_024;
/** Room after a full batch for the pacer's ping. */
const RESERVE_BYTES = 32;
/** A shorter batch is copied, so that it does not occupy a batch buffer during its write. */
const COPIED_BYTES_MAX = 2_048;
/** A stream with more than this waiting sends bulk data. */
const SMALL_BYTES_MAX = 64 * 1_024;
/** Traffic counts as recent until the connection has sent this much more. */
const RECENT_BYTES = 32 * 1_024 * 1_024;
/** The memory that a queued frame uses in addition to its bytes. */
const FRAME_OVERHEAD_BYTES = 128;

/** Batch buffers that the connections of this thread share. */
const spareBuffers: Buffer[] = [];
const spareBulkBuffers: Buffer[] = [];
const SPARE_BUFFERS_MAX = 16;
const NO_BUFFER = Buffer.alloc(0);

function sparesOf(batchBytes: number): Buffer[] {
  return batchBytes === BATCH_BYTES ? spareBuffers : spareBulkBuffers;
}

/** A bulk buffer has a mapping of its own, which returns to the system when its thread ends. */
function takeBuffer(batchBytes: number): Buffer {
  const allocate = batchBytes === BATCH_BYTES ? Buffer.allocUnsafeSlow : allocatePageAligned;
  return sparesOf(batchBytes).pop() ?? allocate(batchBytes + RESERVE_BYTES);
}

function keepSpare(buffer: Buffer): void {
  if (buffer === NO_BUFFER) return;
  const spares = sparesOf(buffer.length - RESERVE_BYTES);
  if (spares.length < SPARE_BUFFERS_MAX) spares.push(buffer);
}

/**
 * Writes the frames of a connection, one batch per event-loop tick: first control frames, then the
 * streams that have little to send, then bulk data in turns. Data is copied into the batch, so a
 * sender's buffers are free once they have been taken.
 */
export class Output {
  /** The peer's window for the connection, and its limit for a frame. */
  windowBytes = DEFAULT_WINDOW_BYTES;
  frameBytesMax = DEFAULT_FRAME_BYTES;
  /** Set if the peer tolerates its pings. */
  pacer: BulkPacer | undefined;
  readonly #socket: Socket;
  readonly #timers: Timers;
  readonly #isServer: boolean;
  readonly #onWritten: () => void;
  readonly #control = new Deque<Uint8Array>();
  #controlBytes = 0;
  /** How much of the first control frame is already written. */
  #controlOffset = 0;
  readonly #small = new Deque<Sender>();
  readonly #bulk = new Deque<Sender>();
  /** What the first bulk stream has sent in its turn. */
  #turnBytes = 0;
  #served: Sender[] = [];
  #wasBulkSkipped = false;
  #sentBytes = 0;
  #smallAtBytes = Number.NEGATIVE_INFINITY;
  #batch: Buffer = NO_BUFFER;
  #batchBytes = BATCH_BYTES;
  #length = 0;
  /** True from scheduling a write until the next one may start. */
  #isBusy = false;
  #isEnding = false;

  /** `onWritten` is called after each batch. */
  constructor(socket: Socket, timers: Timers, isServer: boolean, onWritten: () => void) {
    this.#isServer = isServer;
    this.#socket = socket;
    this.#timers = timers;
    this.#onWritten = onWritten;
  }

  /** The memory of the control frames that are not written yet. */
  get controlBytes(): number {
    return this.#controlBytes;
  }

  /** Queues a frame that flow control does not apply to. It precedes all data not yet taken. */
  sendControl(frame: Uint8Array): void {
    if (this.#isEnding) return;
    this.#control.push(frame);
    this.#controlBytes += frame.length + FRAME_OVERHEAD_BYTES;
    this.wake();
  }

  /** Call when a stream may have more to send. */
  schedule(sender: Sender): void {
    if (sender.isQueued || sender.sendableBytes === 0) return;
    sender.isQueued = true;
    this.#small.push(sender);
    this.wake();
  }

  /** Call when something that blocked the output may have changed. */
  wake(): void {
    if (this.#isBusy) return;
    this.#isBusy = true;
    this.#timers.enqueue(this.#flush);
  }

  /**
   * Drops closed streams once they outnumber the `openStreams`. They would stay queued for as long
   * as the peer accepts no data.
   */
  prune(openStreams: number): void {
    if (this.#small.length + this.#bulk.length <= 2 * openStreams + 16) return;
    for (const queue of [this.#small, this.#bulk]) {
      for (const sender of queue.takeFrom(0)) {
        if (sender.sendableBytes > 0) queue.push(sender);
        else sender.isQueued = false;
      }
    }
  }

  /** Half-closes the socket after the control frames that are queued. */
  end(): void {
    this.#isEnding = true;
    this.wake();
  }

  readonly #flush = (): void => {
    const socket = this.#socket;
    if (!socket.writable) return;
    if (this.#control.length + this.#small.length + this.#bulk.length > 0) this.#fill();
    if (this.#length === 0) {
      keepSpare(this.#batch);
      this.#batch = NO_BUFFER;
      this.#isBusy = false;
      if (this.#isEnding) socket.end();
      return;
    }
    let bytes = this.#batch.subarray(0, this.#length);
    if (this.#length <= COPIED_BYTES_MAX) {
      bytes = Buffer.from(bytes);
      keepSpare(this.#batch);
      this.#batch = NO_BUFFER;
    }
    this.#sentBytes += this.#length;
    this.#length = 0;
    socket.write(bytes, this.#afterWrite);
    const served = this.#served;
    this.#served = [];
    for (const sender of served) sender.afterWrite();
  };

  readonly #afterWrite = (error: Error | null | undefined): void => {
    // The socket reports the error and closes.
    if (error) return;
    keepSpare(this.#batch);
    this.#batch = NO_BUFFER;
    this.#onWritten();
    // A plain socket may complete a write at once, whereas TLS waits for the next tick.
    if ('encrypted' in this.#socket) this.#flush();
    else this.#timers.defer(this.#flush);
  };

  #fill(): void {
    // A server may have thousands of slow readers, and each of them holds a batch.
    const isBulk = this.#bulk.length > 0 && !this.#isMixed && !this.#isServer;
    const batchBytes = isBulk ? BULK_BATCH_BYTES : BATCH_BYTES;
    this.#batchBytes = batchBytes;
    this.#batch = takeBuffer(batchBytes);
    this.#takeControl();
    const isBulkFirst = this.#wasBulkSkipped;
    if (isBulkFirst) this.#takeBulk();
    this.#takeSmall();
    this.#wasBulkSkipped = !isBulkFirst && this.#bulk.length > 0 && this.#roomBytes <= 0;
    if (!isBulkFirst || this.#length === 0) this.#takeBulk();
  }

  /** Whether a stream without bulk data has sent recently. */
  get #isMixed(): boolean {
    return this.#sentBytes - this.#smallAtBytes < RECENT_BYTES;
  }

  /** How much data the next frame may have. */
  get #roomBytes(): number {
    return Math.min(this.windowBytes, this.#batchBytes - this.#length - FRAME_HEADER_BYTES);
  }

  #takeControl(): void {
    while (this.#length < this.#batchBytes) {
      const frame = this.#control.at(0);
      if (frame === undefined) return;
      const from = this.#controlOffset;
      const to = Math.min(frame.length, from + this.#batchBytes - this.#length);
      this.#batch.set(to - from === frame.length ? frame : frame.subarray(from, to), this.#length);
      this.#length += to - from;
      this.#controlOffset = to === frame.length ? 0 : to;
      if (to < frame.length) return;
      this.#control.shift();
      this.#controlBytes -= frame.length + FRAME_OVERHEAD_BYTES;
    }
  }

  #takeSmall(): void {
    while (this.#roomBytes > 0) {
      const sender = this.#small.shift();
      if (sender === undefined) return;
      if (sender.sendableBytes > SMALL_BYTES_MAX) {
        this.#bulk.push(sender);
        continue;
      }
      if (this.#sentBytes - sender.bulkAtBytes > RECENT_BYTES) this.#smallAtBytes = this.#sentBytes;
      this.#takeFrom(sender);
      if (sender.isQueued) this.#small.push(sender);
    }
  }

  #takeBulk(): void {
    if (this.#bulk.length === 0) return;
    const pacer = this.#isMixed ? this.pacer : undefined;
    if (pacer?.isFull === true) return;
    const start = this.#length;
    while (this.#roomBytes > 0) {
      const sender = this.#bulk.at(0);
      if (sender === undefined) break;
      sender.bulkAtBytes = this.#sentBytes;
      this.#turnBytes += this.#takeFrom(sender);
      // The last bytes of a batch or window are no turn: they may always fall to the same stream.
      if (sender.isQueued && this.#turnBytes < SMALL_BYTES_MAX) continue;
      this.#turnBytes = 0;
      this.#bulk.shift();
      if (sender.isQueued) this.#bulk.push(sender);
    }
    if (pacer === undefined || this.#length === start) return;
    const marker = pacer.mark(this.#length - start);
    // It must not split a control frame or a header block.
    if (this.#control.length > 0) this.sendControl(marker);
    else {
      this.#batch.set(marker, this.#length);
      this.#length += marker.length;
    }
  }

  /** Takes as much as fits, and returns its size. A stream with more to send stays `isQueued`. */
  #takeFrom(sender: Sender): number {
    const start = this.#length;
    for (;;) {
      const length = Math.min(sender.sendableBytes, this.#roomBytes, this.frameBytesMax);
      if (length <= 0) break;
      const at = this.#length;
      this.#length += FRAME_HEADER_BYTES + length;
      this.windowBytes -= length;
      const flags = sender.take(this.#batch, at + FRAME_HEADER_BYTES, length);
      const header = { length, type: FrameType.DATA, flags, streamId: sender.id };
      writeFrameHeader(this.#batch, at, header);
    }
    if (this.#length > start) this.#served.push(sender);
    sender.isQueued = sender.sendableBytes > 0;
    // The stream may have ended with trailers.
    this.#takeControl();
    return this.#length - start;
  }
}
