import type { Socket } from 'node:net';
import type { FromWorker, ToWorker } from '../datastream/threads/messages.js';
import type { ServerTraffic } from '../grpc/server-connections.js';
import type {
  ChannelOptions,
  ChannelState,
  Metadata,
  PeerIdentity,
  ServerOptions,
  TlsOptions,
  TransportLimits,
} from '../transport.js';
import type { Accepting } from './accepting.js';
import type { PackedError, PackedStatus } from './packed-errors.js';

/**
 * The records that the main thread and an event-loop thread exchange. Records are tuples, because
 * property names would be sent with each one; those of one tick are sent together in a Batch.
 * Streams opened by the main thread have even ids, and those opened by a peer odd ids. A unary call
 * is a stream with one message each way.
 */
export const ToThread = {
  /** Some messages of up to PACKED_BYTES each. */
  MESSAGES: 1,
  /** One message whose large parts are in slabs. */
  LARGE: 2,
  /** The consumer has read this many bytes of a stream. */
  CONSUMED: 3,
  HALF_CLOSE: 4,
  CANCEL: 5,
  /** The server's side of a stream ends with a status. */
  END: 6,
  OPEN: 7,
  CHANNEL: 8,
  CHANNEL_TLS: 9,
  RESET_BACKOFF: 10,
  CLOSE_CHANNEL: 11,
  SERVER: 12,
  METHODS: 13,
  LISTEN: 14,
  SERVER_TLS: 15,
  CLOSE_SERVER: 16,
  /** No more records follow; the thread exits when its sockets are closed. */
  STOP: 17,
  /**
   * The thread replies with INPUT_READ once it has handed over the input pending at its sockets.
   */
  READ_INPUT: 18,
  /** A message to send on a stream while the main thread is late, with a key to cancel it. */
  STAND_IN: 19,
  STAND_IN_OVER: 20,
  /** The thread closes all connections of its servers and exits. */
  ABORT: 21,
  /** A connection for a server, in a batch of its own. */
  ADOPT: 22,
  /** A stream's large messages may be lent from now on. */
  LEND_MESSAGES: 23,
  /** The buffer of a lent message is free again. */
  GIVE_BACK: 24,
  /** A lent buffer of this size was left to the garbage collector. */
  WRITE_OFF: 25,
  /** The thread replies with the traffic of each channel and server, and then with LOAD. */
  REPORT_LOAD: 26,
  /** A channel opens its connection for streams. */
  CONNECT: 27,
  /** A channel asks its streams to continue on another channel. */
  GIVE_UP_STREAMS: 28,
  /** A server asks the peer at an address to connect again. */
  REQUEST_MOVE: 29,
  /** A server stops accepting, asks all peers to connect again, and closes when they have left. */
  RETIRE_SERVER: 30,
  /** The consumer is ready for the next message. */
  READY: 31,
  /** Messages for the data stream sockets of one transport. */
  DATA_STREAMS: 32,
  /** A data stream transport has no sockets in the thread any more. */
  LEAVE_DATA_STREAMS: 33,
} as const;

export const FromThread = {
  MESSAGES: 1,
  /** This many bytes of a stream were handed to the operating system. */
  WRITTEN: 2,
  HALF_CLOSED: 3,
  ENDED: 4,
  /** A peer opened a stream. */
  ACCEPTED: 5,
  /** Slabs that were written, and may be used again. */
  SLABS_FREE: 6,
  /** One message, at the start of a shared buffer that the thread wants back. */
  LENT: 7,
  CHANNEL_STATE: 8,
  CHANNEL_CLOSED: 9,
  LISTENING: 10,
  LISTEN_FAILED: 11,
  SERVER_CLOSED: 12,
  LOG: 13,
  INPUT_READ: 14,
  /** A connection that arrived through ADOPT was closed. */
  CONNECTION_CLOSED: 15,
  /** See `StreamListener.onMoveRequested`. */
  MOVE_REQUESTED: 16,
  CHANNEL_TRAFFIC: 17,
  SERVER_TRAFFIC: 18,
  /** The part of the time since the last report in which the thread did not wait. */
  LOAD: 19,
  /** Messages from the data stream sockets of one transport. */
  DATA_STREAMS: 20,
  /** A message waits for READY. */
  ASKED: 21,
} as const;

/**
 * Bytes that are copied into the batch or are in shared memory already, or a slab. A `bigint` is
 * the address of a buffer of the main thread.
 */
export type LargePart =
  | Uint8Array
  | readonly [slab: number, memory: SharedArrayBuffer | bigint, byteCount: number, offset: number];

export interface StreamOptions {
  /** On the clock that all threads share (`Clock.nowMs`). */
  readonly deadlineMs: number | undefined;
  readonly metadata: Metadata | undefined;
  /** Whether the stream uses the connection for unary calls. */
  readonly isCall: boolean;
  /** Whether large replies arrive in lent buffers of the thread. */
  readonly isLending: boolean;
}

export interface ListenOptions {
  readonly port: number;
  /** With `handOver` the thread binds no port and only reports that it is ready. */
  readonly accepting: Accepting;
  /**
   * With `sharedSocket`: the descriptor of another thread's socket for the port, if there is one.
   */
  readonly descriptor: number | undefined;
}

/** Where a thread listens. */
export interface Listening {
  readonly host: string;
  readonly port: number;
  /** The thread's own descriptor, which only it may close. */
  readonly descriptor: number | undefined;
}

