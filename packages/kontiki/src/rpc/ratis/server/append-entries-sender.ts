import { toError } from '../../../common/errors.js';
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

/** What an append stream tells the appender. */
export interface AppendStreamListener {
  onReply(reply: AppendEntriesReplyMessage): void;
  /** There is room again after `send` returned false. */
  onDrain(): void;
  /**
   * The stream is over. `failed` names the request when the peer told which; `clean`: completed
   * without an error.
   */
  onEnd(
    failed: { readonly callId: CallId; readonly isHeartbeat: boolean } | undefined,
    clean: boolean,
    status: RpcStatus,
  ): void;
}

/** What an appender does with its streams. */
export interface AppendSender {
  /** False: the stream is full, wait for `onDrain`. */
  send(header: AppendEntriesRequestHeader, entries: readonly LogEntry[]): boolean;
  /**
   * Has the request sent again and again while this thread stands still; undefined where no other
   * thread can do so.
   */
  standIn(header: AppendEntriesRequestHeader): StandIn | undefined;
  /** No more requests; replies are no longer told. */
  halfClose(): void;
  /** Drops the stream; nothing more is told. */
  cancel(): void;
}

/** Is told what a stream sends, and when it is over. */
export interface AppendStreamMeter {
  /** `room` is false when the sender was told to wait. */
  sent(bytes: number, room: boolean): void;
  ended(stream: AppendStream): void;
}

/** A stream of append requests to one peer. */
export class AppendStream implements AppendSender, StreamListener {
  readonly #listener: AppendStreamListener;
  readonly #stream: ClientStream;
  readonly #meter: AppendStreamMeter | undefined;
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
    const room = this.#stream.send(message);
    this.#meter?.sent(messageBytes(message), room);
    return room;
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
    this.#listener.onReply(reply);
  }

  onDrain(): void {
    if (!this.#ended) this.#listener.onDrain();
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

  #end(): void {
    this.#ended = true;
    this.#meter?.ended(this);
  }
}
