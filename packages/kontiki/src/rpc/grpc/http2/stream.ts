import { ErrorCode, Flag, FrameType, frameOf, numbersFrame, UINT31_MAX } from './frames.js';
import type { Headers } from './hpack.js';
import {
  areValidTrailers,
  contentLengthOf,
  isValidRequest,
  isValidResponse,
} from './message-check.js';
import type { Output, Sender } from './output.js';
import type { ReceiveWindow } from './receive-window.js';

export type OutgoingHeaders = Readonly<Record<string, string>>;

export interface Http2StreamListener {
  /** Headers or trailers; on a server only trailers. `isLast`: `onRemoteEnd` follows. */
  onHeaders?(headers: Headers, isLast: boolean): void;
  /** The bytes are valid only during the call. */
  onData(chunk: Uint8Array): void;
  onRemoteEnd(): void;
  /** See `StreamListener.onMoveRequested`. */
  onMoveRequested?(): void;
  /**
   * Called once, asynchronously. `code` is that of a reset by either end, NO_ERROR if both have
   * ended, and undefined if the connection was lost.
   */
  onClose(code: number | undefined): void;
}

/** The bytes that a stream sends. They are taken when the socket and the windows have room. */
export interface DataSource {
  readonly readyBytes: number;
  take(target: Buffer, at: number, count: number): void;
  /** Called when taken bytes were handed to the socket. */
  afterWrite(): void;
}

/** What a stream needs of its connection. */
export interface StreamOwner {
  readonly output: Output;
  readonly isServer: boolean;
  readonly window: ReceiveWindow;
  sendHeaders(streamId: number, headers: OutgoingHeaders, endsStream: boolean): void;
  /** Forgets a stream, and calls `notify` asynchronously. */
  remove(stream: Http2Stream, notify: () => void): void;
}

/** Consumed bytes are reported to the peer when they reach this part of the window. */
export const WINDOW_UPDATE_PART = 1 / 4;

/** One stream: waiting for an id, open, ended by one side, or closed. */
export class Http2Stream implements Sender {
  /** 0 while the peer's limit of concurrent streams keeps it waiting. */
  id = 0;
  isQueued = false;
  bulkAtBytes = Number.NEGATIVE_INFINITY;
  listener: Http2StreamListener | undefined;
  source: DataSource | undefined;
  readonly #owner: StreamOwner;
  #sendWindowBytes = 0;
  /** Received bytes that no WINDOW_UPDATE has reported yet. */
  #unreportedBytes = 0;
  /** The window for receiving. What exceeds the initial window is taken from the budget. */
  #windowBytes: number;
  #isPaused = false;
  #hasHeaders: boolean;
  #isEnding = false;
  #trailers: OutgoingHeaders | undefined;
  #hasLocalEnd = false;
  #hasRemoteEnd = false;
  /** The frame that is being handled ends the peer's side. */
  #isRemoteEnding = false;
  /** What is still to come of a request that has announced its length. */
  #contentLeftBytes: number | undefined;
  #isClosed = false;

  constructor(owner: StreamOwner) {
    this.#owner = owner;
    this.#hasHeaders = owner.isServer;
    this.#windowBytes = owner.window.initialBytes;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  get grownBytes(): number {
    return this.#windowBytes - this.#owner.window.initialBytes;
  }