type To = typeof ToThread;
export type ToThreadRecord =
  | readonly [op: To['MESSAGES'], stream: number, sizes: readonly number[]]
  | readonly [op: To['LARGE'], stream: number, parts: readonly LargePart[]]
  | readonly [op: To['CONSUMED'], stream: number, byteCount: number]
  | readonly [op: To['HALF_CLOSE' | 'READY'], stream: number]
  | readonly [op: To['CANCEL'], stream: number]
  | readonly [op: To['END'], stream: number, status: PackedStatus]
  | readonly [op: To['OPEN'], stream: number, channel: number, path: string, options: StreamOptions]
  | readonly [op: To['CHANNEL'], channel: number, target: string, options: ChannelOptions]
  | readonly [op: To['CHANNEL_TLS'], channel: number, tls: TlsOptions]
  | readonly [op: To['RESET_BACKOFF'], channel: number]
  | readonly [op: To['CLOSE_CHANNEL'], channel: number, graceMs: number]
  | readonly [op: To['SERVER'], server: number, options: ServerOptions]
  | readonly [op: To['METHODS'], server: number, paths: readonly string[], areCalls: boolean]
  | readonly [op: To['LISTEN'], server: number, options: ListenOptions]
  | readonly [op: To['SERVER_TLS'], server: number, tls: TlsOptions]
  | readonly [op: To['CLOSE_SERVER'], server: number, graceMs: number]
  | readonly [op: To['STOP']]
  | readonly [op: To['READ_INPUT']]
  | readonly [op: To['STAND_IN'], stream: number, key: number, message: Uint8Array]
  | readonly [op: To['STAND_IN_OVER'], stream: number, key: number]
  | readonly [op: To['ABORT']]
  | readonly [op: To['LEND_MESSAGES'], stream: number, isLending: boolean]
  | readonly [op: To['GIVE_BACK'], memory: ArrayBufferLike]
  | readonly [op: To['WRITE_OFF'], capacity: number]
  | readonly [op: To['REPORT_LOAD']]
  | readonly [op: To['CONNECT'], channel: number]
  | readonly [op: To['GIVE_UP_STREAMS'], channel: number]
  | readonly [op: To['REQUEST_MOVE'], server: number, address: string]
  | readonly [op: To['RETIRE_SERVER'], server: number]
  | readonly [op: To['DATA_STREAMS'], owner: number, messages: readonly ToWorker[]]
  | readonly [op: To['LEAVE_DATA_STREAMS'], owner: number]
  | readonly [op: To['ADOPT'], server: number, socket: Socket, address: string];

/** The properties of an incoming stream. */
export interface AcceptedStream {
  readonly path: string;
  readonly peer: PeerIdentity;
  readonly timeoutMs: number | undefined;
}

type From = typeof FromThread;
export type FromThreadRecord =
  | readonly [op: From['MESSAGES'], stream: number, sizes: readonly number[]]
  | readonly [op: From['WRITTEN'], stream: number, byteCount: number]
  | readonly [op: From['HALF_CLOSED' | 'ASKED'], stream: number]
  | readonly [op: From['ENDED'], stream: number, status: PackedStatus]
  | readonly [op: From['ACCEPTED'], stream: number, server: number, what: AcceptedStream]
  | readonly [op: From['SLABS_FREE'], slabs: readonly number[]]
  | readonly [op: From['LENT'], stream: number, memory: SharedArrayBuffer, byteCount: number]
  | readonly [op: From['CHANNEL_STATE'], channel: number, state: ChannelState]
  | readonly [op: From['CHANNEL_CLOSED'], channel: number]
  | readonly [op: From['LISTENING'], server: number, listening: Listening]
  | readonly [op: From['LISTEN_FAILED'], server: number, error: PackedError]
  | readonly [op: From['SERVER_CLOSED'], server: number]
  | readonly [op: From['INPUT_READ']]
  | readonly [op: From['CONNECTION_CLOSED'], server: number, address: string]
  | readonly [op: From['MOVE_REQUESTED'], stream: number]
  | readonly [op: From['CHANNEL_TRAFFIC'], channel: number, bytesPerSecond: number]
  | readonly [op: From['SERVER_TRAFFIC'], server: number, traffic: ServerTraffic]
  | readonly [op: From['LOAD'], busy: number]
  | readonly [op: From['DATA_STREAMS'], owner: number, messages: readonly FromWorker[]]
  | readonly [
      op: From['LOG'],
      server: number,
      level: string,
      message: string,
      fields: PackedFields | undefined,
    ];

/** Fields of a log line; errors are packed. */
export type PackedFields = Readonly<Record<string, unknown>>;

/** The records of one tick, and the bytes of their messages in the same order. */
export type Batch<R> = readonly [records: readonly R[], packets: readonly ArrayBuffer[]];

/** The overhead counted for each message while it waits for the consumer. */
const MESSAGE_OVERHEAD_BYTES = 64;

export function creditOf(messageBytes: number): number {
  return messageBytes + MESSAGE_OVERHEAD_BYTES;
}

/**
 * How many bytes of a stream may be between the thread's socket and the consumer before the thread
 * stops reading. Two windows, so that one message is handed over while the next arrives.
 */
export function creditWindowBytes(limits: TransportLimits): number {
  return 2 * Math.max(limits.flowControlWindowBytes, 65_536);
}
