import type { RaftClientReply } from '../../protocol/requests.js';
import { lastingReply } from '../../rpc/ratis/server/handler.js';
import type { PendingWrite } from '../write/pending-write.js';

/**
 * Holds the replies of writes for a while, and keeps the index up to which they are out (spec:
 * consensus 7.4, `read-index.type` REPLIED_INDEX). What has not been replied need not be seen by a
 * read, so reads at followers need not wait for the newest writes.
 *
 * The index may rise early, never late: it is raised before a reply goes out (RATIS-2547), and
 * before anything else that tells of a write.
 */
export class RepliedIndex {
  readonly #intervalMs: number;
  #index: number;
  #writes: PendingWrite[] = [];
  #replies: RaftClientReply[] = [];
  #flushAtMs = Number.POSITIVE_INFINITY;

  /** `appliedIndex`: where it starts. */
  constructor(intervalMs: number, appliedIndex: number) {
    this.#intervalMs = intervalMs;
    this.#index = appliedIndex;
  }

  get index(): number {
    return this.#index;
  }

  /** When `update` must be called at the latest. */
  get deadlineMs(): number {
    return this.#flushAtMs;
  }

  raise(index: number): void {
    if (index > this.#index) this.#index = index;
  }

  /** The reply goes out with the next batch. */
  hold(write: PendingWrite, reply: RaftClientReply, nowMs: number): void {
    if (this.#writes.length === 0) this.#flushAtMs = nowMs + this.#intervalMs;
    this.#writes.push(write);
    this.#replies.push(lastingReply(reply));
  }

  /** Lets a batch out when its time has come; entries that are no writes need none (spec: H-28). */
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
