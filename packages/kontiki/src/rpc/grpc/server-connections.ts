import type { Http2SecureServer, Http2Server, Http2Session, ServerHttp2Session } from 'node:http2';
import type { Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import { messageOf } from '../../common/errors.js';
import type { Logger } from '../../common/logger.js';
import type { Runtime, Timer } from '../../common/runtime.js';
import type { TlsMaterial } from '../tls/material.js';
import { identityOf, TlsPeer } from '../tls/peer.js';
import { NO_CERTIFICATE, type PeerIdentity, type ServerOptions } from '../transport.js';
import { constants } from './http2.js';
import { type ConnectionMemory, InboundMemory } from './inbound-memory.js';
import { Keepalive, type KeepaliveTimes, keepaliveTimes } from './keepalive.js';
import { ConnectionOutput, OutboundMemory } from './outbound-memory.js';
import { closeOutsideReads, destroyOutsideReads } from './outside-reads.js';
import { addressOf, RefusalLog, UNKNOWN_ADDRESS } from './refusal-log.js';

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

interface Connection {
  readonly identity: PeerIdentity;
  readonly tlsPeer?: TlsPeer | undefined;
  readonly memory: ConnectionMemory;
  readonly output: ConnectionOutput;
  /** The number of open streams. */
  streams: number;
  greeted: boolean;
}

/** Tracks the sockets and sessions of a server: their peers, their errors and their shutdown. */
export class ServerConnections {
  readonly #runtime: Runtime;
  readonly #logger: Logger;
  readonly #sockets = new Set<Socket>();
  /** A closed socket no longer reports its address. */
  readonly #addresses = new WeakMap<Socket, string>();
  readonly #sessions = new Map<ServerHttp2Session, Connection>();
  readonly #times: KeepaliveTimes;
  readonly #refusals: RefusalLog;
  readonly #memory: InboundMemory;
  readonly #output: OutboundMemory;
  /** A handshake uses the material that was current when its socket was accepted. */
  readonly #acceptedWith = new WeakMap<Socket, TlsMaterial | undefined>();
  #material: TlsMaterial | undefined;
  #destroyTimer: Timer | undefined;
  #closing = false;
  #onEmpty: (() => void) | undefined;

  constructor(
    server: Http2Server | Http2SecureServer,
    runtime: Runtime,
    logger: Logger,
    { limits, inboundMemoryBytes }: ServerOptions,
    material?: TlsMaterial,
  ) {
    this.#material = material;
    this.#times = keepaliveTimes(limits, PING_TIME_MS);
    const memoryBytes = inboundMemoryBytes ?? INBOUND_MEMORY_BYTES;
    this.#memory = new InboundMemory(memoryBytes, runtime, logger);
    this.#output = new OutboundMemory(OUTBOUND_SHARE * memoryBytes, runtime.clock, logger);
    this.#runtime = runtime;
    this.#logger = logger;
    this.#refusals = new RefusalLog(logger, runtime.clock);
    server.on('connection', (socket: Socket) => this.#onSocket(socket));
    server.on('drop', (dropped?: { remoteAddress?: string; remotePort?: number }) => {
      const address = addressOf(dropped ?? {});
      this.#refusals.warn(address, `there are ${server.maxConnections} connections already`);
    });
    server.on('sessionError', () => undefined); // reported by the session's own listener
    server.on('unknownProtocol', (socket: Socket | TLSSocket) => {
      this.#refusals.warn(addressOf(socket), 'TLS peer did not negotiate h2 (ALPN)');
      socket.destroy();
    });
    server.on('tlsClientError', (error: Error, socket: TLSSocket) => {
      this.#refusals.warn(
        this.#addressOfTls(socket),
        `TLS handshake failed: ${describeTls(error, socket)}`,
      );
      socket.destroy();
    });
  }

  add(session: ServerHttp2Session): void {
    destroyOutsideReads(session, this.#runtime.timers, this.#times.keepaliveTimeoutMs);
    closeOutsideReads(session, this.#runtime.timers);
    const socket = session.socket;
    const accepted = this.#acceptedWith.get(tcpSocketOf(socket) ?? socket);
    const tlsPeer = TlsPeer.of(socket, accepted ?? this.#material);
    const identity = identityOf(tlsPeer, addressOf(socket));
    const memory = this.#memory.connect(identity.remoteAddress);
    const output = this.#output.connect(identity.remoteAddress);
    const connection: Connection = {
      identity,
      tlsPeer,
      memory,
      output,
      streams: 0,
      greeted: false,
    };
    this.#sessions.set(session, connection);
    const timer = this.#runtime.timers.schedule(
      HANDSHAKE_TIMEOUT_MS,
      () => {
        // Data that arrived during a process pause is read first.
        this.#runtime.timers.defer(() => {
          if (connection.greeted || session.destroyed) return;
          this.#refusals.warn(connection.identity.remoteAddress, 'no HTTP/2 SETTINGS within 20 s');
          session.destroy();
        });
      },
      true,
    );
    session.once('remoteSettings', () => {
      connection.greeted = true;
      timer.cancel();
    });
    const keepalive = this.#watch(session, connection);
    session.on('error', (error) => this.#onSessionError(connection, error));
    session.on('frameError', () => undefined);
    session.once('close', () => {
      timer.cancel();
      keepalive.stop();
      this.#sessions.delete(session);
      this.#output.disconnect(output);
    });
    if (this.#closing) session.close();
    // The handshake may have started before the revocation list was updated.
    this.#endIfRevoked(session, connection);
  }

  /**
   * Sets the material for new connections, and closes connections whose certificates it revokes.
   */
  renew(material: TlsMaterial): void {
    this.#material = material;
    for (const [session, connection] of this.#sessions) this.#endIfRevoked(session, connection);
  }

  #endIfRevoked(session: ServerHttp2Session, { identity, tlsPeer }: Connection): void {
    const revocation = this.#material && tlsPeer?.revocationBy(this.#material);
    if (revocation === undefined || session.destroyed) return;
    this.#refusals.warn(identity.remoteAddress, `its certificate is ${revocation}`);
    session.destroy(undefined, constants.NGHTTP2_CANCEL);
  }

  /**
   * Pings a silent peer. This detects dead connections, and those that Node 20 leaves open but
   * stops reading after it has sent GOAWAY for a protocol error.
   */
  #watch(session: ServerHttp2Session, connection: Connection): Keepalive {
    const { timers } = this.#runtime;
    const keepalive = new Keepalive(session, session.socket, this.#times, timers, (reason) => {
      this.#logger.log('warn', `connection from ${connection.identity.remoteAddress}: ${reason}`);
      session.destroy();
    });
    keepalive.start();
    return keepalive;
  }

  of(session: Http2Session): Omit<Connection, 'greeted'> {
    const known = this.#sessions.get(session as ServerHttp2Session);
    if (known !== undefined) return known;
    const identity = { remoteAddress: UNKNOWN_ADDRESS, ...NO_CERTIFICATE };
    const output = new ConnectionOutput(this.#output, UNKNOWN_ADDRESS);
    return { identity, memory: this.#memory.connect(UNKNOWN_ADDRESS), output, streams: 0 };
  }

  /** GOAWAY to every peer: open streams may finish. */
  closeAll(): void {
    this.#closing = true;
    for (const session of this.#sessions.keys()) session.close();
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
    // Destroying the session would first reset its streams with NO_ERROR.
    for (const socket of this.#sockets) socket.destroy();
  }

  whenEmpty(callback: () => void): void {
    this.#onEmpty = callback;
    this.#reportEmpty();
  }

  #onSocket(socket: Socket): void {
    this.#sockets.add(socket);
    this.#addresses.set(socket, addressOf(socket));
    this.#acceptedWith.set(socket, this.#material);
    socket.setNoDelay(true);
    socket.setKeepAlive(true, 60_000);
    socket.on('error', () => undefined); // the session or the TLS listener reports it
    socket.once('close', () => {
      this.#sockets.delete(socket);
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

  #onSessionError(connection: Connection, error: Error): void {
    const address = connection.identity.remoteAddress;
    const code = String((error as { code?: unknown }).code ?? '');
    const protocol = code.startsWith('ERR_HTTP2');
    if (!connection.greeted)
      this.#refusals.warn(address, `peer does not speak HTTP/2: ${messageOf(error)}`);
    else if (protocol) this.#refusals.warn(address, `HTTP/2 error: ${messageOf(error)}`);
    else this.#logger.log('debug', `connection from ${address} lost: ${messageOf(error)}`);
  }

  #addressOfTls(socket: TLSSocket): string {
    const address = addressOf(socket);
    if (address !== UNKNOWN_ADDRESS) return address;
    return this.#addresses.get(tcpSocketOf(socket) ?? socket) ?? UNKNOWN_ADDRESS;
  }
}

/**
 * The TCP socket below a TLS socket. Node does not document it, so callers must tolerate undefined.
 */
function tcpSocketOf(socket: Socket): Socket | undefined {
  return (socket as { readonly _parent?: Socket | null })._parent ?? undefined;
}

function describeTls(error: Error, socket: TLSSocket): string {
  const { reason, code } = error as { reason?: string; code?: string };
  // Node disconnects on a certificate that it cannot verify and stores the reason here (a code,
  // despite the declared type).
  const rejection: unknown = socket.authorizationError;
  if (rejection != null) return `client certificate not accepted (${String(rejection)})`;
  return reason === undefined ? error.message : `${reason} (${code ?? 'TLS'})`;
}
