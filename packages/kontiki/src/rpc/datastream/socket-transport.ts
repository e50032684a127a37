import { once } from 'node:events';
import {
  type AddressInfo,
  connect as connectTcp,
  createServer,
  isIP,
  type OnReadOpts,
  type Server,
  Socket,
} from 'node:net';
import {
  type ConnectionOptions,
  connect as connectTls,
  createServer as createTlsServer,
  type TLSSocket,
  Server as TlsServer,
} from 'node:tls';
import { toError } from '../../common/errors.js';
import type { Logger } from '../../common/logger.js';
import type { Runtime } from '../../common/runtime.js';
import { RaftIOException } from '../../protocol/exceptions.js';
import type { BufferPool } from '../buffer-pool.js';
import { dial } from '../dial.js';
import { addressOf, isPortProbe, RefusalLog } from '../grpc/refusal-log.js';
import { parseTarget } from '../grpc/target.js';
import { ListenError } from '../listen-error.js';
import { installOnRead } from '../on-read.js';
import type { HomeSocket } from '../threads/elastic/movable-port.js';
import { type ClientTlsContext, clientTlsContext, serverContextOptions } from '../tls/contexts.js';
import { loadTls, type TlsMaterial } from '../tls/material.js';
import { identityOf, TlsPeer } from '../tls/peer.js';
import type { TlsOptions } from '../transport.js';
import { packetBuffers } from './packet-buffers.js';
import { ReceiveMemory } from './packet-reader.js';
import { SocketConnection } from './socket-connection.js';
import type {
  AcceptHandler,
  ConnectOptions,
  ListenOptions,
  OwnedStreamTransport,
  PacketConnection,
  PacketListener,
  PacketServer,
} from './types.js';

const HANDSHAKE_TIMEOUT_MS = 20_000;

export interface SocketTransportOptions {
  readonly tls: TlsOptions | undefined;
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly pool?: BufferPool;
}

/** A listener whose socket other threads can copy. */
export interface SocketServer extends PacketServer, HomeSocket {
  /** Stops accepting, and resolves when the peers have closed all connections. */
  drain(): Promise<void>;
}

/** Data streams over TCP or TLS sockets of the calling thread. */
export class SocketTransport implements OwnedStreamTransport {
  readonly #runtime: Runtime;
  readonly #logger: Logger;
  readonly #refusals: RefusalLog;
  readonly #pool: BufferPool;
  readonly #servers = new Set<Server>();
  readonly #tlsPeers = new Map<SocketConnection, TlsPeer>();
  #tls: TlsOptions | undefined;
  #clientTls: ClientTlsContext | undefined;
  #serverTls: TlsMaterial | undefined;

  constructor({ tls, runtime, logger, pool }: SocketTransportOptions) {
    this.#tls = tls;
    this.#runtime = runtime;
    this.#logger = logger;
    this.#refusals = new RefusalLog(logger, runtime.clock);
    this.#pool = pool ?? packetBuffers(false, runtime.timers);
  }

