/**
 * The highest log index of each client's writes, for read-after-write reads (spec: consensus 7.4).
 * Updated after the append, so a failed write leaves no trace (spec: H-13). An index expires one to
 * two expiry periods after its last use.
 */
export class WriteIndices {
  readonly #expiryMs: number;
  #current = new Map<string, number>();
  #previous = new Map<string, number>();
  #rotateAtMs = 0;

  constructor(expiryMs: number) {
    this.#expiryMs = expiryMs;
  }

  update(client: string, index: number, nowMs: number): void {
    this.#rotate(nowMs);
    this.#current.set(client, Math.max(index, this.#current.get(client) ?? -1));
  }

  /** Returns the client's highest write index, or -1 if unknown. */
  of(client: string, nowMs: number): number {
    this.#rotate(nowMs);
    const index = Math.max(this.#current.get(client) ?? -1, this.#previous.get(client) ?? -1);
    if (index >= 0) this.#current.set(client, index);
    return index;
  }

  #rotate(nowMs: number): void {
    if (nowMs < this.#rotateAtMs) return;
    this.#previous = nowMs >= this.#rotateAtMs + this.#expiryMs ? new Map() : this.#current;
    this.#current = new Map();
    this.#rotateAtMs = nowMs + this.#expiryMs;
  }
}
