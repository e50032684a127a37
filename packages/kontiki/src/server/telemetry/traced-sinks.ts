import type { TraceSpan, Tracing } from '../../common/tracing.js';
import { decodeSpanContext } from '../../proto/convert/index.js';
import type {
  AppendEntriesReplyMessage,
  AppendEntriesRequestMessage,
} from '../../proto/wire/types.js';
import type { RaftClientReply, RaftClientRequest } from '../../protocol/requests.js';
import type { AppendSink, ReplySink } from '../../rpc/ratis/server/handler.js';

/** Ends the span of a client's request with its reply (spec: client 16). */
class TracedReplySink implements ReplySink {
  readonly #sink: ReplySink;
  readonly #span: TraceSpan;

  constructor(sink: ReplySink, span: TraceSpan) {
    this.#sink = sink;
    this.#span = span;
  }

  get isAbandoned(): boolean {
    return this.#sink.isAbandoned === true;
  }

  get isOver(): boolean {
    return this.#sink.isOver === true;
  }

  onReply(reply: RaftClientReply): void {
    this.#span.end(reply.exception);
    this.#sink.onReply(reply);
  }

  onFailure(error: Error): void {
    this.#span.end(error);
    this.#sink.onFailure(error);
  }
}

export function tracedRequest(
  tracing: Tracing,
  memberId: string,
  request: RaftClientRequest,
  sink: ReplySink,
): ReplySink {
  const attributes = {
    'raft.client.id': `${request.clientId}`,
    'raft.call.id': String(request.callId),
    'raft.member.id': memberId,
  };
  const parent = decodeSpanContext(request.spanContext);
  const name = 'raft.server.submitClientRequestAsync';
  return new TracedReplySink(sink, tracing.start(name, 'server', attributes, parent));
}

/** Ends the span of an append request with its reply. */
class TracedAppendSink implements AppendSink {
  readonly #sink: AppendSink;
  readonly #span: TraceSpan;

  constructor(sink: AppendSink, span: TraceSpan) {
    this.#sink = sink;
    this.#span = span;
  }

  onReply(reply: AppendEntriesReplyMessage): void {
    this.#span.end();
    this.#sink.onReply(reply);
  }

  onFailure(error: Error): void {
    this.#span.end(error);
    this.#sink.onFailure(error);
  }

  pause(): void {
    this.#sink.pause();
  }

  resume(): void {
    this.#sink.resume();
  }
}

export function tracedAppend(
  tracing: Tracing,
  memberId: string,
  request: AppendEntriesRequestMessage,
  sink: AppendSink,
): AppendSink {
  const attributes = {
    'raft.member.id': memberId,
    'raft.peer.id': request.requestorId,
    'raft.append.entries.count': request.entries.length,
  };
  const parent = decodeSpanContext(request.spanContext);
  const name = 'raft.server.appendEntriesAsync';
  return new TracedAppendSink(sink, tracing.start(name, 'internal', attributes, parent));
}
