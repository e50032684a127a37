import { ResourceUnavailableException } from '../../../protocol/exceptions.js';
import { clearUsage, newUsage, type PortUsage } from '../../port-usage.js';
import {
  type ListenerEvents,
  MovablePort,
  type PortListener,
} from '../../threads/elastic/movable-port.js';
import type { Flow, MovableContext } from '../../threads/elastic/pool-member.js';
import type { ThreadLink } from '../../threads/thread-link.js';
import type { SocketServer, SocketTransport } from '../socket-transport.js';
import type { StreamEnds, ThreadListener } from '../threads/stream-ends.js';
import type { AcceptHandler, ListenOptions, PacketServer } from '../types.js';
import type { MeteredConnections } from './metered-connections.js';
import { OWNER } from './pooled-streams.js';

export interface StreamPortOptions {
  readonly listen: ListenOptions;
  readonly accept: AcceptHandler;
  readonly connections: MeteredConnections;
  readonly context: MovableContext;
  endsIn(thread: ThreadLink): StreamEnds;
}

interface StreamListener extends PortListener {
  listen(descriptor: number | undefined): Promise<void>;
}

/** A data stream server on a `MovablePort`. */
export class MovableStreamPort implements PacketServer {
  readonly address: PacketServer['address'];
  readonly #options: StreamPortOptions;
  readonly #home: SocketServer;
  readonly #port: MovablePort<StreamListener>;
  /** Each burst has its own, because a thread can end before all its packets are released. */
  #usage = newUsage();

  private constructor(options: StreamPortOptions, home: SocketServer) {
    this.address = home.address;
    this.#options = options;
    this.#home = home;
    this.#port = new MovablePort(
      {
        home,
        port: () => home.address.port,
        createListener: (thread, events) => this.#createListener(thread, events),
        listen: (listener, descriptor) => listener.listen(descriptor),
      },
      options.context,
    );
  }

  /** Rejects as `DataStreamTransport.listen` does. */
  static async open(home: SocketTransport, options: StreamPortOptions): Promise<MovableStreamPort> {
    const server = await home.listen(options.listen, acceptIn(undefined, options));
    return new MovableStreamPort(options, server);
  }

  flows(): Flow[] {
    const port = this.#port;
    if (!port.isMovable) return [];
    const { connections } = this.#options;
    return connections.flows((one, to) => port.planMove(to, () => connections.requestMove(one)));
  }

  follow(): void {
    this.#port.follow();
    const { accepting } = this.#port;
    const { serving } = this.#options.context.pool;
    // A peer that is asked while the thread still accepts could come back to it.
    this.#options.connections.leave((one) => !accepting.has(one) && !serving.includes(one));
  }

  close(): Promise<void> {
    return this.#port.close(0, () => this.#home.close());
  }

  #createListener(thread: ThreadLink, events: ListenerEvents): StreamListener {
    const ends = this.#options.endsIn(thread);
    if (this.#port.listeners.size === 0) this.#usage = newUsage();
    const usage = newUsage(this.#usage);
    let listener: ThreadListener | undefined;
    return {
      get isAlive() {
        return ends.isAlive;
      },
      listen: async (descriptor) => {
        const accept = acceptIn(thread, this.#options);
        listener = await ends.listen(OWNER, this.#threadOptions(usage), accept, descriptor);
        void listener.ended.then(() => {
          clearUsage(usage);
          if (thread.isGone) events.onLost();
          else events.onClosed();
        });
      },
      retire: () => listener?.retire(),
      close: async () => await listener?.close(),
    };
  }

  /**
   * Each thread gets a share of the memory, but enough for four of the largest packets. It may also
   * use what the others leave, because a packet that finds no memory fails its streams.
   */
  #threadOptions(usage: PortUsage): ListenOptions {
    const { listen, context } = this.#options;
    const leastBytes = Math.min(listen.memoryBytesMax, 4 * listen.packetBytesMax);
    const memoryBytesMax = Math.max(leastBytes, listen.memoryBytesMax / context.pool.threadsMax);
    const portMemory = { limitBytes: listen.memoryBytesMax, usage };
    return { ...listen, port: this.address.port, memoryBytesMax, portMemory };
  }
}

/** Meters the connections that a thread accepts. Their limit holds for all threads together. */
function acceptIn(thread: ThreadLink | undefined, options: StreamPortOptions): AcceptHandler {
  const { connections, accept, listen } = options;
  return (connection, peer) => {
    if (connections.size >= listen.connectionsMax) {
      const text = `the data stream port has ${listen.connectionsMax} connections already`;
      connection.destroy(new ResourceUnavailableException(text));
    }
    const metered = connections.add(thread);
    return metered.meterListener(accept(metered.meterConnection(connection), peer));
  };
}
