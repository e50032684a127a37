import { toError } from '../../common/errors.js';
import type { Tracing } from '../../common/tracing.js';
import type { RaftEngine } from '../../core/types.js';
import {
  AlreadyClosedException,
  GroupMismatchException,
  IllegalStateException,
  ServerNotReadyException,
  StreamException,
} from '../../protocol/exceptions.js';
import type { RaftGroupId } from '../../protocol/ids.js';
import { isDummy, type RaftClientReply, type RaftClientRequest } from '../../protocol/requests.js';
import type { ReplySink } from '../../rpc/ratis/server/handler.js';
import type { ReadRequests } from '../read/read-requests.js';
import type { RetryCache } from '../retry-cache/retry-cache.js';
import { checkLeader } from '../shared/check-leader.js';
import type { Replies } from '../shared/replies.js';
import type { ServerConfig } from '../shared/server-config.js';
import type { DivisionMeter } from '../telemetry/division-meter.js';
import { MeasuredSink } from '../telemetry/measured-sink.js';
import { tracedRequest } from '../telemetry/traced-sinks.js';
import { asWrite, MessageStreams } from '../write/message-streams.js';
import type { PendingWrite } from '../write/pending-write.js';
import type { Watches } from '../write/watches.js';
import type { WriteRequests } from '../write/write-requests.js';

/** What `ClientRequests` uses of its division. */
export interface ClientRequestsDependencies {
  readonly groupId: RaftGroupId;
  readonly memberId: string;
  readonly config: ServerConfig;
  readonly meter: Pick<DivisionMeter, 'requestMeter'>;
  readonly tracing: Tracing | undefined;
  readonly engine: Pick<RaftEngine, 'configuration' | 'leaderCheck' | 'leaderId'>;
  readonly retryCache: RetryCache<PendingWrite>;
  readonly replies: Replies;
  nowMs(): number;
  submit(input: () => void): boolean;
  isBusy(): boolean;
  settleLater(): void;
  isRunning(): boolean;
  fail(error: Error): void;
}

/** Dispatches client requests to their handlers (spec: consensus 7.1, wire-grpc 5.2). */
export class ClientRequests {
  readonly #deps: ClientRequestsDependencies;
  readonly #writes: WriteRequests;
  readonly #reads: ReadRequests;
  readonly #watches: Watches;
  readonly #messageStreams: MessageStreams;
  readonly #refusal: (request: RaftClientRequest) => RaftClientReply | undefined;

  constructor(
    deps: ClientRequestsDependencies,
    handlers: { writes: WriteRequests; reads: ReadRequests; watches: Watches },
    refusal: (request: RaftClientRequest) => RaftClientReply | undefined,
  ) {
    this.#refusal = refusal;
    this.#deps = deps;
    this.#writes = handlers.writes;
    this.#reads = handlers.reads;
    this.#watches = handlers.watches;
    const { config } = deps;
    const limits = {
      get byteLimit() {
        return config.writeByteLimit;
      },
      idleMs: config.retryCacheExpiryMs,
    };
    this.#messageStreams = new MessageStreams(limits, deps.nowMs);
  }

  submit(request: RaftClientRequest, sink: ReplySink): void {
    const deps = this.#deps;
    if (deps.isBusy()) deps.submit(() => this.#submitLater(request, sink));
    else this.#submitNow(request, sink);
  }

  /** An earlier request may have been rejected in the meantime; this one must not overtake it. */
  #submitLater(request: RaftClientRequest, sink: ReplySink): void {
    if (sink.isAbandoned === true) {
      sink.onFailure(new AlreadyClosedException('an earlier request was sent back'));
    } else this.#submitNow(request, sink);
  }

  /** Drops incomplete message streams when the leader steps down (spec: consensus 3.12). */
  leadershipLost(): void {
    this.#messageStreams.clear();
  }

  #submitNow(request: RaftClientRequest, origin: ReplySink): void {
    const deps = this.#deps;
    const { tracing, memberId, meter } = deps;
    const traced =
      tracing === undefined ? origin : tracedRequest(tracing, memberId, request, origin);
    const sink = new MeasuredSink(traced, meter.requestMeter(request.type), deps.nowMs);
    if (!deps.isRunning()) {
      sink.onFailure(new ServerNotReadyException(`${deps.memberId} is not in RUNNING state`));
      return;
    }
    if (!request.groupId.equals(deps.groupId)) {
      const text = `${deps.memberId}: the request is for ${request.groupId}`;
      sink.onFailure(new GroupMismatchException(text));
      return;
    }
    try {
      const refusal = this.#refusal(request);
      if (refusal === undefined) this.#dispatch(request, sink);
      else sink.onReply(refusal);
    } catch (error) {
      deps.fail(toError(error));
      sink.onFailure(toError(error));
    }
  }

  #dispatch(request: RaftClientRequest, sink: ReplySink): void {
    const { type } = request;
    switch (type.kind) {
      case 'write':
      case 'forward':
        this.#writes.submit(request, sink);
        return;
      case 'read':
        this.#reads.read(request, sink);
        return;
      case 'staleRead':
        this.#reads.staleRead(request, type.minIndex, sink);
        return;
      case 'watch':
        if (isDummy(request.message)) sink.onReply(this.#deps.replies.empty(request));
        else if (checkLeader(this.#deps, request, true, sink)) {
          this.#watches.watch(request, type.index, type.replication, sink);
          this.#deps.settleLater();
        }
        return;
      case 'messageStream':
        // A retried last part gets the result of its write, even during a leadership transfer: the
        // other parts have already been discarded.
        if (this.#isWritten(request)) {
          this.#messageStreams.written(request);
          this.#writes.submit(asWrite(request), sink);
          return;
        }
        // Only the last part is written, so the others are accepted during a transfer, which may
        // fail.
        if (checkLeader(this.#deps, request, !type.endOfRequest, sink))
          this.#messagePart(request, sink);
        return;
      case 'dataStream':
        sink.onFailure(new IllegalStateException('Unexpected request type: DATASTREAM'));
    }
  }

  #messagePart(request: RaftClientRequest, sink: ReplySink): void {
    let whole: RaftClientRequest | undefined;
    try {
      whole = this.#messageStreams.add(request);
    } catch (error) {
      const { replies } = this.#deps;
      // Ratis clients retry a request that fails without a reply, which blocks all later ones.
      if (error instanceof StreamException) {
        sink.onReply(replies.exception(request, replies.stateMachineException(error)));
      } else sink.onFailure(toError(error));
      return;
    }
    if (whole === undefined) sink.onReply(this.#deps.replies.success(request, undefined));
    else this.#writeWhole(request, whole, sink);
  }

  #writeWhole(
    { type, clientId, callId }: RaftClientRequest,
    whole: RaftClientRequest,
    sink: ReplySink,
  ): void {
    const { message } = whole;
    this.#writes.submit(whole, {
      get isAbandoned() {
        return sink.isAbandoned === true;
      },
      get isOver() {
        return sink.isOver === true;
      },
      onReply: (reply) => sink.onReply(reply),
      onFailure: (error) => {
        this.#messageStreams.refused({ type, clientId, callId }, message);
        sink.onFailure(error);
      },
    });
  }

  #isWritten({ type, clientId, callId }: RaftClientRequest): boolean {
    if (type.kind !== 'messageStream' || !type.endOfRequest) return false;
    return this.#deps.retryCache.query(clientId.bytes, callId).kind !== 'absent';
  }
}
