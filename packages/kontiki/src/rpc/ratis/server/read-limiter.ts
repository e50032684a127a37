import type { RaftClientReply, RaftClientRequest } from '../../../protocol/requests.js';

/**
 * The maximum number of queries per client stream that are in flight or have an unsent reply. A
 * query is small but its reply may be large, so inbound bytes do not bound outbound bytes.
 */
const READS_MAX = 128;

/**
 * The limit while all replies on the stream have been small: many reads share a heartbeat round.
 */
const SMALL_READS_MAX = 1_024;
const SMALL_REPLY_BYTES = 1_024;

function isQuery({ type }: RaftClientRequest): boolean {
  return type.kind === 'read' || type.kind === 'staleRead';
}

/**
 * Decides whether a client stream has capacity for another query: a client that sends many queries
 * but reads few replies must not exhaust the memory. Writes have their own limits.
 */
export class ReadLimiter {
  /** True while the client reads its replies more slowly than they are produced. */
  isFull = false;
  #reads = 0;
  /** The reply size is unknown until the first reply. */
  #readsMax = READS_MAX;
  #hasLargeReplies = false;

  admits(request: RaftClientRequest): boolean {
    return !isQuery(request) || (!this.isFull && this.#reads < this.#readsMax);
  }

  /**
   * Records that the request is being executed. Returns true for a query, which must later `leave`.
   */
  enter(request: RaftClientRequest): boolean {
    if (!isQuery(request)) return false;
    this.#reads++;
    return true;
  }

  /** Records that the reply to a query was sent. */
  leave(reply: RaftClientReply): void {
    this.#reads--;
    if ((reply.message?.length ?? 0) > SMALL_REPLY_BYTES) this.#hasLargeReplies = true;
    this.#readsMax = this.#hasLargeReplies ? READS_MAX : SMALL_READS_MAX;
  }
}
