import type { Timers } from '../../common/runtime.js';
import type { CollectionPacer } from '../../runtime/collection-pacer.js';
import type { MessagePool } from '../message-pool.js';
import type { RpcStatus } from '../transport.js';
import { FrameDecoder } from './frame-decoder.js';
import type { Http2Stream } from './http2/stream.js';
import type { ConnectionMemory, InboundStream, StreamMemory } from './inbound-memory.js';

export interface FrameReaderOptions {
  readonly maxMessageBytes: number;
  readonly timers: Timers;
  readonly isPaused: boolean;
  /** The stream is a request that named a `grpc-encoding` other than identity. */
  readonly isEncodingUnsupported?: boolean;
  /** Accounts for the buffered bytes; undefined disables the accounting. */
  readonly memory?: ConnectionMemory;
  readonly mayRead?: MayRead | undefined;
  /** Counts the large messages that are not lent. */
  readonly pacer?: CollectionPacer | undefined;
}

/** A message that is read `ahead` takes no inbound memory. Pause before returning false. */
export type MayRead = (length: number) => boolean | 'ahead';

export interface FrameReaderHandler {
  onMessage(message: Uint8Array): void;
  /** The peer's data ended; `truncated` is true if it ended inside a message. */
  onReadEnd(truncated: boolean): void;
  /** The data is unacceptable; nothing more is read. */
  onReadFailure(status: RpcStatus): void;
}

/**
 * The receiving half of a stream. While it is paused, or a large message waits for memory, flow
 * control stops the peer. What still arrives waits in the decoder.
 */
export class FrameReader implements InboundStream {
  readonly #source: Http2Stream;
  readonly #decoder: FrameDecoder;
  readonly #timers: Timers;
  readonly #handler: FrameReaderHandler;
  readonly #memory: StreamMemory | undefined;
  #paused: boolean;
  #ended = false;
  #stopped = false;
  #draining = false;
  /** Bytes of delivered messages that the consumer still holds. */
  #keptBytes = 0;

  constructor(source: Http2Stream, options: FrameReaderOptions, handler: FrameReaderHandler) {
    this.#source = source;
    this.#timers = options.timers;
    this.#handler = handler;
    this.#paused = options.isPaused;
    this.#memory = options.memory?.open(this);
    this.#decoder = new FrameDecoder(
      options.maxMessageBytes,
      (length) => options.mayRead?.(length) === 'ahead' || this.#memory?.reserve(length) !== false,
      options.isEncodingUnsupported,
    );
    this.#decoder.pacer = options.pacer;
    this.#decoder.mayRead = options.mayRead;
    if (options.isPaused) source.pause();
  }

  /** Takes the next bytes, and keeps no reference to them. */
  push(chunk: Uint8Array): void {
    if (this.#stopped || this.#decoder.absorb(chunk)) return;
    this.#decoder.push(chunk);
    this.#drain();
    this.#decoder.detachLast();
    this.#count();
  }

  /** The peer sends no more. */
  end(): void {
    this.#ended = true;
    this.#drain();
    this.#count();
  }

  /** Lends large messages from `pool` from now on, or no longer if it is undefined. */
  lendFrom(pool: MessagePool | undefined): void {
    this.#decoder.pool = pool;
  }

  /** True when all data has arrived and waits for `resume`. */
  get hasLeftovers(): boolean {
    return this.#ended && !this.#stopped;
  }

  get receivedBytes(): number {
    return this.#decoder.receivedBytes;
  }

  pause(): void {
    this.#paused = true;
    if (!this.#stopped) this.#source.pause();
  }

  /** Resumes reading asynchronously. */
  resume(): void {
    if (!this.#paused) return;
    this.#paused = false;
    if (!this.#stopped) this.#timers.enqueue(() => this.#continue());
  }

  /**
   * Reports how many bytes of delivered messages the consumer still holds while it may wait for
   * more.
   */
  keep(byteCount: number): void {
    this.#keptBytes = byteCount;
    this.#count();
  }

  onCapacity(): void {
    this.#continue();
  }

  onRefused(status: RpcStatus): void {
    if (this.#stopped) return;
    this.stop();
    this.#handler.onReadFailure(status);
  }

  /** Stops delivering messages. Further data is discarded, so that the stream can end. */
  stop(): void {
    this.#memory?.end();
    if (this.#stopped) return;
    this.#stopped = true;
    this.#decoder.clear();
    this.#source.resume();
  }

  #continue(): void {
    if (this.#paused || this.#stopped) return;
    this.#drain();
    this.#count();
    if (!this.#paused && !this.#stopped && this.#memory?.isWaiting !== true) this.#source.resume();
  }

  #drain(): void {
    if (this.#draining) return;
    this.#draining = true;
    try {
      this.#deliver();
    } finally {
      this.#draining = false;
    }
    if (this.#memory?.isWaiting === true) this.#source.pause();
  }

  #deliver(): void {
    while (!this.#paused && !this.#stopped) {
      const message = this.#decoder.next();
      if (message !== undefined) {
        this.#memory?.release();
        this.#handler.onMessage(message);
      } else if (this.#decoder.failure !== undefined) {
        this.stop();
        this.#handler.onReadFailure(this.#decoder.failure);
      } else {
        // A message that waits for memory may have arrived completely.
        if (this.#ended && !this.#paused && this.#memory?.isWaiting !== true) {
          this.#stopped = true;
          this.#handler.onReadEnd(this.#decoder.isPartial);
        }
        return;
      }
    }
  }

  #count(): void {
    const { heldBytes, mayRead } = this.#decoder;
    // An I/O thread grows windows sooner than the main thread, within their own budget.
    const grownBytes = mayRead ? this.#source.grownBytes : 0;
    this.#memory?.hold(Math.max(0, heldBytes - grownBytes), this.#keptBytes);
  }
}
