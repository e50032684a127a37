/** A message counts as bulk traffic above this size. Heartbeats and small writes stay below it. */
const BULK_MESSAGE_BYTES = 32 * 1_024;
/** The rate follows a change within about this time, which evens out single large messages. */
const SMOOTHING_MS = 1_000;

/** Measures the bytes of large messages on a connection, in both directions together. */
export class BulkMeter {
  #bytes = 0;
  #bytesPerSecond = 0;
  #readAtMs: number;

  constructor(nowMs: number) {
    this.#readAtMs = nowMs;
  }

  count(messageBytes: number): void {
    if (messageBytes > BULK_MESSAGE_BYTES) this.#bytes += messageBytes;
  }

  /** The recent rate. The first reading after a long pause is the mean over that pause. */
  bytesPerSecond(nowMs: number): number {
    const elapsedMs = nowMs - this.#readAtMs;
    if (elapsedMs <= 0) return this.#bytesPerSecond;
    const weight = 1 - Math.exp(-elapsedMs / SMOOTHING_MS);
    this.#bytesPerSecond += weight * ((1_000 * this.#bytes) / elapsedMs - this.#bytesPerSecond);
    this.#bytes = 0;
    this.#readAtMs = nowMs;
    return this.#bytesPerSecond;
  }
}
