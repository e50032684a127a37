import { lastingBytes, loanOf } from '../../../common/loans.js';
import type { AppendEntriesRequestMessage, LogEntry } from '../../../proto/wire/types.js';
import type { RaftGroupId } from '../../../protocol/ids.js';
import type { RaftClientRequest } from '../../../protocol/requests.js';
import type { ServerStream } from '../../transport.js';
import type { RaftServerHandler } from './handler.js';

/** Smaller messages are never lent. */
const LARGE_BYTES = 64 * 1_024;

/**
 * Switches a stream to reused buffers once it carries large writes for a state machine that only
 * borrows its data. Only that data stays in a lent buffer: everything else is copied out here, so
 * that no other code needs to know about loans. The caller releases the loan of
 * a client's `request.message`, or of a leader's whole message, once the request has its result.
 */
export class LentMessages {
  readonly #stream: ServerStream;
  readonly #handler: RaftServerHandler;
  #isLending = false;

  constructor(stream: ServerStream, handler: RaftServerHandler) {
    this.#stream = stream;
    this.#handler = handler;
  }

  /** The request to use for one that was decoded from `message`. */
  ofClient(message: Uint8Array, request: RaftClientRequest): RaftClientRequest {
    if (message.length <= LARGE_BYTES) return request;
    const isBorrowed = request.type.kind === 'write' && this.#borrows(request.groupId);
    const loan = loanOf(message);
    if (loan === undefined) return request;
    const copy = {
      ...request,
      message: isBorrowed ? request.message : lastingBytes(request.message),
      routingTable: lastingBytes(request.routingTable),
      spanContext: lastingBytes(request.spanContext),
    };
    if (!isBorrowed) loan.release();
    return copy;
  }

  ofLeader(
    message: Uint8Array,
    request: AppendEntriesRequestMessage,
    groupId: RaftGroupId,
  ): AppendEntriesRequestMessage {
    if (message.length <= LARGE_BYTES) return request;
    const isBorrowed = request.entries.some(({ hasData }) => hasData) && this.#borrows(groupId);
    if (loanOf(message) === undefined) return request;
    const entryOf = (entry: LogEntry): LogEntry => ({
      ...entry,
      stored: lastingBytes(entry.stored),
      data: isBorrowed ? entry.data : lastingBytes(entry.data),
    });
    return {
      ...request,
      commitInfos: request.commitInfos.map((one) => ({ ...one, server: lastingBytes(one.server) })),
      spanContext: lastingBytes(request.spanContext),
      identity: lastingBytes(request.identity),
      entries: request.entries.map(entryOf),
    };
  }

  #borrows(groupId: RaftGroupId): boolean {
    if (this.#handler.borrowsData?.(groupId) !== true) return false;
    if (!this.#isLending) this.#stream.lendMessages?.();
    this.#isLending = true;
    return true;
  }
}
