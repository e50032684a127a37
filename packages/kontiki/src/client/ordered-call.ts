import type { RaftClientReply, RequestType } from '../protocol/requests.js';
import type { RequestBody } from '../rpc/ratis/client/request-encoder.js';
import { AbortableDeferred } from './abortable-deferred.js';
import type { Attempts } from './retry.js';

/**
 * One request in a sliding window. Its call id and replied call ids are set when it gets its
 * permit.
 */
export class OrderedCall extends AbortableDeferred<RaftClientReply> implements RequestBody {
  readonly type: RequestType;
  readonly content: Uint8Array | undefined;
  readonly toLeader: boolean;
  /** True for the client's own first request, whose result nobody awaits (spec: client 9). */
  readonly isDummy: boolean;
  /** A read that fails with UnansweredRead where it would be resent after a server's silence. */
  isSentOnce = false;
  callId = 0;
  repliedCallIds: readonly number[] = [];
  seqNum = 0;
  /** The serialized trace context. */
  spanContext: Uint8Array | undefined;
  /**
   * True once sent with the first-request flag, which every later attempt keeps (spec: wire-grpc
   * 5.4).
   */
  isFirst = false;
  /** When the current attempt was sent, on the monotonic clock. */
  sentMs = 0;
  /** How many times the request was sent, including attempts that the retry policy did not see. */
  sentCount = 0;
  attempts: Attempts | undefined;
  /** The number of the window's stream on which the reply arrived. */
  streamNumber = 0;

  constructor(
    type: RequestType,
    content: Uint8Array | undefined,
    toLeader: boolean,
    isDummy: boolean,
  ) {
    super();
    this.type = type;
    this.content = content;
    this.toLeader = toLeader;
    this.isDummy = isDummy;
  }
}
