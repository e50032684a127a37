import { Deque } from '../../../common/deque.js';
import type { Clock } from '../../../common/runtime.js';
import { FrameType, frameOf } from './frames.js';

/** What may be in flight on a connection without any latency. */
const BASE_BYTES = 256 * 1_024;

/** The payload that tells these pings from those of the keepalive. */
const MARKER = Buffer.from('progress', 'latin1');
const MARKER_FRAME = frameOf(FrameType.PING, 0, 0, MARKER);

interface Marker {
  /** The bulk bytes up to this marker, and those that the peer had read when it was sent. */
  readonly sentBytes: number;
  readonly readBytes: number;
  readonly sentMs: number;
}

/**
 * Limits the bulk data that is queued in socket buffers, where small messages cannot overtake it.
 * A ping follows each write of bulk data, and its reply shows that the peer has read that far. The
 * limit includes twice the bandwidth-delay product, so that a long link fills up.
 */
export class BulkPacer {
  readonly #clock: Clock;
  readonly #markers = new Deque<Marker>();
  #sentBytes = 0;
  #readBytes = 0;
  #limitBytes = BASE_BYTES;
  #shortestRoundTripMs = Number.POSITIVE_INFINITY;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get isFull(): boolean {
    return this.#sentBytes - this.#readBytes >= this.#limitBytes;
  }

  /** Returns the frame to send after `byteCount` bytes of bulk data. */
  mark(byteCount: number): Uint8Array {
    this.#sentBytes += byteCount;
    const sentMs = this.#clock.nowMs();
    this.#markers.push({ sentBytes: this.#sentBytes, readBytes: this.#readBytes, sentMs });
    return MARKER_FRAME;
  }

  onPingReply(payload: Buffer): void {
    const marker = payload.equals(MARKER) ? this.#markers.shift() : undefined;
    if (marker === undefined) return;
    this.#readBytes = marker.sentBytes;
    const elapsedMs = this.#clock.nowMs() - marker.sentMs;
    if (elapsedMs <= 0) return;
    this.#shortestRoundTripMs = Math.min(elapsedMs, this.#shortestRoundTripMs);
    const bytesPerMs = (this.#readBytes - marker.readBytes) / elapsedMs;
    this.#limitBytes = BASE_BYTES + 2 * bytesPerMs * this.#shortestRoundTripMs;
  }
}
