import type { AdminRequest, RaftClientReply } from '../protocol/requests.js';

interface CachedResult {
  readonly result: Promise<RaftClientReply>;
  /** When the change completed; undefined while it is pending. */
  doneMs: number | undefined;
}

/**
 * The retry cache for admin changes. A change may outlast its client's timeout. The client then
 * retries with the same ids, and must not be refused because of its own earlier attempt.
 */
export class AdminResults {
  readonly #nowMs: () => number;
  readonly #expiryMs: number;
  readonly #known = new Map<string, CachedResult>();

  /** `expiryMs`: how long a success is remembered. */
  constructor(nowMs: () => number, expiryMs: number) {
    this.#nowMs = nowMs;
    this.#expiryMs = expiryMs;
  }

  /** Executes a change, or returns the result of its pending or completed earlier attempt. */
  async once(
    { clientId, callId }: AdminRequest,
    change: () => Promise<RaftClientReply>,
  ): Promise<RaftClientReply> {
    this.#expire();
    const key = `${clientId.uuid} ${callId}`;
    const found = this.#known.get(key);
    if (found !== undefined) return found.result;
    const known: CachedResult = { result: change(), doneMs: undefined };
    this.#known.set(key, known);
    try {
      const reply = await known.result;
      if (reply.success) known.doneMs = this.#nowMs();
      else this.#known.delete(key);
      return reply;
    } catch (error) {
      // Failures are not cached: a retry may succeed.
      this.#known.delete(key);
      throw error;
    }
  }

  #expire(): void {
    const nowMs = this.#nowMs();
    for (const [key, { doneMs }] of this.#known) {
      if (doneMs !== undefined && nowMs - doneMs >= this.#expiryMs) this.#known.delete(key);
    }
  }
}
