/**
 * The interface between the Ratis services (`rpc/ratis`) and a transport (`rpc/grpc` over HTTP/2,
 * `rpc/memory` in process, the simulator's network). A transport knows nothing of Raft.
 *
 * Contract: messages of a stream arrive in order and at most once; a broken stream loses a suffix
 * in each direction; a failed unary call may have been executed; only the caller retries. Every
 * callback is called asynchronously or from the transport's own input handling, never from inside a
 * call that the user makes on the same object. Nothing is called after `onEnd` (or a call's
 * callback). A connection may live in another thread, hence events and counted credits instead of
 * promises.
 */

import type { DataStreamTransport } from './datastream/types.js';
import type { MessagePool } from './message-pool.js';
import type { PortUsage } from './port-usage.js';

/** gRPC status codes. */
export const StatusCode = {
  OK: 0,
  CANCELLED: 1,
  UNKNOWN: 2,
  INVALID_ARGUMENT: 3,
  DEADLINE_EXCEEDED: 4,
  NOT_FOUND: 5,
  ALREADY_EXISTS: 6,
  PERMISSION_DENIED: 7,
  RESOURCE_EXHAUSTED: 8,
  FAILED_PRECONDITION: 9,
  ABORTED: 10,
  OUT_OF_RANGE: 11,
  UNIMPLEMENTED: 12,
  INTERNAL: 13,
  UNAVAILABLE: 14,
  DATA_LOSS: 15,
  UNAUTHENTICATED: 16,
} as const;
export type StatusCode = (typeof StatusCode)[keyof typeof StatusCode];

/**
 * Header or trailer entries: lower-case names; a name that ends in `-bin` holds bytes, any other
 * printable ASCII text.
 */
export type Metadata = Readonly<Record<string, string | Uint8Array>>;

/** How a call or stream ended. */
export interface RpcStatus {
  readonly code: StatusCode;
  /** `grpc-message`, decoded; empty when absent. */
  readonly message: string;
  /** Trailers other than `grpc-status` and `grpc-message`. */
  readonly metadata: Metadata;
  /**
   * The underlying error, set when the status was created locally (lost connection, cancellation,
   * deadline, size limit).
   */
  readonly cause?: Error;
}

export const OK_STATUS: RpcStatus = { code: StatusCode.OK, message: '', metadata: {} };

/** One message, or its parts in order (a header and a payload that must not be copied twice). */
export type OutgoingMessage = Uint8Array | readonly Uint8Array[];

/** The events of a stream. */
export interface StreamListener {
  /**
   * One whole message. The bytes belong to the receiver; they may be a view on a buffer that other
   * small messages share.
   */
  onMessage(message: Uint8Array): void;
  /** Server side: the client sends no more. Client side: never called. */
  onHalfClose?(): void;
  /**
   * The stream has ended. On the server side it was cancelled or lost; never called after the
   * server's own `end`.
   */
  onEnd(status: RpcStatus): void;
  /** There is capacity again after `send` returned false. */
  onDrain?(): void;
  /**
   * The stream's connection is moving to another thread, at either end. The stream keeps working.
   * A client finishes the requests in flight and continues on a new stream. A server gets this
   * event only for Ratis, which does not move by itself, and may get it repeatedly. A listener
   * that wraps another one must pass this event on, or that stream stays where it is.
   */
  onMoveRequested?(): void;
}

/** Common to both ends of a stream. */
export interface RpcStream {
  /**
   * Queues one message. Returns false when the stream's buffer is above its high-water mark: the
   * message is still accepted, but the sender must wait for `onDrain` before sending more. Ignored
   * after the stream has ended. The buffers must not be modified afterwards.
   */
  send(message: OutgoingMessage): boolean;
  /** Bytes accepted but not yet handed to the operating system. */
  readonly bufferedBytes: number;
  /**
   * Stops reading: the peer is slowed down by flow control. At most what is already in flight
   * arrives after it.
   */
  pause(): void;
  resume(): void;
}

