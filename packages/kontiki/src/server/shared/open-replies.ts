import type { RaftClientReply } from '../../protocol/requests.js';
import type { ReplySink } from '../../rpc/ratis/server/handler.js';

/**
 * Replies that wait for somebody who may never answer: the state machine, or another server. When
 * the division closes they are given without (spec: consensus 1.4).
 */
export class OpenReplies {
  readonly #open = new Set<ReplySink>();

  get size(): number {
    return this.#open.size;
  }

  /** A sink that takes one answer, from whoever comes first. */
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
