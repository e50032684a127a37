import type { Socket } from 'node:net';
import { toError } from '../../../common/errors.js';
import type { Runtime, Timer } from '../../../common/runtime.js';
import { BulkPacer } from './bulk-pacer.js';
import { type FrameHandler, FrameParser } from './frame-parser.js';
import {
  DEFAULT_FRAME_BYTES,
  DEFAULT_WINDOW_BYTES,
  ErrorCode,
  Flag,
  FRAME_BYTES_MAX,
  type FrameHeader,
  FrameType,
  frameOf,
  Http2Error,
  headerFrames,
  moveFrame,
  numbersFrame,
  PREFACE,
  Setting,
  settingsFrame,
  UINT31_MAX,
} from './frames.js';
import { encodeHeaders, HeaderDecoder, type Headers } from './hpack.js';
import { Input } from './input.js';
import { Output } from './output.js';
import { ReceiveWindow, type WindowBudget } from './receive-window.js';
import {
  Http2Stream,
  type OutgoingHeaders,
  type StreamOwner,
  WINDOW_UPDATE_PART,
} from './stream.js';
import type { StreamBudget, StreamHolder } from './stream-budget.js';

export interface ConnectionOptions {
  readonly isServer: boolean;
  readonly runtime: Runtime;
  /** The window of each stream and of the connection. */
  readonly windowBytes: number;
  /** With a budget, the windows grow to fill a link with a long delay. */
  readonly windowBudget?: WindowBudget | undefined;
  /** With a budget, the size to which the windows grow on any link. */
  readonly grownWindowBytes?: number;
  readonly headerListBytesMax: number;
  /** How long the peer may take to close its half of the connection. */
  readonly closeTimeoutMs: number;
  /** Servers: limits the streams of this connection together with those of others. */
  readonly streamBudget?: StreamBudget;
}

export interface ConnectionListener {
  /** The peer's first SETTINGS have arrived. */
  onReady(): void;
  /** The peer accepts no new streams. With an error code, the connection ends after this call. */
  onGoaway?(code: number, debugText: string): void;
  /** The peer broke the protocol; the connection ends after this call. */
  onError(error: Http2Error): void;
  /** Servers: the peer opened a stream. */
  onStream?(stream: Http2Stream, headers: Headers): void;
  /** Servers: a stream was refused or reset, because the budget is used up. */
  onTooManyStreams?(): void;
}

/** Ratis' trailers with serialized stack traces need this much (spec: wire-grpc 4.3). */
const HEADER_LIST_BYTES_MIN = 65_536;
/** Large frames cost the sender less, and are never buffered here. */
const FRAME_BYTES = 1_024 * 1_024;
/** A server stops reading from a peer that leaves this much of its control frames unread. */
const UNREAD_CONTROL_BYTES = 1_024 * 1_024;
/** A client always reads, lest both ends wait, but gives up on a peer that leaves this much. */
const UNREAD_CONTROL_BYTES_MAX = 64 * 1_024 * 1_024;
/**
 * Resetting a stream or changing its window costs the peer next to nothing. Ratis cancels calls
 * routinely, so only a flood of such changes ends the connection.
 */
const CHANGES_BURST = 100_000;
const CHANGES_PER_MS = 10;
/** The reply to this ping shows that the client has read the GOAWAY before it. */
const MOVE_PING = Buffer.from('movepoll', 'latin1');
/** How long a connection that failed may take to send its GOAWAY. */
const ABORT_TIMEOUT_MS = 1_000;

/**
 * One end of an HTTP/2 connection, as far as gRPC needs it: no server push and no priorities. It
 * is open, closing (waiting for its streams) or ended. The owner of the socket watches that for
 * errors and for the close.
 *
 * Unlike `node:http2`, it reads into reused memory and decides itself what to send next.
 */
