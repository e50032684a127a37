import type { AdminRequest, RaftClientReply } from '../protocol/requests.js';

interface Known {
  readonly outcome: Promise<RaftClientReply>;
  /** When it was carried out; undefined: it is under way. */
  doneMs: number | undefined;
}

/**
 * What became of changes that administrators asked for. One may take longer than its client waits
 * for the answer; the client then asks again with the same ids, and must not be refused because of
 * what it has changed itself.
 */
export class AdminResults {
  readonly #nowMs: () => number;
  readonly #expiryMs: number;
  readonly #known = new Map<string, Known>();

  /** `expiryMs`: how long a success is remembered. */
  constructor(nowMs: () => number, expiryMs: number) {
    this.#nowMs = nowMs;
    this.#expiryMs = expiryMs;
  }

  /** Carries a change out, unless it is under way or done: then all get its outcome. */
  async once(
    { clientId, callId }: AdminRequest,
    change: () => Promise<RaftClientReply>,
  ): Promise<RaftClientReply> {
    this.#expire();
    const key = `${clientId.uuid} ${callId}`;
    const found = this.#known.get(key);
    if (found !== undefined) return found.outcome;
    const known: Known = { outcome: change(), doneMs: undefined };
    this.#known.set(key, known);
    try {
      const reply = await known.outcome;
      if (reply.success) known.doneMs = this.#nowMs();
      else this.#known.delete(key);
      return reply;
    } catch (error) {
      // Another attempt may do better.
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
