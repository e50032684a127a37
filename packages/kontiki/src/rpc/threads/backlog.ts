import type { BatchPort } from './outbox.js';
import type { Batch } from './protocol.js';

/** The approximate size of a record, excluding its messages. */
const RECORD_BYTES = 100;

/** How often a blocked thread rechecks without being notified, in milliseconds. */
const RECHECK_MS = 1_000;

/**
 * The highest limit, in bytes: the counters wrap around, so a difference of 2^31 or more looks
 * negative.
 */
const MAX_LIMIT_BYTES = 2 ** 30;

function sizeOf([records, packets]: Batch<unknown>): number {
  return packets.reduce((sum, { byteLength }) => sum + byteLength, records.length * RECORD_BYTES);
}

/**
 * Counts, in shared memory, the bytes that the main thread has received from an event-loop thread.
 * The counter wraps around at 2^32.
 */
export class Received {
  readonly memory = new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT);
  readonly #byteCount = new Int32Array(this.memory);

  add(batch: Batch<unknown>): void {
    Atomics.add(this.#byteCount, 0, sizeOf(batch));
    Atomics.notify(this.#byteCount, 0);
  }
}

/**
 * The port to the main thread, with a limit on the bytes that it has not received yet. At the limit
 * this thread blocks and stops reading from its peers. Stream windows are not enough, because they
 * do not bound the data left by streams that have ended.
 */
export class BoundedPort implements BatchPort {
  readonly #port: BatchPort;
  readonly #received: Int32Array;
  #posted = 0;
  #limitBytes = Number.POSITIVE_INFINITY;

  /** `received` is the memory of the main thread's `Received`. */
  constructor(port: BatchPort, received: SharedArrayBuffer) {
    this.#port = port;
    this.#received = new Int32Array(received);
  }

  /** Lowers the limit: the lowest value applies, and at most 1 GiB. */
  limit(byteCount: number): void {
    this.#limitBytes = Math.min(this.#limitBytes, byteCount, MAX_LIMIT_BYTES);
  }

  postMessage(batch: Batch<unknown>, transfer: ArrayBuffer[]): void {
    this.#posted = (this.#posted + sizeOf(batch)) | 0;
    this.#port.postMessage(batch, transfer);
    for (;;) {
      const received = Atomics.load(this.#received, 0);
      if (((this.#posted - received) | 0) <= this.#limitBytes) return;
      Atomics.wait(this.#received, 0, received, RECHECK_MS);
    }
  }
}
