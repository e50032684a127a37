import type { RaftClientReply, RequestType } from '../protocol/requests.js';
import type { RequestBody } from '../rpc/ratis/client/request-encoder.js';
import { AbortableDeferred } from './abortable-deferred.js';
import type { Attempts } from './retry.js';

/**
 * One request on its way through a sliding window. Its call id and replied call ids are set when it
 * gets its permit.
 */
export class OrderedCall extends AbortableDeferred<RaftClientReply> implements RequestBody {
  readonly type: RequestType;
  readonly content: Uint8Array | undefined;
  readonly toLeader: boolean;
  /** The client's own first request, whose outcome nobody waits for (spec: client 9). */
  readonly isDummy: boolean;
  callId = 0;
  repliedCallIds: readonly number[] = [];
  seqNum = 0;
  /** The trace that it belongs to, serialized. */
  spanContext: Uint8Array | undefined;
  /** Sent with the mark of a first request: every later attempt keeps it (spec: wire-grpc 5.4). */
  isFirst = false;
  /** When the current attempt was sent, monotonic. */
  sentMs = 0;
  /** How often it was sent, whether the retry policy heard of it or not. */
  sentCount = 0;
  attempts: Attempts | undefined;
  /** Number of the stream that answered it, among those of its window. */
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
