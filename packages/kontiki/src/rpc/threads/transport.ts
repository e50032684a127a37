import { type Logger, NULL_LOGGER } from '../../common/logger.js';
import type { Runtime } from '../../common/runtime.js';
import { nodeRuntime } from '../../runtime/node-runtime.js';
import { GrpcTransport } from '../grpc/transport.js';
import type {
  ChannelOptions,
  RpcChannel,
  RpcServer,
  RpcTransport,
  ServerOptions,
} from '../transport.js';
import { type Accepting, bestAccepting } from './accepting.js';
import { ThreadChannel } from './channel.js';
import { ThreadServer } from './server.js';
import { SlabPool } from './slab-pool.js';
import { ThreadGroup } from './thread-group.js';
import { type CreateThread, createWorker } from './thread-link.js';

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

  constructor(options: ThreadedTransportOptions) {
    this.#runtime = options.runtime ?? nodeRuntime();
    this.#logger = options.logger ?? NULL_LOGGER;
    this.#accepting =
      options.serverThreads > 1 ? (options.accepting ?? bestAccepting()) : 'oneThread';
    const common = {
      runtime: this.#runtime,
      logger: this.#logger,
      slabs: new SlabPool(),
      standInMs: options.standInMs ?? 0,
      createThread: options.createThread ?? createWorker,
    };
    this.#inline = new GrpcTransport({ runtime: this.#runtime, logger: this.#logger });
    this.#clients = new ThreadGroup({ ...common, name: 'rpc-client', size: options.clientThreads });
    this.#servers = new ThreadGroup({ ...common, name: 'rpc-server', size: options.serverThreads });
  }

  /**
   * Throws InvalidArgumentError for a bad target, TlsConfigurationError for an unusable TLS slot.
   */
  createChannel(target: string, options: ChannelOptions): RpcChannel {
    if (this.#clients.size === 0) return this.#inline.createChannel(target, options);
    return new ThreadChannel(target, options, this.#clients, this.#runtime);
  }

  /** Throws TlsConfigurationError for an unusable TLS slot. */
  createServer(options: ServerOptions): RpcServer {
    if (this.#servers.size === 0) return this.#inline.createServer(options);
    return new ThreadServer(options, this.#servers, this.#accepting, this.#runtime, this.#logger);
  }

  /** Waits at most 100 ms for a thread that is too busy to reply. */
  afterInput(callback: () => void): void {
    const links = [...this.#clients.running, ...this.#servers.running];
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
  }
}
