import { lastingBytes, loanOf } from '../../../common/loans.js';
import type { AppendEntriesRequestMessage, LogEntry } from '../../../proto/wire/types.js';
import type { RaftGroupId } from '../../../protocol/ids.js';
import type { RaftClientRequest } from '../../../protocol/requests.js';
import type { ServerStream } from '../../transport.js';
import type { RaftServerHandler } from './handler.js';
import { Paths } from './method-paths.js';

/** Smaller messages are never lent. */
const LARGE_BYTES = 64 * 1_024;

/**
 * The methods whose listeners use `LentMessages`. Their streams lend from the start. An I/O thread
 * receives many megabytes before the main thread has seen the first message, and the C library
 * would keep that memory after the thread has ended.
 */
export const LENDING_PATHS = [Paths.ordered, Paths.unordered, Paths.appendEntries];

/**
 * Keeps a stream on reused buffers if it carries large writes for a state machine that only
 * borrows its data. Only that data stays in a lent buffer: everything else is copied out here, so
 * that no other code needs to know about loans. The caller releases the loan of a client's
 * `request.message`, or of a leader's whole message, once the request has its result.
 */
export class LentMessages {
  readonly #stream: ServerStream;
  readonly #handler: RaftServerHandler;
  /** Undefined until the first large message. */
  #isLending: boolean | undefined;

  constructor(stream: ServerStream, handler: RaftServerHandler) {
    this.#stream = stream;
    this.#handler = handler;
  }

  /** The request to use for one that was decoded from `message`. */
  ofClient(message: Uint8Array, request: RaftClientRequest): RaftClientRequest {
    if (message.length <= LARGE_BYTES) return request;
    const isBorrowed = this.#borrows(request.groupId, request.type.kind === 'write');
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
    const isBorrowed = this.#borrows(
      groupId,
      request.entries.some(({ hasData }) => hasData),
    );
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

  /** The first large message may end the lending, and a borrowed one resumes it for good. */
  #borrows(groupId: RaftGroupId, hasData: boolean): boolean {
    const isBorrowed = hasData && this.#handler.borrowsData?.(groupId) === true;
    if (this.#isLending !== true && this.#isLending !== isBorrowed) {
      this.#isLending = isBorrowed;
      this.#stream.lendMessages?.(isBorrowed);
    }
    return isBorrowed;
  }
}