/** A message that another thread sends while the thread that registered it is blocked. */
export interface StandIn {
  /** Stops sending the message; the other thread is notified immediately. */
  cancel(): void;
}

export interface ClientStream extends RpcStream {
  /**
   * True if nothing reads a message's memory once the peer has it, or after `cancel` or `onEnd`.
   *
   * @internal
   */
  readonly forgetsMessages?: boolean;
  /**
   * Has `message` sent repeatedly while the calling thread is blocked, for a limited time and only
   * if nothing else waits to be sent. Stops when the stream ends, or on `cancel`. Undefined if the
   * connection is in the calling thread.
   */
  standIn?(message: OutgoingMessage): StandIn;
  /** No more messages from this side. */
  halfClose(): void;
  /** Ends the stream at once; the peer sees CANCEL. `onEnd` is called with CANCELLED. */
  cancel(): void;
}

export interface ServerStream extends RpcStream {
  /**
   * Reports how many received bytes the handler holds while it waits for more. They count toward
   * the inbound memory limit, if there is one.
   */
  keep?(byteCount: number): void;
  /**
   * Sets whether large messages may arrive in reused buffers, each with a `Loan` that the listener
   * releases. Messages that are already on their way to the listener stay as they are.
   * `isLending` defaults to true.
   *
   * @internal
   */
  lendMessages?(isLending?: boolean): void;
  /** Ends the stream; queued messages go first. */
  end(status: RpcStatus): void;
  readonly peer: PeerIdentity;
}

/** The identity of the other end of a connection. */
export interface PeerIdentity {
  /** `host:port` as seen by the socket. */
  readonly remoteAddress: string;
  /**
   * Subject common name and alternative names of the verified client certificate; empty without
   * mutual TLS.
   */
  readonly certificateNames: readonly string[];
  /**
   * True if the verified certificate is also valid for a TLS server; false for a client-only
   * certificate and without mutual TLS.
   */
  readonly hasServerCertificate: boolean;
}

/** The identity of a peer that presented no certificate. */
export const NO_CERTIFICATE = {
  certificateNames: [],
  hasServerCertificate: false,
} as const satisfies Omit<PeerIdentity, 'remoteAddress'>;

export interface CallOptions {
  /** The call fails with DEADLINE_EXCEEDED after this many milliseconds; sent as `grpc-timeout`. */
  readonly timeoutMs?: number;
  readonly metadata?: Metadata;
  /**
   * gRPC only: replies of more than 64 KiB arrive in buffers of this pool. On an I/O thread they
   * arrive in that thread's shared buffers instead. The listener releases the `loanOf` each reply
   * when it is done with the reply.
   */
  readonly pool?: MessagePool;
}

/** Ends a unary call early; its callback gets CANCELLED. */
export interface PendingCall {
  cancel(): void;
}

export type ChannelState = 'idle' | 'connecting' | 'ready' | 'backoff' | 'closed';

/**
 * The state of the I/O threads, as seen from a channel whose streams run in one of them.
 *
 * @internal
 */
export interface ChannelLoad {
  /** True if the channel's thread is so busy that it or the peer's has little time left. */
  readonly isSaturated: boolean;
  /** The number of I/O threads that could serve a channel. */
  readonly threads: number;
}