  connect(options: ConnectOptions, listener: PacketListener): PacketConnection {
    const memory = new ReceiveMemory(this.#pool);
    const connection = new SocketConnection(
      { ...options, receives: 'reply', memory, runtime: this.#runtime },
      (onread) => this.#open(options.address, onread),
      () => listener,
    );
    const material = this.#clientTls?.material;
    connection.socket.once('secureConnect', () => {
      this.#watch(connection, TlsPeer.of(connection.socket, material), this.#clientTls?.material);
    });
    return connection;
  }

  /** `shared` is a copy of a socket that another thread listens with. */
  async listen(
    options: ListenOptions,
    accept: AcceptHandler,
    shared?: Server,
  ): Promise<SocketServer> {
    const { host, port } = options;
    const memory = new ReceiveMemory(this.#pool, options.memoryBytesMax, options.portMemory);
    const connections = new Set<SocketConnection>();
    const sockets = new Set<Socket>();
    const server = this.#createServer((socket) => {
      const connection = this.#accept(socket, options, memory, accept);
      connections.add(connection);
      socket.once('close', () => connections.delete(connection));
    });
    server.maxConnections = options.connectionsMax;
    server.on('connection', (socket: Socket) => {
      sockets.add(socket);
      socket.once('close', () => sockets.delete(socket));
    });
    server.on('drop', (dropped) => {
      const reason = `the data stream port has ${options.connectionsMax} connections already`;
      this.#refusals.warn(addressOf(dropped ?? {}), reason);
    });
    try {
      await once(server.listen(shared ?? { port, host }), 'listening');
    } catch (error) {
      throw new ListenError(host, port, error);
    }
    server.on('error', (error) => this.#logger.log('error', 'data stream port failed', { error }));
    this.#servers.add(server);
    const bound = server.address() as AddressInfo;
    return {
      address: { host: bound.address, port: bound.port },
      get descriptor() {
        return (server as { _handle?: { fd?: number } })._handle?.fd;
      },
      stopAccepting: () => void server.close(),
      acceptWith: async (socket) => void (await once(server.listen(socket), 'listening')),
      drain: () => new Promise((resolve) => server.close(() => resolve())),
      close: async () => {
        this.#servers.delete(server);
        server.close();
        const closed = [...connections].map((one) => {
          one.close();
          return new Promise((resolve) => one.socket.once('close', resolve));
        });
        await Promise.all(closed);
        // What is left is in its TLS handshake.
        for (const socket of sockets) socket.destroy();
      },
    };
  }

  updateTls(tls: TlsOptions): void {
    const serverTls = this.#serverTls && loadTls(tls, 'server');
    const clientTls = this.#clientTls && clientTlsContext(tls);
    this.#tls = tls;
    this.#serverTls = serverTls;
    this.#clientTls = clientTls;
    for (const server of this.#servers) {
      if (server instanceof TlsServer && serverTls !== undefined) {
        server.setSecureContext(serverContextOptions(serverTls));
      }
    }
    const material = serverTls ?? clientTls?.material;
    for (const [connection, peer] of this.#tlsPeers) endIfRevoked(connection, peer, material);
  }

  async close(): Promise<void> {
    this.#tlsPeers.clear();
  }

  #open(address: string, onread: OnReadOpts): Socket {
    try {
      const target = parseTarget(address);
      if (this.#tls === undefined) return dial(target, (to) => connectTcp({ ...to, onread }));
      this.#clientTls ??= clientTlsContext(this.#tls);
      const { secureContext } = this.#clientTls;
      // SNI carries host names only; without one Node checks the certificate against `host`.
      const servername = isIP(target.host) === 0 ? target.host : '';
      const options: ConnectionOptions & { onread: OnReadOpts } = {
        ...{ servername, secureContext, onread },
      };
      return dial(target, (to) => connectTls({ ...to, ...options }));
    } catch (error) {
      return new Socket().destroy(toError(error));
    }
  }

  #createServer(onSocket: (socket: Socket) => void): Server {
    if (this.#tls === undefined) return createServer(onSocket);
    const { mutual } = this.#tls;
    this.#serverTls ??= loadTls(this.#tls, 'server');
    const options = {
      ...serverContextOptions(this.#serverTls),
      handshakeTimeout: HANDSHAKE_TIMEOUT_MS,
      requestCert: mutual,
      rejectUnauthorized: mutual,
    };
    return createTlsServer(options, onSocket).on('tlsClientError', (error, socket: TLSSocket) => {
      const reason = socket.authorizationError ?? (error as { reason?: string }).reason ?? error;
      const text = `TLS handshake of a data stream failed: ${reason}`;
      if (!isPortProbe(error, socket)) this.#refusals.warn(addressOf(socket), text);
      socket.destroy();
    });
  }

  #accept(
    socket: Socket,
    { packetBytesMax }: ListenOptions,
    memory: ReceiveMemory,
    accept: AcceptHandler,
  ): SocketConnection {
    const peer = TlsPeer.of(socket, this.#serverTls);
    let readsInPlace = false;
    const connection = new SocketConnection(
      { receives: 'request', packetBytesMax, memory, runtime: this.#runtime },
      (onread) => {
        readsInPlace = installOnRead(socket, onread);
        return socket;
      },
      (created) => accept(created, identityOf(peer, addressOf(socket))),
    );
    if (readsInPlace) socket.resume();
    else socket.on('data', (chunk: Buffer) => connection.push(chunk));
    this.#watch(connection, peer, this.#serverTls);
    return connection;
  }

  #watch(
    connection: SocketConnection,
    peer: TlsPeer | undefined,
    current: TlsMaterial | undefined,
  ): void {
    if (peer === undefined) return;
    this.#tlsPeers.set(connection, peer);
    connection.socket.once('close', () => this.#tlsPeers.delete(connection));
    endIfRevoked(connection, peer, current);
  }
}

function endIfRevoked(
  connection: SocketConnection,
  peer: TlsPeer,
  material: TlsMaterial | undefined,
): void {
  const revocation = material && peer.revocationBy(material);
  if (revocation === undefined) return;
  connection.destroy(new RaftIOException(`the certificate of the other end is ${revocation}`));
}
