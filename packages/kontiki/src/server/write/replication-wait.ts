import type { RaftClientReply, ReplicationLevel } from '../../protocol/requests.js';
import { lastingReply, type ReplySink } from '../../rpc/ratis/server/handler.js';
import type { Replies, ReplyIds } from '../shared/replies.js';
import type { Watches } from './watches.js';

/**
 * Holds a write's reply until it reaches the requested replication level (spec: consensus 7.2 step
 * 8).
 */
export class ReplicationWait implements ReplySink {
  readonly #ids: ReplyIds;
  readonly #level: ReplicationLevel;
  readonly #sink: ReplySink;
  readonly #watches: Watches;
  readonly #replies: Replies;

  constructor(
    { clientId, callId }: ReplyIds,
    level: ReplicationLevel,
    sink: ReplySink,
    watches: Watches,
    replies: Replies,
  ) {
    this.#ids = { clientId, callId };
    this.#level = level;
    this.#sink = sink;
    this.#watches = watches;
    this.#replies = replies;
  }

  get isOver(): boolean {
    return this.#sink.isOver === true;
  }

  onReply(reply: RaftClientReply): void {
    if (!reply.success) {
      this.#sink.onReply(reply);
      return;
    }
    const lasting = lastingReply(reply);
    this.#watches.watch(this.#ids, reply.logIndex, this.#level, {
      onReply: (watch) => this.#sink.onReply(this.#replies.withWatch(lasting, watch)),
      onFailure: (error) => this.#sink.onFailure(error),
    });
  }

  onFailure(error: Error): void {
    this.#sink.onFailure(error);
  }
}