/** A connection to one address; connects on first use, reconnects with back-off. */
export interface RpcChannel {
  readonly target: string;
  readonly state: ChannelState;
  /**
   * The number of stream connections established so far; undefined if the transport has no
   * connections.
   */
  readonly connects?: number;
  /**
   * Undefined unless the load has moved the channel's streams to an I/O thread.
   *
   * @internal
   */
  readonly load?: ChannelLoad | undefined;
  /**
   * Asks the open streams to continue on another channel.
   *
   * @internal
   */
  giveUpStreams?(): void;
  /**
   * Opens a bidirectional stream. While connecting, messages are buffered (bounded by the stream's
   * high-water mark).
   */
  openStream(path: string, listener: StreamListener, options?: CallOptions): ClientStream;
  /**
   * Calls a unary method. `callback` is called exactly once; `reply` is defined iff status is OK.
   */
  call(
    path: string,
    request: OutgoingMessage,
    options: CallOptions,
    callback: (status: RpcStatus, reply: Uint8Array | undefined) => void,
  ): PendingCall;
  /**
   * Sets the certificates for new connections. Open connections keep theirs, and are closed if the
   * other end's certificate is now revoked. Throws TlsConfigurationError. Absent if the transport
   * does not use Kontiki's TLS.
   */
  updateTls?(tls: TlsOptions): void;
  /** Resets the back-off, so that the next use connects immediately. */
  resetBackoff(): void;
  /**
   * New calls fail; open ones may finish within `graceMs` and are then aborted. `done` is called
   * when the socket is closed.
   */
  close(graceMs: number, done?: () => void): void;
}

/** Handles one incoming bidirectional stream and returns its listener. */
export type StreamHandler = (stream: ServerStream) => StreamListener;

/** A unary call at the server. Complete it exactly once, with `reply` or `fail`. */
export interface ServerCall {
  readonly request: Uint8Array;
  readonly peer: PeerIdentity;
  /** Milliseconds until the caller's deadline at arrival, or undefined. */
  readonly timeoutMs: number | undefined;
  reply(message: OutgoingMessage): void;
  fail(status: RpcStatus): void;
  /**
   * Calls `listener` when the caller abandons the call (cancellation, deadline, lost connection).
   */
  onCancel(listener: () => void): void;
}
export type UnaryHandler = (call: ServerCall) => void;

export interface ServiceDefinition {
  /** Full path (`/package.Service/method`) to handler. */
  readonly streams?: Readonly<Record<string, StreamHandler>>;
  readonly unary?: Readonly<Record<string, UnaryHandler>>;
}

export interface RpcServer {
  addService(service: ServiceDefinition): void;
  /**
   * Starts accepting connections. Rejects with an error that names the address and the reason (in
   * use, no permission).
   */
  listen(): Promise<void>;
  /** See `RpcChannel.updateTls`. */
  updateTls?(tls: TlsOptions): void;
  /** The bound host and the actual port. Available only after `listen`. */
  readonly address: { readonly host: string; readonly port: number };
  /**
   * Refuses new connections and streams (GOAWAY); open ones may finish within `graceMs` and are
   * then aborted.
   */
  close(graceMs: number): Promise<void>;
}

/** The content of a file: PEM as text or bytes, DER or PKCS #12 as bytes. */
export type PemSource = string | Uint8Array;

/** What error messages call each TLS option, such as the file that it was read from. */
export interface TlsSourceNames {
  readonly trustCertificates?: string;
  readonly certificateChain?: string;
  readonly privateKey?: string;
  readonly revocationLists?: string;
  readonly passphrase?: string;
  readonly trustPassphrase?: string;
}

/** The certificates and key of one TLS slot. */
export interface TlsOptions {
  /** The CAs that may sign the other end's certificate, or a PKCS #12 truststore. */
  readonly trustCertificates?: PemSource;
  /** Our certificate and its intermediate CAs in any order, or a PKCS #12 keystore. */
  readonly certificateChain?: PemSource;
  /** The key of our certificate, or the same PKCS #12 keystore. */
  readonly privateKey?: PemSource;
  /** Certificate revocation lists. Each CA in the other end's chain then needs a current one. */
  readonly revocationLists?: PemSource;
  /** Decrypts the private key or the keystore. */
  readonly passphrase?: string;
  /** Decrypts a PKCS #12 truststore. Default: `passphrase`. */
  readonly trustPassphrase?: string;
  readonly sourceNames?: TlsSourceNames;
  /** Server: demand a client certificate. Client: present ours. */
  readonly mutual: boolean;
}

