import type { Server, Socket } from 'node:net';
import { messageOf } from '../../../common/errors.js';
import type { Logger } from '../../../common/logger.js';
import type { GrpcServer } from '../../grpc/server.js';
import { INBOUND_MEMORY_BYTES, type ServerTraffic } from '../../grpc/server-connections.js';
import { MethodTable } from '../../method-table.js';
import { loadTls } from '../../tls/material.js';
import type { RpcServer, ServerOptions, ServiceDefinition, TlsOptions } from '../../transport.js';
import { copySocketHandle, type SocketHandle } from '../accepting.js';
import { Acceptor } from '../acceptor.js';
import type { ThreadLink } from '../thread-link.js';
import { type Bound, ThreadListener } from '../thread-listener.js';
import { firstFailureOf, runForks } from './forks.js';
import type { Flow, MovableContext, PoolMember } from './pool-member.js';

/** Node's default for a listening socket. */
const BACKLOG = 511;

/** A move that waits until threads accept connections. */
interface PlannedMove {
  readonly to: ThreadLink;
  request(): void;
}

/**
 * A server that accepts connections on the main thread until one of them must move to the pool.
 * From then on the pool's threads get all new connections, and the main thread keeps those that
 * have no bulk traffic. An open connection cannot change its thread, because its TLS state cannot,
 * so its peer is asked to connect again. The port is never closed meanwhile.
 */
