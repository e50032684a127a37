/**
 * The interface between data streams and what carries their packets: sockets of this thread,
 * sockets of worker threads, or memory. A transport frames packets and applies back-pressure; it
 * knows nothing of streams.
 *
 * Callbacks are never called from inside a call that the user makes on the same object.
 */

import type { CallId } from '../../protocol/ids.js';
import type { PortLimit } from '../port-usage.js';
import type { ThreadCount } from '../thread-count.js';
import type { PeerIdentity, TlsOptions } from '../transport.js';

/** The header of a request or reply packet. @internal */
export interface PacketHead {
  /** With `streamId`, the key of the stream. 16 bytes. */
  readonly clientId: Uint8Array;
  readonly streamId: CallId;
  /** STREAM_HEADER; otherwise STREAM_DATA. */
  readonly isHeader: boolean;
  /** Data bytes of the stream before this packet. */
  readonly offset: number;
  readonly dataLength: number;
  /** Options of a request. */
  readonly sync: boolean;
  readonly close: boolean;
  /** Fields of a reply. */
  readonly success: boolean;
  readonly bytesWritten: number;
  /** Kontiki's own: the server asks for later streams to use a new connection. Ratis ignores it. */
  readonly asksToMove: boolean;
  /** The `commitInfos` fields as they are on the wire: few readers want them decoded. */
  readonly commitInfos: Uint8Array;
}

/**
 * A received packet. Its data lies in a pooled buffer, which is reused when the last reference is
 * released. A connection stops reading while too much of what it delivered is still referenced.
 * @internal
 */
export interface Packet {
  readonly head: PacketHead;
  readonly data: Uint8Array;
  retain(): void;
  release(): void;
}

/** @internal */
export interface PacketListener {
  /** The listener owns one reference. */
  onPacket(packet: Packet): void;
  /** The last call. `error` is undefined after an orderly close by either side. */
  onClose(error: Error | undefined): void;
  /** Connecting side: later streams should use a new connection. This one keeps working. */
  onMoveRequested?(): void;
}

/** @internal */
export interface PacketConnection {
  /**
   * Sends requests at the connecting side and replies at the accepting side; queues them until the
   * connection is established. `data` is not copied. `onWritten` is called exactly once, when it is
   * no longer needed: also when the connection is lost.
   */
  send(head: PacketHead, data: readonly Uint8Array[], onWritten: () => void): void;
  /** Sends what is queued, for a limited time, and closes. */
  close(): void;
  /** Closes at once; `onClose` gets the error. */
  destroy(error: Error): void;
}

/** @internal */
export interface ConnectOptions {
  /** `host:port`. */
  readonly address: string;
  /** Largest data length of a received packet. */
  readonly packetBytesMax: number;
}

/** @internal */
export interface ListenOptions {
  readonly host: string | undefined;
  /** 0 picks a free port. */
  readonly port: number;
  readonly packetBytesMax: number;
  /** Memory for the received packets of all connections. */
  readonly memoryBytesMax: number;
  readonly connectionsMax: number;
  /** Lets a thread exceed `memoryBytesMax` while all threads of the port are within its limit. */
  readonly portMemory?: PortLimit;
}

/** @internal */
export type AcceptHandler = (connection: PacketConnection, peer: PeerIdentity) => PacketListener;

/** @internal */
export interface PacketServer {
  readonly address: { readonly host: string; readonly port: number };
  /** Stops accepting and closes all connections; resolves when they are gone. */
  close(): Promise<void>;
}

/** @internal */
export interface DataStreamTransport {
  /** Failures, also those of the arguments, are reported through `onClose`. */
  connect(options: ConnectOptions, listener: PacketListener): PacketConnection;
  /** Rejects with ListenError or TlsConfigurationError. */
  listen(options: ListenOptions, accept: AcceptHandler): Promise<PacketServer>;
}

/** A transport that a client or server has created for itself. */
export interface OwnedStreamTransport extends DataStreamTransport {
  /** For new handshakes; connections whose certificates are revoked now are closed. */
  updateTls(tls: TlsOptions): void;
  /** Missing for a transport that has no threads. */
  threadCount?(): ThreadCount;
  /** After its connections and servers are closed: releases its threads. */
  close(): Promise<void>;
}
