import { Deque } from '../../../common/deque.js';
import type { Clock } from '../../../common/runtime.js';
import { FrameType, frameOf } from './frames.js';

/** What may be in flight on a connection without any latency. */
const BASE_BYTES = 256 * 1_024;
/** What a link of 10 Gbit/s carries in a millisecond. */
const BYTES_PER_MS = 1_250_000;

/** The payload that tells these pings from those of the keepalive. */
const MARKER = Buffer.from('progress', 'latin1');
const MARKER_FRAME = frameOf(FrameType.PING, 0, 0, MARKER);

/**
 * Limits the bulk data that is queued in socket buffers, where small messages cannot overtake it.
 * A ping follows each write of bulk data, and its reply shows that the peer has read that far. The
 * limit grows with the shortest round trip, so that a long link stays full.
 */
export class BulkPacer {
  readonly #clock: Clock;
  readonly #unread = new Deque<{ readonly byteCount: number; readonly sentMs: number }>();
  #unreadBytes = 0;
  #roundTripMs: number | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get isFull(): boolean {
    return this.#unreadBytes >= BASE_BYTES + BYTES_PER_MS * (this.#roundTripMs ?? 0);
  }

  /** Returns the frame to send after `byteCount` bytes of bulk data. */
  mark(byteCount: number): Uint8Array {
    this.#unread.push({ byteCount, sentMs: this.#clock.nowMs() });
    this.#unreadBytes += byteCount;
    return MARKER_FRAME;
  }

  onPingReply(payload: Buffer): void {
    const read = payload.equals(MARKER) ? this.#unread.shift() : undefined;
    if (read === undefined) return;
    this.#unreadBytes -= read.byteCount;
    const elapsedMs = this.#clock.nowMs() - read.sentMs;
    this.#roundTripMs = Math.min(elapsedMs, this.#roundTripMs ?? elapsedMs);
  }
}
