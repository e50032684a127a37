import type { Socket } from 'node:net';
import { messageOf } from '../../../common/errors.js';
import type { Logger } from '../../../common/logger.js';
import type { GrpcServer } from '../../grpc/server.js';
import { INBOUND_MEMORY_BYTES } from '../../grpc/server-connections.js';
import { MethodTable } from '../../method-table.js';
import { newUsage } from '../../port-usage.js';
import { loadTls } from '../../tls/material.js';
import type { RpcServer, ServerOptions, ServiceDefinition, TlsOptions } from '../../transport.js';
import { Acceptor } from '../acceptor.js';
import type { ThreadLink } from '../thread-link.js';
import { type Bound, ThreadListener } from '../thread-listener.js';
import { type HomeSocket, type ListenerEvents, MovablePort } from './movable-port.js';
import type { Flow, MovableContext, PoolMember } from './pool-member.js';

/** The window with which the connections of a thread begin, unless the window is set. */
const THREAD_WINDOW_BYTES = 4 * 1_024 * 1_024;

/** A gRPC server on a `MovablePort`. */
export class MovableServer implements RpcServer, PoolMember {
  readonly #home: GrpcServer;
  readonly #context: MovableContext;
  readonly #port: MovablePort<ThreadListener>;
  /** Undefined unless Node can hand a socket over. The threads then share the listening socket. */
  readonly #acceptor: Acceptor | undefined;
  readonly #methods = new MethodTable();
  readonly #services: ServiceDefinition[] = [];
  #options: ServerOptions;
  #address: Bound | undefined;
  /** The threads for the next connections that the acceptor gets. */
  #targets: ThreadLink[] = [];

  constructor(
    home: GrpcServer,
    options: ServerOptions,
    context: MovableContext,
    accepting: 'handOver' | 'sharedSocket',
  ) {
    this.#home = home;
    this.#options = options;
    this.#context = context;
    const place = (socket: Socket, address: string) => this.#place(socket, address);
    const { runtime, logger } = context;
    const handsOver = accepting === 'handOver';
    this.#acceptor = handsOver ? new Acceptor(options, place, runtime.clock, logger) : undefined;
    this.#port = new MovablePort(
      {
        home: handsOver ? undefined : socketOf(home),
        port: () => this.address.port,
        createListener: (thread, events) => this.#createListener(thread, events),
        listen: (listener, descriptor) =>
          listener.listen({ port: this.address.port, accepting, descriptor }),
        onCheck: (targets) => {
          // A thread that has ended must not stay here, since it holds the pool's buffers.
          const kept = targets.length > 0 ? targets : this.#targets;
          this.#targets = kept.filter((thread) => this.#port.accepting.has(thread));
        },
      },
      context,
    );
  }

  get logger(): Logger {
    return this.#context.logger;
  }

  get address(): Bound {
    return this.#address ?? this.#home.address;
  }

  get threads(): ThreadLink[] {
    return [...this.#port.listeners.keys()];
  }

  addService(service: ServiceDefinition): void {
    this.#home.addService(service);
    this.#methods.add(service);
    this.#services.push(service);
    for (const listener of this.#port.listeners.values()) listener.addService(service);
  }

  listen(): Promise<void> {
    const opening = this.#open();
    this.#port.waitFor(opening.catch(() => undefined)); // the caller gets the error
    return opening;
  }

  async #open(): Promise<void> {
    if (this.#acceptor === undefined) await this.#home.listen();
    this.#address = (await this.#acceptor?.listen()) ?? this.#home.address;
    if (!this.#port.isClosed) this.#context.join(this);
  }

  updateTls(renewed: TlsOptions): void {
    this.#home.updateTls(renewed);
    this.#options = { ...this.#options, tls: renewed };
    for (const listener of this.#port.listeners.values()) listener.updateTls(portable(renewed));
  }

  async close(graceMs: number): Promise<void> {
    await this.#port.close(graceMs, () => {
      this.#acceptor?.close();
      return this.#home.close(graceMs);
    });
    this.#context.leave(this);
  }

  flows(): Flow[] {
    const port = this.#port;
    const flowsOf = (thread: ThreadLink | undefined, part: GrpcServer | ThreadListener) =>
      part.traffic.bulk.map(({ address, bytesPerSecond, costsRetry }) => ({
        ...{ thread, bytesPerSecond, costsRetry },
        moveTo: (to: ThreadLink) => port.planMove(to, () => part.requestMove(address)),
      }));
    const inThreads = [...port.listeners].flatMap(([thread, part]) => flowsOf(thread, part));
    return port.isMovable ? [...flowsOf(undefined, this.#home), ...inThreads] : [];
  }

  follow(): void {
    this.#port.follow();
  }

  #createListener(thread: ThreadLink, events: ListenerEvents): ThreadListener {
    const { runtime, logger } = this.#context;
    const owner = { ...events, methods: this.#methods, timers: runtime.timers, logger };
    const listener = new ThreadListener(thread, this.#threadOptions(), owner);
    for (const service of this.#services) listener.addService(service);
    return listener;
  }

  /**
   * Each thread gets a share of the memory, but enough for four of the largest messages. It may
   * also use what the others leave, because a stream that finds no memory fails.
   */
  #threadOptions(): ServerOptions {
    const { tls, limits, inboundMemoryBytes: allBytes = INBOUND_MEMORY_BYTES } = this.#options;
    const leastBytes = Math.min(allBytes, 4 * limits.maxInboundMessageBytes);
    const inboundMemoryBytes = Math.max(leastBytes, allBytes / this.#context.pool.threadsMax);
    // A busy thread reads its sockets seldom, which the shortest round trip does not show.
    const leastWindowBytes = Math.min(THREAD_WINDOW_BYTES, Math.floor(inboundMemoryBytes / 64));
    const flowControlWindowBytes = limits.growsWindow
      ? Math.max(limits.flowControlWindowBytes, leastWindowBytes)
      : limits.flowControlWindowBytes;
    return {
      ...this.#options,
      tls: tls && portable(tls),
      limits: { ...limits, flowControlWindowBytes },
      inboundMemoryBytes,
      // A stream that waits holds its window, so many large ones would exceed the memory limit.
      firstWindowBytes: limits.flowControlWindowBytes,
      portMemoryBytes: allBytes,
      usage: newUsage(this.#options.usage),
    };
  }

  /** Gives a connection of the acceptor to a thread, or else to the main thread. */
  #place(socket: Socket, address: string): string | undefined {
    const { connectionsMax = Number.POSITIVE_INFINITY } = this.#options;
    const { listeners, accepting } = this.#port;
    let count = this.#home.socketCount;
    for (const { connections } of listeners.values()) count += connections.count;
    if (count >= connectionsMax) return `there are ${connectionsMax} connections already`;
    this.#targets = this.#targets.filter((thread) => accepting.has(thread));
    const thread =
      accepting.size === 0 ? undefined : (this.#targets.shift() ?? this.#context.pool.leastBusy());
    const listener = thread && accepting.has(thread) && listeners.get(thread);
    try {
      if (listener) listener.adopt(socket, address);
      else this.#home.adopt(socket);
      return undefined;
    } catch (error) {
      return `no thread could accept it: ${messageOf(error)}`;
    }
  }
}

function socketOf(server: GrpcServer): HomeSocket {
  return {
    get descriptor() {
      return server.descriptor;
    },
    stopAccepting: () => server.stopAccepting(),
    acceptWith: (socket) => server.listen({ socket }),
  };
}

/** The options in the form that can be posted to a thread. */
function portable(tls: TlsOptions): TlsOptions {
  return loadTls(tls, 'server').options;
}
