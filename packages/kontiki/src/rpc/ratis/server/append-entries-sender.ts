import { toError } from '../../../common/errors.js';
import { type Loan, loanOf } from '../../../common/loans.js';
import { failedCallOfTrailers } from '../../../proto/convert/index.js';
import { decodeAppendEntriesReply, encodeAppendEntriesRequest } from '../../../proto/wire/index.js';
import type {
  AppendEntriesReplyMessage,
  AppendEntriesRequestHeader,
  LogEntry,
} from '../../../proto/wire/types.js';
import type { CallId } from '../../../protocol/ids.js';
import { messageBytes } from '../../message-bytes.js';
import {
  type ClientStream,
  type RpcChannel,
  type RpcStatus,
  type StandIn,
  StatusCode,
  type StreamListener,
} from '../../transport.js';
import { Paths } from './method-paths.js';

/** The events of an append stream, for the appender. */
export interface AppendStreamListener {
  onReply(reply: AppendEntriesReplyMessage): void;
  /** There is capacity again after `send` returned false. */
  onDrain(): void;
  /** The sender should wait for the replies to its entries, and continue on a new stream. */
  onMoveRequested?(): void;
  /**
   * The stream has ended. `failed` identifies the failed request if the peer reported it; `clean`
   * is true if there was no error.
   */
  onEnd(
    failed: { readonly callId: CallId; readonly isHeartbeat: boolean } | undefined,
    clean: boolean,
    status: RpcStatus,
  ): void;
}

/** The sending side of an append stream, as an appender uses it. */
export interface AppendSender {
  /** Returns false when the stream is full; then wait for `onDrain`. */
  send(header: AppendEntriesRequestHeader, entries: readonly LogEntry[]): boolean;
  /**
   * Has another thread send the request repeatedly while this thread is blocked. Returns undefined
   * if there is no such thread.
   */
  standIn(header: AppendEntriesRequestHeader): StandIn | undefined;
  /** Sends no more requests; further replies are not delivered. */
  halfClose(): void;
  /** Cancels the stream; no more events are delivered. */
  cancel(): void;
}

/** Observes what a stream sends and when it ends. */
export interface AppendStreamMeter {
  /** `hasCapacity` is false when the sender has to wait. */
  sent(bytes: number, hasCapacity: boolean): void;
  ended(stream: AppendStream): void;
}

/** The loans of older requests are never released, so that a stalled peer pins little memory. */
const REQUESTS_WITH_LOANS_MAX = 16;

/** A stream of append requests to one peer. */
export class AppendStream implements AppendSender, StreamListener {
  readonly #listener: AppendStreamListener;
  readonly #stream: ClientStream;
  readonly #meter: AppendStreamMeter | undefined;
  /** The loans of the data in each request. A transport may read it until the reply arrives. */
  readonly #loans = new Map<CallId, Loan[]>();
  #ended = false;

  constructor(channel: RpcChannel, listener: AppendStreamListener, meter?: AppendStreamMeter) {
    this.#listener = listener;
    this.#meter = meter;
    this.#stream = channel.openStream(Paths.appendEntries, this);
  }

  /** Bytes that wait to be sent. */
  get bufferedBytes(): number {
    return this.#stream.bufferedBytes;
  }

  send(header: AppendEntriesRequestHeader, entries: readonly LogEntry[]): boolean {
    const message = encodeAppendEntriesRequest(header, entries);
    this.#retain(header.callId, entries);
    const hasCapacity = this.#stream.send(message);
    this.#meter?.sent(messageBytes(message), hasCapacity);
    return hasCapacity;
  }

  standIn(header: AppendEntriesRequestHeader): StandIn | undefined {
    return this.#stream.standIn?.(encodeAppendEntriesRequest(header, []));
  }

  halfClose(): void {
    this.#end();
    this.#stream.halfClose();
  }

  cancel(): void {
    this.#end();
    this.#stream.cancel();
  }

  onMessage(message: Uint8Array): void {
    if (this.#ended) return;
    let reply: AppendEntriesReplyMessage;
    try {
      reply = decodeAppendEntriesReply(message);
    } catch (error) {
      this.cancel();
      const status = { code: StatusCode.INTERNAL, message: toError(error).message, metadata: {} };
      this.#listener.onEnd(undefined, false, status);
      return;
    }
    if (this.#loans.size > 0 && !reply.isHeartbeat) this.#release(reply.callId);
    this.#listener.onReply(reply);
  }

  onDrain(): void {
    if (!this.#ended) this.#listener.onDrain();
  }

  onMoveRequested(): void {
    if (!this.#ended) this.#listener.onMoveRequested?.();
  }

  onEnd(status: RpcStatus): void {
    if (this.#ended) return;
    this.#end();
    const failed = failedCallOfTrailers(status.metadata);
    this.#listener.onEnd(
      failed === undefined
        ? undefined
        : { callId: failed.callId, isHeartbeat: failed.heartbeat ?? false },
      status.code === StatusCode.OK,
      status,
    );
  }

  #retain(callId: CallId, entries: readonly LogEntry[]): void {
    let loans: Loan[] | undefined;
    for (const { data } of entries) {
      const loan = loanOf(data);
      if (loan === undefined) continue;
      loans ??= [];
      loans.push(loan.retain());
    }
    if (loans === undefined) return;
    const [oldest = callId] = this.#loans.keys();
    if (this.#loans.size === REQUESTS_WITH_LOANS_MAX) this.#loans.delete(oldest);
    this.#loans.set(callId, loans);
  }

  #release(callId: CallId): void {
    for (const loan of this.#loans.get(callId) ?? []) loan.release();
    this.#loans.delete(callId);
  }

  #end(): void {
    this.#ended = true;
    this.#loans.clear();
    this.#meter?.ended(this);
  }
}