export class Http2Connection implements StreamOwner, FrameHandler, StreamHolder {
  readonly output: Output;
  readonly input: Input;
  readonly isServer: boolean;
  readonly window: ReceiveWindow;
  readonly #socket: Socket;
  readonly #options: ConnectionOptions;
  readonly #listener: ConnectionListener;
  readonly #parser: FrameParser;
  readonly #decoder: HeaderDecoder;
  readonly #streams = new Map<number, Http2Stream>();
  /** Requests that wait until the peer allows another stream. */
  readonly #waiting = new Map<Http2Stream, OutgoingHeaders>();
  /** The highest id that the client has used; servers open no streams. */
  #lastId = -1;
  /** The stream of the DATA frame that is arriving. */
  #receiving: Http2Stream | undefined;
  #unreportedBytes = 0;
  #peerWindowBytes = DEFAULT_WINDOW_BYTES;
  #peerStreamsMax = Number.POSITIVE_INFINITY;
  #mustClearTable = false;
  /** When the peer's changes to streams will be back within their rate. */
  #changesUntilMs = Number.NEGATIVE_INFINITY;
  #isReady = false;
  #state: 'open' | 'closing' | 'ended' = 'open';
  #hasSentGoaway = false;
  #hasAskedToMove = false;
  #peerMovesStreams = false;
  #closeTimer: Timer | undefined;

