/** Bounds the packets without a reply, over all streams of a client. Waiters take turns. */
export class PacketWindow {
  readonly #waiting = new Set<() => void>();
  #free: number;

  constructor(size: number) {
    this.#free = size;
  }

  /** False when there is no permit: `retry` is called once there is. */
  tryAcquire(retry: () => void): boolean {
    if (this.#free === 0) {
      this.#waiting.add(retry);
      return false;
    }
    this.#free--;
    return true;
  }

  release(count: number): void {
    this.#free += count;
    for (const retry of this.#waiting) {
      if (this.#free === 0) return;
      this.#waiting.delete(retry);
      retry();
    }
  }
}
