import type { RaftClientReply } from '../../protocol/requests.js';
import type { ReplySink } from '../../rpc/ratis/server/handler.js';

/**
 * Requests waiting on the state machine or another server, which may never respond. They are failed
 * when the division closes (spec: consensus 1.4).
 */
export class OpenReplies {
  readonly #open = new Set<ReplySink>();

  get size(): number {
    return this.#open.size;
  }

  /** Wraps a sink so that only the first reply or failure reaches it. */
  add(sink: ReplySink): ReplySink {
    const open: ReplySink = {
      onReply: (reply: RaftClientReply) => {
        if (this.#open.delete(open)) sink.onReply(reply);
      },
      onFailure: (error: Error) => {
        if (this.#open.delete(open)) sink.onFailure(error);
      },
    };
    this.#open.add(open);
    return open;
  }

  failAll(error: Error): void {
    for (const open of [...this.#open]) open.onFailure(error);
  }
}