export class MovableServer implements RpcServer, PoolMember {
  readonly #home: GrpcServer;
  readonly #context: MovableContext;
  /** Undefined unless Node can hand a socket over. The threads then share the listening socket. */
  readonly #acceptor: Acceptor | undefined;
  readonly #methods = new MethodTable();
  readonly #services: ServiceDefinition[] = [];
  readonly #listeners = new Map<ThreadLink, ThreadListener>();
  /** The threads whose listeners take new connections. The other listeners start or retire. */
  readonly #accepting = new Set<ThreadLink>();
  /** The threads that were asked to listen, whatever came of it. */
  readonly #tried = new WeakSet<ThreadLink>();
  #options: ServerOptions;
  #address: Bound | undefined;
  /** The main thread's copy of the listening socket, while it leaves the accepting to threads. */
  #parked: SocketHandle | undefined;
  #planned: PlannedMove[] = [];
  /** The threads for the next connections that the acceptor gets. */
  #targets: ThreadLink[] = [];
  /** Set while listening sockets are being copied. Never rejects. */
  #changing: Promise<void> | undefined;
  #hasWarned = false;
  #isClosed = false;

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
    this.#acceptor =
      accepting === 'handOver' ? new Acceptor(options, place, runtime.clock, logger) : undefined;
  }

  get logger(): Logger {
    return this.#context.logger;
  }

  get address(): Bound {
    return this.#address ?? this.#home.address;
  }

  get threads(): ThreadLink[] {
    return [...this.#listeners.keys()];
  }

  addService(service: ServiceDefinition): void {
    this.#home.addService(service);
    this.#methods.add(service);
    this.#services.push(service);
    for (const listener of this.#listeners.values()) listener.addService(service);
  }

  listen(): Promise<void> {
    const opening = this.#open();
    this.#change(opening.catch(() => undefined)); // the caller gets the error
    return opening;
  }

  async #open(): Promise<void> {
    if (this.#acceptor === undefined) await this.#home.listen();
    this.#address = (await this.#acceptor?.listen()) ?? this.#home.address;
    if (!this.#isClosed) this.#context.join(this);
  }

  updateTls(renewed: TlsOptions): void {
    this.#home.updateTls(renewed);
    this.#options = { ...this.#options, tls: renewed };
    for (const listener of this.#listeners.values()) listener.updateTls(portable(renewed));
  }

  async close(graceMs: number): Promise<void> {
    this.#isClosed = true;
    if (this.#changing !== undefined) await this.#changing;
    this.#acceptor?.close();
    this.#parked?.close();
    this.#parked = undefined;
    const parts = [this.#home, ...this.#listeners.values()];
    await Promise.all(parts.map((part) => part.close(graceMs)));
    this.#context.leave(this);
  }

  flows(): Flow[] {
    const flowsOf = (thread: ThreadLink | undefined, part: GrpcServer | ThreadListener) =>
      part.traffic.bulk.map(({ address, bytesPerSecond, costsRetry }) => ({
        ...{ thread, bytesPerSecond, costsRetry },
        moveTo: (to: ThreadLink) =>
          void this.#planned.push({ to, request: () => part.requestMove(address) }),
      }));
    const inThreads = [...this.#listeners].flatMap(([thread, part]) => flowsOf(thread, part));
    return this.#isClosed ? [] : [...flowsOf(undefined, this.#home), ...inThreads];
  }

  follow(): void {
    if (this.#isClosed || this.#changing !== undefined) return;
    const { serving } = this.#context.pool;
    const usesThreads = this.#planned.length + this.#accepting.size > 0;
    const untried = usesThreads ? serving.filter((thread) => !this.#tried.has(thread)) : [];
    if (untried.length > 0) {
      this.#change(this.#listenIn(untried));
      return;
    }
    const leaving = [...this.#accepting].filter((thread) => !serving.includes(thread));
    for (const thread of leaving) this.#accepting.delete(thread);
    if (this.#accepting.size === 0) this.#unpark();
    for (const thread of leaving) this.#listeners.get(thread)?.retire();
    this.#shareConnectionLimit();
    const planned = this.#planned;
    this.#planned = [];
    // The peers would only come back to the main thread.
    if (this.#accepting.size === 0 || (this.#acceptor ?? this.#parked) === undefined) return;
    if (planned.length > 0) this.#targets = planned.map(({ to }) => to);
    for (const move of planned) move.request();
  }

  #change(change: Promise<void>): void {
    this.#changing = change.then(() => {
      this.#changing = undefined;
      this.follow();
    });
  }

  /** Never rejects. */
  async #listenIn(threads: readonly ThreadLink[]): Promise<void> {
    const { port } = this.address;
    const descriptor = this.#parked?.fd ?? this.#home.descriptor;
    for (const thread of threads) this.#tried.add(thread);
    const steps = threads.map((thread) => () => this.#startListener(thread, port, descriptor));
    if (this.#parked === undefined && descriptor !== undefined) {
      steps.push(() => this.#park(descriptor, port));
    }
    const failure =
      this.#acceptor === undefined
        ? await runForks(steps, this.#context, () => this.#isClosed)
        : await firstFailureOf(steps.map((step) => step()));
    // The descriptor had to stay open while it was being copied.
    if (this.#parked !== undefined) this.#home.stopAccepting();
    if (failure === undefined || this.#hasWarned || this.#isClosed) return;
    this.#hasWarned = true;
    const cause = `its socket cannot be copied: ${messageOf(failure)}`;
    const advice = 'Node 24.24 and newer need no such copy, and no child process for it';
    this.logger.log('warn', `fewer I/O threads serve port ${port}, because ${cause}. ${advice}`);
  }

  async #startListener(thread: ThreadLink, port: number, descriptor: number | undefined) {
    const { runtime, logger } = this.#context;
    const forget = (): void => {
      this.#listeners.delete(thread);
      this.#accepting.delete(thread);
    };
    const listener = new ThreadListener(thread, this.#threadOptions(), {
      ...{ methods: this.#methods, timers: runtime.timers, logger, onClosed: forget },
      onLost: () => {
        forget();
        this.follow();
      },
    });
    this.#listeners.set(thread, listener);
    for (const service of this.#services) listener.addService(service);
    const accepting = this.#acceptor === undefined ? 'sharedSocket' : 'handOver';
    try {
      await listener.listen({ port, accepting, descriptor });
      if (listener.isAlive) this.#accepting.add(thread);
    } catch (error) {
      await listener.close(0);
      forget();
      throw error;
    }
  }

  /** Each thread gets a share of the memory, but enough for four of the largest messages. */
  #threadOptions(): ServerOptions {
    const { tls, limits, inboundMemoryBytes: allBytes = INBOUND_MEMORY_BYTES } = this.#options;
    const leastBytes = Math.min(allBytes, 4 * limits.maxInboundMessageBytes);
    const inboundMemoryBytes = Math.max(leastBytes, allBytes / this.#context.pool.threadsMax);
    return { ...this.#options, tls: tls && portable(tls), inboundMemoryBytes };
  }

  async #park(descriptor: number, port: number): Promise<void> {
    this.#parked = await copySocketHandle(descriptor, port, BACKLOG);
  }

  #unpark(): void {
    const handle = this.#parked;
    if (handle === undefined) return;
    this.#parked = undefined;
    const listening = this.#home.listen({ socket: { _handle: handle } as unknown as Server });
    const report = (error: unknown) => this.logger.log('error', messageOf(error), { error });
    this.#change(listening.catch(report));
  }

  /** The limit holds for the port, so the threads that accept share what is left of it. */
  #shareConnectionLimit(): void {
    const { connectionsMax } = this.#options;
    if (connectionsMax === undefined || this.#acceptor !== undefined) return;
    const listeners = [...this.#listeners.values()];
    const used = listeners.reduce((sum, { traffic }) => sum + traffic.sockets, 0);
    const free = Math.max(0, connectionsMax - used - this.#home.socketCount);
    const limitOf = ({ sockets }: ServerTraffic) =>
      Math.max(1, sockets + Math.ceil(free / this.#accepting.size));
    for (const [thread, listener] of this.#listeners) {
      if (this.#accepting.has(thread)) listener.limitConnections(limitOf(listener.traffic));
    }
  }

  /** Gives a connection of the acceptor to a thread, or else to the main thread. */
  #place(socket: Socket, address: string): string | undefined {
    const { connectionsMax = Number.POSITIVE_INFINITY } = this.#options;
    let count = this.#home.socketCount;
    for (const { connections } of this.#listeners.values()) count += connections.count;
    if (count >= connectionsMax) return `there are ${connectionsMax} connections already`;
    this.#targets = this.#targets.filter((thread) => this.#accepting.has(thread));
    const thread =
      this.#accepting.size === 0
        ? undefined
        : (this.#targets.shift() ?? this.#context.pool.leastBusy());
    const listener = thread && this.#accepting.has(thread) && this.#listeners.get(thread);
    try {
      if (listener) listener.adopt(socket, address);
      else this.#home.adopt(socket);
      return undefined;
    } catch (error) {
      return `no thread could accept it: ${messageOf(error)}`;
    }
  }
}

/** The options in the form that can be posted to a thread. */
function portable(tls: TlsOptions): TlsOptions {
  return loadTls(tls, 'server').options;
}