  get sendableBytes(): number {
    return Math.max(0, Math.min(this.source?.readyBytes ?? 0, this.#sendWindowBytes));
  }

  /** Sends the headers of a response, before its data. */
  respond(headers: OutgoingHeaders): void {
    if (!this.#isClosed) this.#owner.sendHeaders(this.id, headers, false);
  }

  /** Call when the source has more bytes. */
  wake(): void {
    if (this.#isClosed || this.id === 0) return;
    if (this.#isDrained()) this.#endLocally(false);
    else this.#owner.output.schedule(this);
  }

  /** Ends this side after the source's bytes, with `trailers` if given. */
  end(trailers?: OutgoingHeaders): void {
    if (this.#isEnding) return;
    this.#isEnding = true;
    this.#trailers = trailers;
    this.wake();
  }

  /** Closes the stream at once. Bytes that were not taken yet are dropped. */
  reset(code: number): void {
    if (this.#isClosed) return;
    const { output } = this.#owner;
    if (this.id !== 0) output.sendControl(numbersFrame(FrameType.RST_STREAM, this.id, code));
    this.close(code);
  }

  /** Stops extending the peer's window. What it may already send still arrives. */
  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    this.#updateWindow();
  }

  take(target: Buffer, at: number, count: number): number {
    this.source?.take(target, at, count);
    this.#sendWindowBytes -= count;
    if (!this.#isDrained()) return 0;
    const isFlagged = this.#trailers === undefined;
    this.#endLocally(isFlagged);
    return isFlagged ? Flag.END_STREAM : 0;
  }

  afterWrite(): void {
    this.source?.afterWrite();
  }

  get sendWindowBytes(): number {
    return this.#sendWindowBytes;
  }

  /** Changes the window for sending, which a new setting can make negative. */
  addWindow(byteCount: number): void {
    this.#sendWindowBytes += byteCount;
    if (this.#sendWindowBytes > UINT31_MAX) this.reset(ErrorCode.FLOW_CONTROL_ERROR);
    else this.wake();
  }

  /** Servers: the headers that open the stream. Resets it if they are malformed. */
  onRequest(headers: Headers, isLast: boolean): void {
    this.#isRemoteEnding = isLast;
    this.#contentLeftBytes = contentLengthOf(headers);
    const lacksContent = isLast && (this.#contentLeftBytes ?? 0) > 0;
    if (lacksContent || !isValidRequest(headers)) this.reset(ErrorCode.PROTOCOL_ERROR);
  }

  onHeaders(headers: Headers, isLast: boolean): void {
    const isValid = this.#owner.isServer
      ? areValidTrailers(headers)
      : isValidResponse(headers, !this.#hasHeaders);
    const isInformational = !this.#hasHeaders && headers[':status']?.startsWith('1') === true;
    if (this.#hasRemoteEnd) this.reset(ErrorCode.STREAM_CLOSED);
    else if (!isValid) this.reset(ErrorCode.PROTOCOL_ERROR);
    else if (isLast ? isInformational : this.#hasHeaders) this.reset(ErrorCode.PROTOCOL_ERROR);
    else if (!isInformational) {
      this.#hasHeaders = true;
      this.listener?.onHeaders?.(headers, isLast);
      if (isLast) this.onRemoteEnd();
    }
  }

  onDataStart(length: number, isLast: boolean): void {
    this.#isRemoteEnding = isLast;
    this.#unreportedBytes += length;
    if (this.#hasRemoteEnd) this.reset(ErrorCode.STREAM_CLOSED);
    else if (!this.#hasHeaders) this.reset(ErrorCode.PROTOCOL_ERROR);
    else if (this.#unreportedBytes > this.#windowBytes) {
      this.reset(ErrorCode.FLOW_CONTROL_ERROR);
    }
  }

  onData(chunk: Uint8Array): void {
    if (this.#contentLeftBytes !== undefined) {
      this.#contentLeftBytes -= chunk.length;
      if (this.#contentLeftBytes < 0) this.reset(ErrorCode.PROTOCOL_ERROR);
    }
    if (!this.#isClosed) this.listener?.onData(chunk);
  }

  onDataEnd(isLast: boolean): void {
    if (isLast) this.onRemoteEnd();
    else this.#updateWindow();
  }

  onRemoteEnd(): void {
    if ((this.#contentLeftBytes ?? 0) > 0) this.reset(ErrorCode.PROTOCOL_ERROR);
    if (this.#isClosed) return;
    this.#hasRemoteEnd = true;
    if (this.#hasLocalEnd) this.close(ErrorCode.NO_ERROR);
    this.listener?.onRemoteEnd();
  }

  /** Closes the stream without sending anything. */
  close(code: number | undefined): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#sendWindowBytes = 0;
    this.#owner.window.budget?.giveBack(this.grownBytes);
    this.#owner.remove(this, () => {
      const { listener } = this;
      // The output may keep a closed stream in its queue for a while.
      this.listener = undefined;
      this.source = undefined;
      listener?.onClose(code);
    });
  }

  #isDrained(): boolean {
    return this.#isEnding && !this.#hasLocalEnd && (this.source?.readyBytes ?? 0) === 0;
  }

  /** `isFlagged`: the last DATA frame carries the end. */
  #endLocally(isFlagged: boolean): void {
    const owner = this.#owner;
    this.#hasLocalEnd = true;
    if (this.#trailers !== undefined) owner.sendHeaders(this.id, this.#trailers, true);
    else if (!isFlagged)
      owner.output.sendControl(frameOf(FrameType.DATA, Flag.END_STREAM, this.id));
    if (this.#hasRemoteEnd) this.close(ErrorCode.NO_ERROR);
    // A client that has not ended its side would keep the stream open (RFC 9113, 8.1).
    else if (owner.isServer && !this.#isRemoteEnding) this.reset(ErrorCode.NO_ERROR);
  }

  #updateWindow(): void {
    if (this.#unreportedBytes < this.#windowBytes * WINDOW_UPDATE_PART) return;
    if (this.#isPaused || this.#hasRemoteEnd || this.#isClosed) return;
    const { output, window } = this.#owner;
    const addedBytes = window.budget?.take(window.sizeBytes - this.#windowBytes) ?? 0;
    this.#windowBytes += addedBytes;
    const byteCount = this.#unreportedBytes + addedBytes;
    output.sendControl(numbersFrame(FrameType.WINDOW_UPDATE, this.id, byteCount));
    this.#unreportedBytes = 0;
  }
}