/** Limits and windows shared by the channels and servers of one transport. */
export interface TransportLimits {
  /**
   * The largest message accepted from a peer, in bytes; a larger one ends the stream with
   * RESOURCE_EXHAUSTED.
   */
  readonly maxInboundMessageBytes: number;
  /**
   * Largest message sent, bytes; a larger one fails locally with RESOURCE_EXHAUSTED before anything
   * is sent.
   */
  readonly maxOutboundMessageBytes: number;
  /** HTTP/2 window of each stream and of the connection, bytes. */
  readonly flowControlWindowBytes: number;
  /**
   * True if the windows may grow beyond `flowControlWindowBytes` to fill a link with a long delay.
   *
   * @internal
   */
  readonly growsWindow?: boolean;
  /** The high-water mark above which `send` returns false, in bytes per stream. */
  readonly sendBufferBytes: number;
  /** Largest header list accepted, bytes (HTTP/2 accounting). */
  readonly maxHeaderListBytes: number;
  /**
   * A silent peer is pinged after this long. A client pings only as often as Ratis servers allow,
   * and 0 means 10 seconds. A server always pings, and 0 means one minute.
   */
  readonly keepaliveTimeMs: number;
  /** The connection is dropped when a ping gets no reply for this long. */
  readonly keepaliveTimeoutMs: number;
  /** The initial and the maximum back-off between connection attempts. */
  readonly reconnectBackoffMinMs: number;
  readonly reconnectBackoffMaxMs: number;
  /** The timeout of a connection attempt (TCP, TLS, SETTINGS). */
  readonly connectTimeoutMs: number;
}

export interface ServerOptions {
  /**
   * The maximum number of concurrent connections per thread; further ones are closed immediately.
   * Default: unlimited.
   */
  readonly connectionsMax?: number;
  /**
   * The memory limit, in bytes, for all messages that are incomplete or not yet consumed. Above it,
   * senders have to wait or their streams end with RESOURCE_EXHAUSTED. Replies that peers have not
   * read may use twice as much. Default: 1 GiB.
   */
  readonly inboundMemoryBytes?: number;
  /** With this, `connectionsMax` holds for all threads of the port together. @internal */
  readonly usage?: PortUsage;
  /** A thread may exceed `inboundMemoryBytes` while all threads are within this. @internal */
  readonly portMemoryBytes?: number;
  /** Streams begin with this window, and grow to that of `limits` within a budget. @internal */
  readonly firstWindowBytes?: number;
  /** The methods whose streams lend from their first message on: see `lendMessages`. @internal */
  readonly lendingPaths?: readonly string[];
  readonly host: string | undefined;
  /** 0 picks a free port. */
  readonly port: number;
  readonly tls: TlsOptions | undefined;
  readonly limits: TransportLimits;
}

export interface ChannelOptions {
  readonly tls: TlsOptions | undefined;
  readonly limits: TransportLimits;
  /**
   * Marks a channel that carries far more data than others, such as entries compared with votes and
   * heartbeats. Bulk channels are spread evenly over the event-loop threads.
   */
  readonly isBulk?: boolean;
}

/** Creates channels and servers: `rpc/grpc`, `rpc/memory`, or the simulator's network. */
export interface RpcTransport {
  /**
   * True when the transport hands the TLS options to Node's TLS. Servers and clients then validate
   * them at start and on renewal; any other transport receives them as they were given.
   */
  readonly usesNodeTls?: boolean;
  createChannel(target: string, options: ChannelOptions): RpcChannel;
  createServer(options: ServerOptions): RpcServer;
  /**
   * Calls `callback` once the input currently pending at the sockets has been delivered. For
   * transports whose sockets are in other threads; otherwise the end of the event-loop tick is used
   * (`Timers.defer`).
   */
  afterInput?(callback: () => void): void;
  /** Carries data streams instead of sockets, in test clusters. @internal */
  readonly dataStreams?: DataStreamTransport | undefined;
}
