/** Measures the time from a kill to the first reply from another server. */
export class Recovery {
  #victim: string | undefined;
  #killedAtMs = 0;
  #elapsedMs: number | undefined;

  killed(serverId: string): void {
    this.#victim = serverId;
    this.#killedAtMs = performance.now();
  }

  /** Records an acknowledged write. Replies that the killed server had sent do not count. */
  acknowledged(serverId: string): void {
    if (this.#victim === undefined || this.#elapsedMs !== undefined) return;
    if (serverId !== this.#victim) this.#elapsedMs = performance.now() - this.#killedAtMs;
  }

  /** Undefined until the first such reply. */
  get elapsedMs(): number | undefined {
    return this.#elapsedMs;
  }
}
