import type { RaftClientReply } from '../../protocol/requests.js';
import { lastingReply } from '../../rpc/ratis/server/handler.js';
import type { PendingWrite } from '../write/pending-write.js';

/**
 * Batches write replies and tracks the index up to which they have been sent (spec: consensus 7.4,
 * `read-index.type` REPLIED_INDEX). A read need not observe a write that has not been replied to,
 * so follower reads need not wait for the newest writes.
 *
 * The index may rise early but never late: it is raised before a reply is sent (RATIS-2547), and
 * before anything else reveals a write.
 */
export class RepliedIndex {
  readonly #intervalMs: number;
  #index: number;
  #writes: PendingWrite[] = [];
  #replies: RaftClientReply[] = [];
  #flushAtMs = Number.POSITIVE_INFINITY;

  /** The index starts at `appliedIndex`. */
  constructor(intervalMs: number, appliedIndex: number) {
    this.#intervalMs = intervalMs;
    this.#index = appliedIndex;
  }

  get index(): number {
    return this.#index;
  }

  /** The deadline for the next `update`. */
  get deadlineMs(): number {
    return this.#flushAtMs;
  }

  raise(index: number): void {
    if (index > this.#index) this.#index = index;
  }

  /** Holds the reply until the next batch. */
  hold(write: PendingWrite, reply: RaftClientReply, nowMs: number): void {
    if (this.#writes.length === 0) this.#flushAtMs = nowMs + this.#intervalMs;
    this.#writes.push(write);
    this.#replies.push(lastingReply(reply));
  }

  /**
   * Sends the batch when it is due. Entries other than writes raise the index without one (spec:
   * H-28).
   */
  update(appliedIndex: number, nowMs: number): void {
    if (nowMs >= this.#flushAtMs) this.flush();
    if (this.#writes.length === 0) this.raise(appliedIndex);
  }

  flush(): void {
    const writes = this.#writes;
    const replies = this.#replies;
    this.#writes = [];
    this.#replies = [];
    this.#flushAtMs = Number.POSITIVE_INFINITY;
    for (const { logIndex } of replies) this.raise(logIndex);
    replies.forEach((reply, i) => {
      writes[i]?.reply(reply);
    });
  }
}
