import type { RaftClientReply, RaftClientRequest } from '../../../protocol/requests.js';

/**
 * Queries of one client stream that are under way, or answered and not sent. A query is small and
 * its reply may be large, so the bytes that come in do not bound those that go out.
 */
const READS_MAX = 128;

/** The same while all replies on the stream were small: many reads share a round of heartbeats. */
const SMALL_READS_MAX = 1_024;
const SMALL_REPLY_BYTES = 1_024;

function isQuery({ type }: RaftClientRequest): boolean {
  return type.kind === 'read' || type.kind === 'staleRead';
}

/**
 * Says when a client stream has room for another query: a client that asks much and takes little
 * must not fill the memory. Writes have limits of their own.
 */
export class ReadLimiter {
  /** The client does not take its replies as fast as they come. */
  isFull = false;
  #reads = 0;
  /** Until the first reply nobody knows how large they are. */
  #readsMax = READS_MAX;
  #hasLargeReplies = false;

  admits(request: RaftClientRequest): boolean {
    return !isQuery(request) || (!this.isFull && this.#reads < this.#readsMax);
  }

  /** The request is carried out. True for a query, which has to leave. */
  enter(request: RaftClientRequest): boolean {
    if (!isQuery(request)) return false;
    this.#reads++;
    return true;
  }

  /** The reply to a query is sent. */
  leave(reply: RaftClientReply): void {
    this.#reads--;
    if ((reply.message?.length ?? 0) > SMALL_REPLY_BYTES) this.#hasLargeReplies = true;
    this.#readsMax = this.#hasLargeReplies ? READS_MAX : SMALL_READS_MAX;
  }
}
