import { type Logger, NULL_LOGGER } from '../../common/logger.js';
import type { Runtime } from '../../common/runtime.js';
import { nodeRuntime } from '../../runtime/node-runtime.js';
import { GrpcTransport } from '../grpc/transport.js';
import { MessagePool } from '../message-pool.js';
import { newUsage } from '../port-usage.js';
import type {
  ChannelOptions,
  RpcChannel,
  RpcServer,
  RpcTransport,
  ServerOptions,
} from '../transport.js';
import { type Accepting, bestAccepting, canShareSockets } from './accepting.js';
import { ThreadChannel } from './channel.js';
import type { ElasticPool } from './elastic/elastic-pool.js';
import { MovableChannel } from './elastic/movable-channel.js';
import { MovableServer } from './elastic/movable-server.js';
import type { MovableContext, PoolMember } from './elastic/pool-member.js';
import { canHandOver } from './hand-over.js';
import { ThreadServer } from './server.js';
import { SlabPool } from './slab-pool.js';
import { ThreadGroup } from './thread-group.js';
import { type CreateThread, createWorker, type ThreadLink } from './thread-link.js';

/** How long `close` waits for threads that still have sockets, milliseconds. */
const CLOSE_LIMIT_MS = 5_000;

/** How long `afterInput` waits for the threads, milliseconds. */
const INPUT_LIMIT_MS = 100;

export interface ThreadedTransportOptions {
  /** Threads for the connections that this process opens; 0: they stay in the calling thread. */
  readonly clientThreads: number;
  /** Threads for the connections that this process accepts; 0: they stay in the calling thread. */
  readonly serverThreads: number;
  /**
   * How long, in milliseconds, threads stand in for the calling thread when it is late
   * (`ClientStream.standIn`). Default: 0, which disables this.
   */
  readonly standInMs?: number;
  /** Its clock must be the system clock, which the threads use. */
  readonly runtime?: Runtime;
  readonly logger?: Logger;
  /** For tests: how connections reach several server threads. Default: the best available mode. */
  readonly accepting?: Accepting;
  /**
   * For tests.
   *
   * @internal
   */
  readonly createThread?: CreateThread;
  /**
   * The connections that follow the load, and the pool that they use. Their group must have no
   * threads of its own.
   *
   * @internal
   */
  readonly elastic?: Elasticity | undefined;
}

/** @internal */
export interface Elasticity {
  readonly pool: ElasticPool;
  readonly clients: boolean;
  readonly servers: boolean;
  /** See `MovableContext`. */
  readonly pauseMsMax: number;
}

/**
 * gRPC over HTTP/2 with sockets, TLS and framing in event-loop threads. One group of threads serves
 * outgoing connections, another incoming ones.
 */
export class ThreadedTransport implements RpcTransport {
  readonly usesNodeTls = true;
  readonly #runtime: Runtime;
  readonly #logger: Logger;
  readonly #inline: GrpcTransport;
  readonly #clients: ThreadGroup;
  readonly #servers: ThreadGroup;
  readonly #accepting: Accepting;
  readonly #elastic: Elasticity | undefined;
  /** The channels and servers of this transport that have joined the pool. */
  readonly #members = new Set<PoolMember>();

  constructor(options: ThreadedTransportOptions) {
    this.#runtime = options.runtime ?? nodeRuntime();
    this.#logger = options.logger ?? NULL_LOGGER;
    this.#elastic = options.elastic;
    this.#accepting =
      options.serverThreads > 1 ? (options.accepting ?? bestAccepting()) : 'oneThread';
    const common = {
      runtime: this.#runtime,
      logger: this.#logger,
      slabs: new SlabPool(),
      standInMs: options.standInMs ?? 0,
      createThread: options.createThread ?? createWorker,
    };
    // A burst begins on this thread. Its buffers are of no use once the traffic has moved.
    const pool = this.#elastic?.servers ? MessagePool.forBursts(this.#runtime.timers) : undefined;
    this.#inline = new GrpcTransport({
      runtime: this.#runtime,
      logger: this.#logger,
      ...(pool && { pool }),
    });
    this.#clients = new ThreadGroup({ ...common, name: 'rpc-client', size: options.clientThreads });
    this.#servers = new ThreadGroup({ ...common, name: 'rpc-server', size: options.serverThreads });
  }

  /**
   * Throws InvalidArgumentError for a bad target, TlsConfigurationError for an unusable TLS slot.
   */
  createChannel(target: string, options: ChannelOptions): RpcChannel {
    if (this.#clients.size > 0) {
      return new ThreadChannel(target, options, this.#clients, this.#runtime);
    }
    const inline = this.#inline.createChannel(target, options);
    if (this.#elastic?.clients !== true) return inline;
    return new MovableChannel(inline, options, this.#contextIn(this.#elastic));
  }

  /** Throws TlsConfigurationError for an unusable TLS slot. */
  createServer(options: ServerOptions): RpcServer {
    if (this.#servers.size > 0) {
      return new ThreadServer(options, this.#servers, this.#accepting, this.#runtime, this.#logger);
    }
    if (this.#elastic?.servers !== true || !(canHandOver() || canShareSockets())) {
      return this.#inline.createServer(options);
    }
    const ofPort = { ...options, usage: newUsage() };
    const home = this.#inline.createServer(ofPort);
    const accepting = canHandOver() ? 'handOver' : 'sharedSocket';
    return new MovableServer(home, ofPort, this.#contextIn(this.#elastic), accepting);
  }

  #contextIn({ pool, pauseMsMax }: Elasticity): MovableContext {
    const join = (member: PoolMember): void => {
      this.#members.add(member);
      pool.join(member);
    };
    const leave = (member: PoolMember): void => {
      this.#members.delete(member);
      pool.leave(member);
    };
    return { pool, pauseMsMax, join, leave, runtime: pool.runtime, logger: this.#logger };
  }

  /** The threads of the pool in which this transport has connections. */
  #pooledLinks(): Iterable<ThreadLink> {
    if ((this.#elastic?.pool.threadCount ?? 0) === 0) return [];
    const links = [...this.#members].flatMap(({ threads }) => threads);
    return new Set(links.filter(({ isGone }) => !isGone));
  }

  /** The threads of the fixed worker groups that run now. @internal */
  get fixedThreadCount(): number {
    return this.#clients.running.length + this.#servers.running.length;
  }

  /** Waits at most 100 ms for a thread that is too busy to reply. */
  afterInput(callback: () => void): void {
    const links = [...this.#clients.running, ...this.#servers.running, ...this.#pooledLinks()];
    const { timers } = this.#runtime;
    if (links.length === 0) {
      timers.defer(callback);
      return;
    }
    let waiting = links.length;
    const limit = timers.schedule(INPUT_LIMIT_MS, () => {
      waiting = 0;
      callback();
    });
    const onRead = () => {
      waiting--;
      if (waiting !== 0) return;
      limit.cancel();
      callback();
    };
    for (const link of links) link.afterInput(onRead);
  }

  /**
   * Reports that the calling thread is running and expects to run again at `atMs` (`Clock.nowMs`),
   * or immediately if that is in the past. Call it whenever that time changes, and after each unit
   * of work.
   */
  backAt(atMs: number): void {
    this.#clients.backAt(atMs);
  }

  /**
   * Stops all threads in parallel. Call it after all channels and servers are closed. A thread
   * whose sockets are still open after 5 s is terminated.
   */
  async close(): Promise<void> {
    const groups = [this.#clients, this.#servers];
    await Promise.all(groups.map((group) => group.close(CLOSE_LIMIT_MS)));
    await this.#elastic?.pool.stopped();
  }
}