  constructor(socket: Socket, options: ConnectionOptions, listener: ConnectionListener) {
    const { isServer, runtime } = options;
    this.#socket = socket;
    this.#options = options;
    this.#listener = listener;
    this.isServer = isServer;
    const windowBytes = Math.min(UINT31_MAX, Math.max(DEFAULT_WINDOW_BYTES, options.windowBytes));
    this.window = new ReceiveWindow(windowBytes, options.windowBudget, runtime.clock);
    this.window.growTo(options.grownWindowBytes ?? 0);
    const listBytes = Math.max(HEADER_LIST_BYTES_MIN, options.headerListBytesMax);
    this.#decoder = new HeaderDecoder(listBytes);
    this.#parser = new FrameParser(
      { expectsPreface: isServer, frameBytesMax: FRAME_BYTES, headerBlockBytesMax: 2 * listBytes },
      this,
    );
    this.output = new Output(socket, runtime.timers, isServer, () => this.#limitUnreadControl());
    this.input = new Input(socket, runtime.timers, (bytes, length) => this.#read(bytes, length));
    socket.once('end', () => socket.destroy());
    socket.once('close', () => {
      this.#closeTimer?.cancel();
      this.#stop();
    });
    this.#greet(listBytes);
  }

  get streamCount(): number {
    return this.#streams.size + this.#waiting.size;
  }

  /** False once either end has begun to close, or the stream ids are used up. */
  get acceptsStreams(): boolean {
    const hasId = this.#lastId + 2 * (this.#waiting.size + 1) <= UINT31_MAX;
    return this.#state === 'open' && hasId && !this.#socket.destroyed;
  }

  /** Clients: opens a stream. Check `acceptsStreams` first. */
  request(headers: OutgoingHeaders): Http2Stream {
    const stream = new Http2Stream(this);
    this.#waiting.set(stream, headers);
    this.#openWaiting();
    return stream;
  }

  ping(): void {
    this.output.sendControl(frameOf(FrameType.PING, 0, 0, new Uint8Array(8)));
  }

  /** Accepts no more streams, and ends the connection when the open ones are done. */
  close(): void {
    if (this.#state === 'ended') return;
    this.#state = 'closing';
    if (this.isServer) this.#sendGoaway(ErrorCode.NO_ERROR);
    this.#endIfIdle();
  }

  /** Servers: true once the client was asked to continue on a new connection. */
  get hasAskedToMove(): boolean {
    return this.#hasAskedToMove;
  }

  /** Servers: true if the client reopens its streams by itself when it is asked to move. */
  get peerMovesStreams(): boolean {
    return this.#peerMovesStreams;
  }

  /**
   * Asks for the streams to continue on a new connection, and ends none of them. A server asks its
   * client. With `tellsListeners`, this end's listeners learn of the move too.
   */
  requestMove(tellsListeners: boolean): void {
    if (this.#state === 'ended' || this.#hasSentGoaway || !this.#isReady) return;
    if (this.isServer) {
      if (!this.#hasAskedToMove) {
        this.output.sendControl(moveFrame());
        this.output.sendControl(frameOf(FrameType.PING, 0, 0, MOVE_PING));
      }
      this.#hasAskedToMove = true;
    }
    if (!tellsListeners) return;
    for (const stream of [...this.#streams.values()]) stream.listener?.onMoveRequested?.();
  }

  /** Ends the connection and its streams at once, telling the peer why. */
  abort(code: number): void {
    if (this.#state === 'ended') return;
    this.#hasSentGoaway = false;
    this.#end(code, Math.min(ABORT_TIMEOUT_MS, this.#options.closeTimeoutMs));
  }

  sendHeaders(streamId: number, headers: OutgoingHeaders, endsStream: boolean): void {
    const block = encodeHeaders(headers, this.#mustClearTable);
    this.#mustClearTable = false;
    for (const frame of headerFrames(streamId, block, endsStream)) this.output.sendControl(frame);
  }

  remove(stream: Http2Stream, notify: () => void): void {
    if (this.#streams.delete(stream.id)) this.#options.streamBudget?.closed(this);
    this.#waiting.delete(stream);
    this.#options.runtime.timers.enqueue(() => {
      this.output.prune(this.#streams.size);
      this.#openWaiting();
      this.#endIfIdle();
      notify();
    });
  }

  resetOldestStream(): void {
    const [oldest] = this.#streams.values();
    oldest?.reset(ErrorCode.ENHANCE_YOUR_CALM);
    this.#listener.onTooManyStreams?.();
  }

  onDataStart({ streamId, length, flags }: FrameHeader): void {
    this.#receiving = this.#find(streamId);
    this.#receiving?.onDataStart(length, (flags & Flag.END_STREAM) !== 0);
  }

  onData(chunk: Uint8Array): void {
    this.#receiving?.onData(chunk);
  }

  /** The connection's window reopens at once, so that a paused stream blocks no other. */
  onDataEnd({ flags, length }: FrameHeader): void {
    this.#unreportedBytes += length;
    if (this.#unreportedBytes >= this.window.sizeBytes * WINDOW_UPDATE_PART) {
      this.#extendWindow(this.#unreportedBytes);
      if (this.window.onReceived(this.#unreportedBytes)) this.output.sendControl(settingsFrame([]));
      this.#unreportedBytes = 0;
    }
    this.#receiving?.onDataEnd((flags & Flag.END_STREAM) !== 0);
    this.#receiving = undefined;
  }

  onHeaderBlock({ streamId, flags }: FrameHeader, block: Buffer): void {
    const headers = this.#decoder.decode(block);
    const isLast = (flags & Flag.END_STREAM) !== 0;
    if (this.isServer && streamId > this.#lastId && streamId % 2 === 1) {
      this.#onRequest(this.#add(streamId, new Http2Stream(this)), headers, isLast);
    } else if (typeof headers === 'number') this.#find(streamId)?.reset(headers);
    else this.#find(streamId)?.onHeaders(headers, isLast);
  }

  #onRequest(stream: Http2Stream, headers: Headers | number, isLast: boolean): void {
    if (this.#options.streamBudget?.opened(this) === false) {
      stream.reset(ErrorCode.REFUSED_STREAM);
      this.#listener.onTooManyStreams?.();
    } else if (typeof headers === 'number') stream.reset(headers);
    else if (this.#hasSentGoaway) stream.reset(ErrorCode.REFUSED_STREAM);
    else {
      stream.onRequest(headers, isLast);
      if (stream.isClosed) return;
      this.#listener.onStream?.(stream, headers);
      if (isLast) stream.onRemoteEnd();
    }
  }

  onFrame({ type, flags, streamId }: FrameHeader, payload: Buffer): void {
    const isAck = (flags & Flag.ACK) !== 0;
    if (type === FrameType.WINDOW_UPDATE) this.#onWindowUpdate(streamId, payload);
    else if (type === FrameType.RST_STREAM) this.#onReset(streamId, payload.readUInt32BE(0));
    else if (type === FrameType.PUSH_PROMISE) throw new Http2Error('server push is not enabled');
    else if (type === FrameType.PRIORITY) {
      if (streamId === 0) throw new Http2Error('a PRIORITY frame names no stream');
    } else if (streamId !== 0) throw new Http2Error(`a frame of type ${type} names a stream`);
    else if (type === FrameType.GOAWAY) this.#onGoaway(payload);
    else if (type === FrameType.SETTINGS) this.#onSettings(payload, isAck);
    else if (!isAck) this.output.sendControl(frameOf(FrameType.PING, Flag.ACK, 0, payload));
    else if (this.#hasAskedToMove && payload.equals(MOVE_PING)) {
      // No more streams are on their way. Ratis' client would leave the idle connection open.
      if (this.#state === 'open') this.#state = 'closing';
      this.#endIfIdle();
    } else {
      this.output.pacer?.onPingReply(payload);
      this.output.wake();
    }
  }

  /** Sends the SETTINGS of Ratis (spec: wire-grpc 3.1), and those of Kontiki. */
  #greet(headerListBytes: number): void {
    const { output } = this;
    const windowBytes = this.window.initialBytes;
    if (!this.isServer) output.sendControl(PREFACE);
    output.sendControl(
      settingsFrame([
        this.isServer ? [Setting.MAX_CONCURRENT_STREAMS, UINT31_MAX] : [Setting.ENABLE_PUSH, 0],
        [Setting.INITIAL_WINDOW_SIZE, windowBytes],
        [Setting.MAX_HEADER_LIST_SIZE, Math.min(UINT31_MAX, headerListBytes)],
        [Setting.MAX_FRAME_SIZE, FRAME_BYTES],
        [Setting.ACCEPTS_PINGS, 1],
        ...(this.isServer ? [] : [[Setting.MOVES_STREAMS, 1] as const]),
      ]),
    );
    this.#extendWindow(this.window.sizeBytes - DEFAULT_WINDOW_BYTES);
  }

  #extendWindow(byteCount: number): void {
    if (byteCount > 0) this.output.sendControl(numbersFrame(FrameType.WINDOW_UPDATE, 0, byteCount));
  }

  #read(bytes: Uint8Array, length: number): void {
    if (this.#socket.destroyed) return;
    try {
      this.#parser.push(bytes, length);
      this.#limitUnreadControl();
    } catch (error) {
      if (error instanceof Http2Error) {
        this.#fail(error);
        return;
      }
      // A listener threw. The rest of this input is lost, so no later input could be understood.
      this.abort(ErrorCode.INTERNAL_ERROR);
      throw toError(error);
    }
  }

  #fail(error: Http2Error): void {
    this.#listener.onError(error);
    this.abort(error.errorCode);
  }

  #limitUnreadControl(): void {
    const { controlBytes } = this.output;
    if (this.isServer) this.input.hold(controlBytes > UNREAD_CONTROL_BYTES);
    else if (controlBytes > UNREAD_CONTROL_BYTES_MAX && this.#state !== 'ended') {
      this.#fail(new Http2Error('the peer does not read', ErrorCode.ENHANCE_YOUR_CALM));
    }
  }

  /** An open stream, or undefined for a closed one, whose frames may still be in flight. */
  #find(streamId: number): Http2Stream | undefined {
    if (streamId > this.#lastId || streamId % 2 === 0) {
      throw new Http2Error(`a frame names stream ${streamId}, which was never opened`);
    }
    return this.#streams.get(streamId);
  }

  #add(id: number, stream: Http2Stream): Http2Stream {
    this.#lastId = id;
    this.#streams.set(id, stream);
    stream.id = id;
    stream.addWindow(this.#peerWindowBytes);
    return stream;
  }

  #openWaiting(): void {
    if (this.#waiting.size === 0) return;
    for (const [stream, headers] of this.#waiting) {
      if (this.#streams.size >= this.#peerStreamsMax) return;
      this.#waiting.delete(stream);
      this.sendHeaders(this.#lastId + 2, headers, false);
      this.#add(this.#lastId + 2, stream);
    }
  }

  #onWindowUpdate(streamId: number, payload: Buffer): void {
    const byteCount = payload.readInt32BE(0) & UINT31_MAX;
    if (byteCount === 0) throw new Http2Error('a WINDOW_UPDATE adds nothing');
    if (streamId !== 0) {
      this.#find(streamId)?.addWindow(byteCount);
      return;
    }
    this.output.windowBytes += byteCount;
    if (this.output.windowBytes > UINT31_MAX) {
      throw new Http2Error('the window is too large', ErrorCode.FLOW_CONTROL_ERROR);
    }
    this.output.wake();
  }

  #onReset(streamId: number, code: number): void {
    const stream = this.#find(streamId);
    if (stream === undefined) return;
    stream.close(code);
    if (this.isServer) this.#countChanges(1);
  }

  #countChanges(count: number): void {
    const nowMs = this.#options.runtime.clock.nowMs();
    this.#changesUntilMs = Math.max(nowMs, this.#changesUntilMs) + count / CHANGES_PER_MS;
    if (this.#changesUntilMs - nowMs > CHANGES_BURST / CHANGES_PER_MS) {
      throw new Http2Error('too many streams were reset or changed', ErrorCode.ENHANCE_YOUR_CALM);
    }
  }

  #onSettings(payload: Buffer, isAck: boolean): void {
    if (isAck && payload.length > 0) {
      throw new Http2Error('an acknowledgement has settings', ErrorCode.FRAME_SIZE_ERROR);
    }
    if (isAck) {
      this.#extendWindow(this.window.onAcknowledged());
      return;
    }
    const beforeBytes = this.#peerWindowBytes;
    for (let at = 0; at < payload.length; at += 6) {
      this.#applySetting(payload.readUInt16BE(at), payload.readUInt32BE(at + 2));
    }
    this.output.sendControl(frameOf(FrameType.SETTINGS, Flag.ACK, 0));
    const addedBytes = this.#peerWindowBytes - beforeBytes;
    if (addedBytes !== 0) {
      this.#countChanges(this.#streams.size);
      for (const stream of this.#streams.values()) {
        if (stream.sendWindowBytes + addedBytes > UINT31_MAX) {
          throw new Http2Error('the window of a stream is too large', ErrorCode.FLOW_CONTROL_ERROR);
        }
        stream.addWindow(addedBytes);
      }
    }
    this.#openWaiting();
    if (this.#isReady) return;
    this.#isReady = true;
    this.#listener.onReady();
  }

  #applySetting(id: number, value: number): void {
    if (id === Setting.HEADER_TABLE_SIZE) this.#mustClearTable = true;
    else if (id === Setting.ENABLE_PUSH && value > 1) {
      throw new Http2Error(`ENABLE_PUSH is ${value}`);
    } else if (id === Setting.MAX_CONCURRENT_STREAMS) this.#peerStreamsMax = value;
    else if (id === Setting.INITIAL_WINDOW_SIZE) {
      if (value > UINT31_MAX) {
        throw new Http2Error('the initial window is too large', ErrorCode.FLOW_CONTROL_ERROR);
      }
      this.#peerWindowBytes = value;
    } else if (id === Setting.MAX_FRAME_SIZE) {
      if (value < DEFAULT_FRAME_BYTES || value > FRAME_BYTES_MAX) {
        throw new Http2Error(`the frame size ${value} is out of range`);
      }
      this.output.frameBytesMax = value;
    } else if (id === Setting.ACCEPTS_PINGS && value === 1) {
      this.output.pacer ??= new BulkPacer(this.#options.runtime.clock);
    } else if (id === Setting.MOVES_STREAMS) this.#peerMovesStreams = value === 1;
  }

  #onGoaway(payload: Buffer): void {
    const lastId = payload.readInt32BE(0) & UINT31_MAX;
    const code = payload.readUInt32BE(4);
    if (this.#state === 'open') this.#state = 'closing';
    this.#listener.onGoaway?.(code, payload.toString('latin1', 8));
    if (code !== ErrorCode.NO_ERROR) {
      this.#stop();
      this.#socket.destroy();
      return;
    }
    if (!this.isServer) {
      this.#countChanges(this.streamCount);
      for (const stream of [...this.#streams.values(), ...this.#waiting.keys()]) {
        if (stream.id === 0 || stream.id > lastId) stream.close(ErrorCode.REFUSED_STREAM);
      }
    }
    this.close();
  }

  #sendGoaway(code: number): void {
    if (this.#hasSentGoaway) return;
    this.#hasSentGoaway = true;
    const lastId = this.isServer ? Math.max(0, this.#lastId) : 0;
    this.output.sendControl(numbersFrame(FrameType.GOAWAY, 0, lastId, code));
  }

  #endIfIdle(): void {
    if (this.#state !== 'closing' || this.streamCount > 0) return;
    this.#end(ErrorCode.NO_ERROR, this.#options.closeTimeoutMs);
  }

  /** Input is still read, and dropped: closing with unread input would discard the last output. */
  #end(code: number, timeoutMs: number): void {
    this.#sendGoaway(code);
    this.#stop();
    this.output.end();
    if (this.#socket.destroyed) return;
    const { timers } = this.#options.runtime;
    this.#closeTimer = timers.schedule(timeoutMs, () => this.#socket.destroy(), true);
  }

  #stop(): void {
    this.#state = 'ended';
    this.#parser.stop();
    for (const stream of [...this.#streams.values(), ...this.#waiting.keys()]) {
      stream.close(undefined);
    }
  }
}
