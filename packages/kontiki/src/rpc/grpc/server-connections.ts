import type { Server, Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import { messageOf } from '../../common/errors.js';
import type { Logger } from '../../common/logger.js';
import type { Runtime, Timer } from '../../common/runtime.js';
import { setUsage, Usage } from '../port-usage.js';
import type { TlsMaterial } from '../tls/material.js';
import { identityOf, TlsPeer } from '../tls/peer.js';
import type { PeerIdentity, ServerOptions } from '../transport.js';
import { BulkMeter } from './http2/bulk-meter.js';
import { Http2Connection } from './http2/connection.js';
import { ErrorCode } from './http2/frames.js';
import type { Headers } from './http2/hpack.js';
import { WindowBudget } from './http2/receive-window.js';
import type { Http2Stream } from './http2/stream.js';
import { threadStreamBudget } from './http2/stream-budget.js';
import { type ConnectionMemory, InboundMemory } from './inbound-memory.js';
import { Keepalive, type KeepaliveTimes, keepaliveTimes } from './keepalive.js';
import { type ConnectionOutput, OutboundMemory } from './outbound-memory.js';
import { addressOf, isPortProbe, RefusalLog, tcpSocketOf, UNKNOWN_ADDRESS } from './refusal-log.js';

/**
 * A connection that did not finish TLS and the HTTP/2 preface in this time is closed, milliseconds.
 */
const HANDSHAKE_TIMEOUT_MS = 20_000;

/** The default time after which a silent peer is pinged. */
const PING_TIME_MS = 60_000;

/** The default memory limit for incomplete messages. */
export const INBOUND_MEMORY_BYTES = 1024 * 1024 * 1024;

/**
 * Unread replies may use more memory: many callers may send requests at once, and replies are
 * produced faster than the network carries them.
 */
const OUTBOUND_SHARE = 2;

/** A paused stream holds up to a window, so grown windows may take this part of the memory. */
const WINDOWS_SHARE = 1 / 8;

/** A connection with fewer bytes of large messages in a second is not worth a move. */
export const BULK_BYTES_PER_SECOND = 64 * 1_024;

/** The connections of a server in one thread. @internal */
export interface ServerTraffic {
  /** The connections with bulk traffic that can move, and were not asked to yet. */
  readonly bulk: readonly BulkConnection[];
}

/** @internal */
export interface BulkConnection {
  readonly address: string;
  readonly bytesPerSecond: number;
  /** True if the peer does not move by itself, so that a move makes it repeat its requests. */
  readonly costsRetry: boolean;
}

export interface Connection {
  readonly http2: Http2Connection;
  readonly identity: PeerIdentity;
  readonly tlsPeer?: TlsPeer | undefined;
  readonly memory: ConnectionMemory;
  readonly output: ConnectionOutput;
  readonly bulk: BulkMeter;
  greeted: boolean;
  /** True once a call has come from Ratis, which only leaves a stream that the server ends. */
  isRatis: boolean;
}

export interface ServerConnectionsOptions {
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly options: ServerOptions;
  readonly material: TlsMaterial | undefined;
  onStream(connection: Connection, stream: Http2Stream, headers: Headers): void;
}

/** Tracks the connections of a server: their peers, their errors and their shutdown. */
export class ServerConnections {
  readonly #options: ServerConnectionsOptions;
  readonly #runtime: Runtime;
  readonly #logger: Logger;
  readonly #sockets = new Set<Socket>();
  /** A closed socket no longer reports its address. */
  readonly #addresses = new WeakMap<Socket, string>();
  readonly #connections = new Set<Connection>();
  /** The open connections whose peers were asked to move, and so open another one. */
  readonly #moving = new Set<Http2Connection>();
  readonly #times: KeepaliveTimes;
  readonly #refusals: RefusalLog;
  readonly #memory: InboundMemory;
  readonly #output: OutboundMemory;
  readonly #windows: WindowBudget | undefined;
  /** A handshake uses the material that was current when its socket was accepted. */
  readonly #acceptedWith = new WeakMap<Socket, TlsMaterial | undefined>();
  #material: TlsMaterial | undefined;
  #destroyTimer: Timer | undefined;
  #closing = false;
  #onEmpty: (() => void) | undefined;

  constructor(server: Server, options: ServerConnectionsOptions) {
    const { runtime, logger, material } = options;
    const { limits, inboundMemoryBytes, usage, portMemoryBytes } = options.options;
    this.#options = options;
    this.#material = material;
    this.#times = keepaliveTimes(limits, PING_TIME_MS);
    const memoryBytes = inboundMemoryBytes ?? INBOUND_MEMORY_BYTES;
    const portLimit = (times: number) =>
      usage && portMemoryBytes ? { usage, limitBytes: times * portMemoryBytes } : undefined;
    this.#memory = new InboundMemory(memoryBytes, runtime, logger, portLimit(1));
    const replyBytes = OUTBOUND_SHARE * memoryBytes;
    this.#output = new OutboundMemory(replyBytes, runtime.clock, logger, portLimit(OUTBOUND_SHARE));
    this.#windows = limits.growsWindow ? new WindowBudget(WINDOWS_SHARE * memoryBytes) : undefined;
    this.#runtime = runtime;
    this.#logger = logger;
    this.#refusals = new RefusalLog(logger, runtime.clock);
    const warnIsFull = (peer?: Parameters<typeof addressOf>[0]): void => {
      const reason = `there are ${server.maxConnections} connections already`;
      this.#refusals.warn(addressOf(peer ?? {}), reason);
    };
    server.on('connection', (socket: Socket) => {
      if (this.#countSockets(1)) {
        this.#onSocket(socket);
        if (material === undefined) this.#serve(socket);
        return;
      }
      this.#countSockets();
      warnIsFull(socket);
      socket.destroy();
    });
    server.on('drop', warnIsFull);
    server.on('secureConnection', (socket: TLSSocket) => this.#onSecure(socket));
    server.on('tlsClientError', (error: Error, socket: TLSSocket) => {
      const reason = `TLS handshake failed: ${describeTls(error, socket)}`;
      if (!isPortProbe(error, socket)) this.#refusals.warn(this.#addressOfTls(socket), reason);
      socket.destroy();
    });
  }

  /**
   * Sets the material for new connections, and closes connections whose certificates it revokes.
   */
  renew(material: TlsMaterial): void {
    this.#material = material;
    for (const connection of this.#connections) this.#endIfRevoked(connection);
  }

  get socketCount(): number {
    return this.#sockets.size;
  }

  get traffic(): ServerTraffic {
    const nowMs = this.#runtime.clock.nowMs();
    const bulk: BulkConnection[] = [];
    for (const { http2, identity, bulk: meter, isRatis } of this.#connections) {
      const bytesPerSecond = meter.bytesPerSecond(nowMs);
      if (bytesPerSecond < BULK_BYTES_PER_SECOND || http2.hasAskedToMove) continue;
      if (!http2.peerMovesStreams && !isRatis) continue;
      bulk.push({ address: identity.remoteAddress, bytesPerSecond, costsRetry: isRatis });
    }
    return { bulk };
  }

  /**
   * Asks the peer at `address` to connect again, or all peers if there is no address. The streams
   * of Ratis are ended for that. Any other peer that does not move by itself, such as Kontiki
   * 0.4.0, keeps its open streams, because it may not retry.
   */
  requestMove(address?: string): void {
    for (const { http2, identity, isRatis } of this.#connections) {
      if (address !== undefined && address !== identity.remoteAddress) continue;
      const needsRoom = (isRatis || http2.peerMovesStreams) && !http2.hasAskedToMove;
      if (needsRoom && !this.#countMoves(1)) continue;
      http2.requestMove(isRatis);
      if (needsRoom && http2.hasAskedToMove) this.#moving.add(http2);
    }
    this.#countMoves();
  }

  /**
   * A peer that moves has two connections for a while, and its requests fail if the second one is
   * refused. Returns false if the port lacks the room for all moves.
   */
  #countMoves(newCount = 0): boolean {
    const { usage, connectionsMax = Number.POSITIVE_INFINITY } = this.#options.options;
    if (usage === undefined) return true;
    const moves = setUsage(usage, Usage.MOVING, this.#moving.size + newCount);
    return moves + Atomics.load(usage.all, Usage.SOCKETS) <= connectionsMax;
  }

  /** GOAWAY to every peer: open streams may finish. */
  closeAll(): void {
    this.#closing = true;
    for (const { http2 } of this.#connections) http2.close();
  }

  destroyAfter(graceMs: number): void {
    this.#destroyTimer?.cancel();
    if (this.#sockets.size === 0) return;
    this.#destroyTimer = this.#runtime.timers.schedule(Math.max(0, graceMs), () =>
      this.destroyAll(),
    );
  }

  /** Destroys all sockets; nothing more is read or written. */
  destroyAll(): void {
    for (const socket of this.#sockets) socket.destroy();
  }

  whenEmpty(callback: () => void): void {
    this.#onEmpty = callback;
    this.#reportEmpty();
  }

  /** Tells the port's other threads of the sockets. Returns false if the port has too many. */
  #countSockets(newCount = 0): boolean {
    const { usage, connectionsMax = Number.POSITIVE_INFINITY } = this.#options.options;
    if (usage === undefined) return true;
    return setUsage(usage, Usage.SOCKETS, this.#sockets.size + newCount) <= connectionsMax;
  }

  #onSocket(socket: Socket): void {
    this.#sockets.add(socket);
    this.#addresses.set(socket, addressOf(socket));
    this.#acceptedWith.set(socket, this.#material);
    socket.setNoDelay(true);
    socket.setKeepAlive(true, 60_000);
    socket.on('error', () => undefined); // `#serve` or the TLS listener reports it
    socket.once('close', () => {
      this.#sockets.delete(socket);
      this.#countSockets();
      this.#reportEmpty();
    });
  }

  #reportEmpty(): void {
    if (this.#onEmpty === undefined || this.#sockets.size > 0) return;
    this.#destroyTimer?.cancel();
    const onEmpty = this.#onEmpty;
    this.#onEmpty = undefined;
    onEmpty();
  }

  #onSecure(socket: TLSSocket): void {
    if (socket.alpnProtocol === 'h2') {
      socket.disableRenegotiation();
      this.#serve(socket);
      return;
    }
    this.#refusals.warn(addressOf(socket), 'TLS peer did not negotiate h2 (ALPN)');
    socket.destroy();
  }

  #serve(socket: Socket): void {
    const { limits, firstWindowBytes } = this.#options.options;
    const accepted = this.#acceptedWith.get(tcpSocketOf(socket) ?? socket);
    const tlsPeer = TlsPeer.of(socket, accepted ?? this.#material);
    const address = addressOf(socket);
    const options = {
      isServer: true,
      runtime: this.#runtime,
      windowBytes: firstWindowBytes ?? limits.flowControlWindowBytes,
      grownWindowBytes: limits.flowControlWindowBytes,
      windowBudget: this.#windows,
      headerListBytesMax: limits.maxHeaderListBytes,
      closeTimeoutMs: this.#times.keepaliveTimeoutMs,
      streamBudget: threadStreamBudget(),
    };
    const http2 = new Http2Connection(socket, options, {
      onReady: () => {
        connection.greeted = true;
      },
      onError: (error) => {
        const what = connection.greeted ? 'HTTP/2 error' : 'peer does not speak HTTP/2';
        this.#refusals.warn(address, `${what}: ${error.message}`);
      },
      onStream: (stream, headers) => {
        connection.isRatis ||= String(headers['user-agent']).includes('grpc-java');
        this.#options.onStream(connection, stream, headers);
      },
      onTooManyStreams: () => {
        const open = `${options.streamBudget.streamsMax} calls are open, all that the heap allows`;
        const advice = 'end the calls that are not needed, or raise --max-old-space-size';
        this.#refusals.warn(address, `${open}; ${advice}`, 'a call');
      },
    });
    const connection: Connection = {
      http2,
      identity: identityOf(tlsPeer, address),
      tlsPeer,
      memory: this.#memory.connect(address),
      output: this.#output.connect(address),
      bulk: new BulkMeter(this.#runtime.clock.nowMs()),
      greeted: false,
      isRatis: false,
    };
    this.#watch(socket, connection);
    if (this.#closing) http2.close();
    // The handshake may have started before the revocation list was updated.
    this.#endIfRevoked(connection);
  }

  /** Tracks a connection until it closes, and closes it if the peer stays silent. */
  #watch(socket: Socket, connection: Connection): void {
    const { timers } = this.#runtime;
    const address = connection.identity.remoteAddress;
    const checkGreeted = (): void => {
      if (connection.greeted || socket.destroyed) return;
      this.#refusals.warn(address, 'no HTTP/2 SETTINGS within 20 s');
      socket.destroy();
    };
    // Data that arrived during a process pause is read first.
    const timer = timers.schedule(HANDSHAKE_TIMEOUT_MS, () => timers.defer(checkGreeted), true);
    const keepalive = new Keepalive(connection.http2, this.#times, timers, (reason) => {
      this.#logger.log('warn', `connection from ${address}: ${reason}`);
      socket.destroy();
    });
    keepalive.start();
    this.#connections.add(connection);
    socket.on('error', (error) => {
      this.#logger.log('debug', `connection from ${address} lost: ${messageOf(error)}`);
      socket.destroy();
    });
    socket.once('close', () => {
      timer.cancel();
      keepalive.stop();
      this.#connections.delete(connection);
      if (this.#moving.delete(connection.http2)) this.#countMoves();
      this.#output.disconnect(connection.output);
    });
  }

  #endIfRevoked(connection: Connection): void {
    const revocation = this.#material && connection.tlsPeer?.revocationBy(this.#material);
    if (revocation === undefined || !this.#connections.delete(connection)) return;
    this.#refusals.warn(connection.identity.remoteAddress, `its certificate is ${revocation}`);
    connection.http2.abort(ErrorCode.CANCEL);
  }

  #addressOfTls(socket: TLSSocket): string {
    const address = addressOf(socket);
    if (address !== UNKNOWN_ADDRESS) return address;
    return this.#addresses.get(tcpSocketOf(socket) ?? socket) ?? UNKNOWN_ADDRESS;
  }
}

function describeTls(error: Error, socket: TLSSocket): string {
  const { reason, code } = error as { reason?: string; code?: string };
  // Node disconnects on a certificate that it cannot verify and stores the reason here (a code,
  // despite the declared type).
  const rejection: unknown = socket.authorizationError;
  if (rejection != null) return `client certificate not accepted (${String(rejection)})`;
  return reason === undefined ? error.message : `${reason} (${code ?? 'TLS'})`;
}
