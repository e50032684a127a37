import { RaftIOException } from '../../../protocol/exceptions.js';
import { type MemoryRoute, MemoryStreamNetwork } from '../../../rpc/datastream/memory-transport.js';
import type { DataStreamTransport, PacketConnection } from '../../../rpc/datastream/types.js';
import type { EventLoop } from '../time/event-loop.js';
import type { SimProcess } from '../time/sim-process.js';
import { Connection, type Link } from './link.js';

type Ends = readonly [client: SimProcess, server: SimProcess | undefined];

/** Data stream connections over the links of a simulation. */
export class SimDataStreams {
  readonly #memory = new MemoryStreamNetwork();
  readonly #loop: EventLoop;
  readonly #link: (from: string, to: string) => Link;
  readonly #listeners = new Map<string, SimProcess>();
  readonly #connections = new Map<PacketConnection, Ends>();

  constructor(loop: EventLoop, link: (from: string, to: string) => Link) {
    this.#loop = loop;
    this.#link = link;
  }

  get connectionCount(): number {
    return this.#connections.size;
  }

  transport(process: SimProcess): DataStreamTransport {
    const inner = this.#memory.transport(process, (address) => this.#routeOf(process, address));
    return {
      connect: (options, listener) => {
        const connection = inner.connect(options, {
          onPacket: (packet) => listener.onPacket(packet),
          onClose: (error) => {
            this.#connections.delete(connection);
            listener.onClose(error);
          },
        });
        this.#connections.set(connection, [process, this.#listeners.get(options.address)]);
        return connection;
      },
      listen: (options, accept) => {
        this.#listeners.set(`${options.host}:${options.port}`, process);
        return inner.listen(options, accept);
      },
    };
  }

  /** Loses the connections that `isLost` names. */
  reset(isLost: (client: SimProcess, server: SimProcess) => boolean): void {
    for (const [connection, [client, server = client]] of this.#connections) {
      if (!isLost(client, server)) continue;
      this.#connections.delete(connection);
      connection.destroy(new RaftIOException('connection reset'));
    }
  }

  processEnded(process: SimProcess): void {
    for (const [address, listener] of this.#listeners) {
      if (listener === process) this.#memory.drop(address);
    }
    this.reset((client) => client === process);
  }

  /** A link that is cut delays packets, as it does those of TCP. */
  #routeOf(client: SimProcess, address: string): MemoryRoute {
    const server = this.#listeners.get(address) ?? client;
    const connection = new Connection(address, this.#loop.nowUs);
    return {
      isCut: () => false,
      carry: (direction, arrive, bytes) => {
        const isRequest = direction === 'request';
        const [from, to] = isRequest ? [client, server] : [server, client];
        const link = this.#link(from.host, to.host);
        const proceed = (): void => {
          if (link.holds({ connection, isRequest, bytes })) link.wait({ onLinkRestored: proceed });
          else this.#loop.after(link.drawDelayUs() + link.sendUs(bytes), 'message', to, arrive);
        };
        proceed();
      },
    };
  }
}
