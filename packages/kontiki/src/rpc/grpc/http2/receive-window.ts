import type { Clock } from '../../../common/runtime.js';

/** 16 MiB fill a link of 10 Gbit/s with a round trip of 10 ms, or of 1 Gbit/s with 100 ms. */
export const WINDOW_BYTES_MAX = 16 * 1_024 * 1_024;

/** Limits the memory that grown windows may take, over all streams that share the budget. */
export class WindowBudget {
  #freeBytes: number;

  constructor(limitBytes: number) {
    this.#freeBytes = Math.floor(limitBytes);
  }

  /** Returns how many of the wanted bytes are granted. */
  take(wantedBytes: number): number {
    const bytes = Math.min(wantedBytes, this.#freeBytes);
    this.#freeBytes -= bytes;
    return bytes;
  }

  giveBack(byteCount: number): void {
    this.#freeBytes += byteCount;
  }
}

/**
 * The size of a connection's receive window. The size doubles while the bandwidth-delay product
 * exceeds half of it. The delay is the shortest time in which the peer has acknowledged a SETTINGS
 * frame, because the longer times include queues that a larger window would only lengthen. Pings
 * are not used, since Ratis' servers close a connection that sends more than a few.
 */
export class ReceiveWindow {
  /** The window that every stream begins with. */
  readonly initialBytes: number;
  /** Undefined if the window is fixed. */
  readonly budget: WindowBudget | undefined;
  readonly #clock: Clock;
  #sizeBytes: number;
  #roundTripMs = Number.POSITIVE_INFINITY;
  /** When the unacknowledged SETTINGS frame was sent. The first such frame opens the connection. */
  #probedAtMs: number | undefined;
  #sinceMs: number;
  #receivedBytes = 0;
  #bytesPerMs = 0;

  constructor(initialBytes: number, budget: WindowBudget | undefined, clock: Clock) {
    this.initialBytes = initialBytes;
    this.budget = budget;
    this.#clock = clock;
    this.#sizeBytes = initialBytes;
    this.#sinceMs = clock.nowMs();
    this.#probedAtMs = this.#sinceMs;
  }

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  /** Call this before the peer is told the size. A fixed window stays as it is. */
  growTo(sizeBytes: number): void {
    if (this.budget === undefined) return;
    this.#sizeBytes = Math.max(this.#sizeBytes, Math.min(sizeBytes, WINDOW_BYTES_MAX));
  }

  /** Returns true if the window seems too small. The caller then sends an empty SETTINGS frame. */
  onReceived(byteCount: number): boolean {
    if (this.budget === undefined || this.#sizeBytes >= WINDOW_BYTES_MAX) return false;
    this.#receivedBytes += byteCount;
    // A single window may arrive in one burst, at the speed of the link.
    if (this.#receivedBytes < 2 * this.#sizeBytes) return false;
    const nowMs = this.#clock.nowMs();
    this.#bytesPerMs = this.#receivedBytes / (nowMs - this.#sinceMs);
    this.#receivedBytes = 0;
    this.#sinceMs = nowMs;
    if (this.#probedAtMs !== undefined || !this.#isTooSmall) return false;
    this.#probedAtMs = nowMs;
    return true;
  }

  /** The peer has acknowledged SETTINGS. Returns the number of bytes by which the window grows. */
  onAcknowledged(): number {
    if (this.#probedAtMs === undefined) return 0;
    // The first sample may include the startup of a busy peer, so it alone decides nothing.
    const isFirst = this.#roundTripMs === Number.POSITIVE_INFINITY;
    this.#roundTripMs = Math.min(this.#roundTripMs, this.#clock.nowMs() - this.#probedAtMs);
    this.#probedAtMs = undefined;
    if (isFirst || !this.#isTooSmall) return 0;
    const addedBytes = Math.min(this.#sizeBytes, WINDOW_BYTES_MAX - this.#sizeBytes);
    this.#sizeBytes += addedBytes;
    return addedBytes;
  }

  get #isTooSmall(): boolean {
    return this.#bytesPerMs * this.#roundTripMs > this.#sizeBytes / 2;
  }
}
