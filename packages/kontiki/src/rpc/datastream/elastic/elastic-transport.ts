import type { Logger } from '../../../common/logger.js';
import type { ElasticPool } from '../../threads/elastic/elastic-pool.js';
import type { Flow, MovableContext, PoolMember } from '../../threads/elastic/pool-member.js';
import type { ThreadLink } from '../../threads/thread-link.js';
import type { TlsOptions } from '../../transport.js';
import { SocketTransport, type SocketTransportOptions } from '../socket-transport.js';
import type { StreamEnds } from '../threads/stream-ends.js';
import type {
  AcceptHandler,
  ConnectOptions,
  ListenOptions,
  OwnedStreamTransport,
  PacketConnection,
  PacketListener,
  PacketServer,
} from '../types.js';
import { MeteredConnections } from './metered-connections.js';
import { MovableStreamPort } from './movable-stream-port.js';
import { OWNER, PooledStreams } from './pooled-streams.js';

export interface ElasticTransportOptions extends SocketTransportOptions {
  readonly threads: ElasticPool;
  /** See `MovableContext`. */
  readonly pauseMsMax: number;
}

/**
 * Data streams whose connections follow the load, in the I/O threads that gRPC uses too. A stream
 * always finishes on the connection on which it began, so a move fails and repeats nothing.
 */
export class ElasticStreamTransport implements OwnedStreamTransport, PoolMember {
  readonly logger: Logger;
  readonly #pool: ElasticPool;
  readonly #context: MovableContext;
  readonly #home: SocketTransport;
  readonly #inThreads = new Map<ThreadLink, PooledStreams>();
  readonly #outgoing: MeteredConnections;
  readonly #ports: MovableStreamPort[] = [];
  /** The threads for the next outgoing connections, which replace those that were asked to move. */
  #targets: ThreadLink[] = [];
  #tls: TlsOptions | undefined;

  constructor(options: ElasticTransportOptions) {
    const { threads: pool, pauseMsMax, logger } = options;
    this.logger = logger;
    this.#pool = pool;
    this.#tls = options.tls;
    this.#home = new SocketTransport(options);
    this.#outgoing = new MeteredConnections('outgoing', pool.runtime.clock);
    this.#context = {
      ...{ pool, pauseMsMax, logger, runtime: pool.runtime },
      ...{ join: (member) => pool.join(member), leave: (member) => pool.leave(member) },
    };
  }

  get threads(): ThreadLink[] {
    return [...this.#inThreads.keys()];
  }

  connect(options: ConnectOptions, listener: PacketListener): PacketConnection {
    this.#pool.join(this);
    this.#targets = this.#targets.filter((thread) => this.#pool.serving.includes(thread));
    const thread = this.#targets.shift() ?? this.#pool.leastBusy();
    const metered = this.#outgoing.add(thread);
    const inner = metered.meterListener(listener);
    return metered.meterConnection(
      thread === undefined
        ? this.#home.connect(options, inner)
        : this.#endsIn(thread).connect(OWNER, options, inner),
    );
  }

  async listen(listen: ListenOptions, accept: AcceptHandler): Promise<PacketServer> {
    const { clock } = this.#pool.runtime;
    const port = await MovableStreamPort.open(this.#home, {
      ...{ listen, accept, context: this.#context, endsIn: (thread) => this.#endsIn(thread) },
      connections: new MeteredConnections('accepted', clock, listen.connectionsMax),
    });
    this.#ports.push(port);
    this.#pool.join(this);
    return port;
  }

  flows(): Flow[] {
    const outgoing = this.#outgoing.flows((connection, to) => {
      this.#targets.push(to);
      this.#outgoing.requestMove(connection);
    });
    return [...outgoing, ...this.#ports.flatMap((port) => port.flows())];
  }

  follow(): void {
    const isLeft = (thread: ThreadLink): boolean => !this.#pool.serving.includes(thread);
    for (const port of this.#ports) port.follow();
    this.#outgoing.leave(isLeft);
    for (const [thread, streams] of this.#inThreads) {
      if (streams.ends.isInUse || !isLeft(thread)) continue;
      streams.leave();
      this.#inThreads.delete(thread);
    }
  }

  updateTls(tls: TlsOptions): void {
    this.#home.updateTls(tls);
    this.#tls = tls;
    for (const streams of this.#inThreads.values()) streams.updateTls(tls);
  }

  async close(): Promise<void> {
    for (const streams of this.#inThreads.values()) streams.leave();
    this.#inThreads.clear();
    this.#pool.leave(this);
    await Promise.all([this.#home.close(), this.#pool.stopped()]);
  }

  #endsIn(thread: ThreadLink): StreamEnds {
    const streams =
      this.#inThreads.get(thread) ?? new PooledStreams(thread, this.#tls, this.logger);
    this.#inThreads.set(thread, streams);
    return streams.ends;
  }
}
