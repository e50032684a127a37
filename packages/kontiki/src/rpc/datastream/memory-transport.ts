import { Deque } from '../../common/deque.js';
import { toError } from '../../common/errors.js';
import type { Runtime } from '../../common/runtime.js';
import { RaftIOException } from '../../protocol/exceptions.js';
import { formatAddress, ListenError } from '../listen-error.js';
import { NO_CERTIFICATE } from '../transport.js';
import { packetBuffers } from './packet-buffers.js';
import { type Direction, encodeHead } from './packet-codec.js';
import { PacketReader, ReceiveMemory } from './packet-reader.js';
import type {
  AcceptHandler,
  ConnectOptions,
  DataStreamTransport,
  ListenOptions,
  PacketConnection,
  PacketHead,
  PacketListener,
  PacketServer,
} from './types.js';

/** How packets travel between the two ends of a connection. */
export interface MemoryRoute {
  /** Calls `arrive` later, when the next packet gets there; never, to stall the connection. */
  carry(direction: Direction, arrive: () => void, bytes: number): void;
  /** A connection that is cut fails as soon as something is to arrive. */
  isCut(): boolean;
}

interface InFlight {
  /** Undefined is the end of the input. */
  readonly parts: readonly Uint8Array[] | undefined;
  readonly onWritten: () => void;
}

interface EndOptions {
  readonly receives: Direction;
  readonly packetBytesMax: number;
  readonly memory: ReceiveMemory;
  readonly route: MemoryRoute;
  readonly runtime: Runtime;
}

/** One end of a connection. Packets pass through the same codec and reader as on a socket. */
class MemoryEnd implements PacketConnection {
  peer: MemoryEnd | undefined;
  listener: PacketListener | undefined;
  readonly #options: EndOptions;
  readonly #reader: PacketReader;
  readonly #inbox = new Deque<InFlight>();
  #isCarrying = false;
  #state: 'open' | 'closing' | 'closed' = 'open';

  constructor(options: EndOptions) {
    this.#options = options;
    this.#reader = new PacketReader({
      ...options,
      direction: options.receives,
      onPacket: (packet) => {
        if (this.#state === 'open') this.listener?.onPacket(packet);
        else packet.release();
      },
      onResume: () => this.#carryNext(),
    });
  }

  send(head: PacketHead, data: readonly Uint8Array[], onWritten: () => void): void {
    const { peer } = this;
    if (this.#state !== 'open' || peer === undefined || peer.#state === 'closed') {
      this.#options.runtime.timers.defer(onWritten);
      return;
    }
    peer.#inbox.push({ parts: [encodeHead(head, peer.#options.receives), ...data], onWritten });
    peer.#carryNext();
  }

  close(): void {
    const { peer } = this;
    if (this.#state !== 'open' || peer === undefined) return;
    this.#state = 'closing';
    const linger = this.#options.runtime.timers.schedule(1_000, () => this.#endBoth(undefined));
    peer.#inbox.push({ parts: undefined, onWritten: () => linger.cancel() });
    peer.#carryNext();
  }

  destroy(error: Error): void {
    this.#end(error);
    if (this.peer !== undefined) this.peer.#end(new RaftIOException('connection reset'));
  }

  #endBoth(error: Error | undefined): void {
    this.#end(error);
    if (this.peer !== undefined) this.peer.#end(error);
  }

  #end(error: Error | undefined): void {
    if (this.#state === 'closed') return;
    this.#state = 'closed';
    this.#options.runtime.timers.defer(() => {
      this.#reader.close();
      const unwritten = this.peer === undefined ? [] : this.peer.#inbox.takeFrom(0);
      for (const { onWritten } of unwritten) onWritten();
      this.listener?.onClose(error);
    });
  }

  #carryNext(): void {
    if (this.#isCarrying || this.#inbox.length === 0 || !this.#reader.wantsMore) return;
    this.#isCarrying = true;
    const arrive = (): void => {
      this.#isCarrying = false;
      if (this.#state === 'closed') return;
      if (this.#options.route.isCut()) this.#endBoth(new RaftIOException('connection reset'));
      else this.#arrive();
    };
    const bytes = this.#inbox.at(0)?.parts?.reduce((sum, { length }) => sum + length, 0) ?? 0;
    this.#options.route.carry(this.#options.receives, arrive, bytes);
  }

  #arrive(): void {
    const next = this.#inbox.shift();
    if (next === undefined) return;
    try {
      if (next.parts === undefined) this.#endBoth(undefined);
      else for (const part of next.parts) this.#reader.push(part);
    } catch (error) {
      this.destroy(toError(error));
    }
    // Each end runs in its own runtime, which a simulation may freeze or end.
    if (this.peer !== undefined) this.peer.#options.runtime.timers.defer(next.onWritten);
    if (this.#state !== 'closed') this.#carryNext();
  }
}

interface MemoryServer {
  readonly options: ListenOptions;
  readonly accept: AcceptHandler;
  readonly memory: ReceiveMemory;
  readonly ends: Set<MemoryEnd>;
  readonly runtime: Runtime;
}

/** Data streams between servers and clients of one process, without sockets and without TLS. */
export class MemoryStreamNetwork {
  readonly #servers = new Map<string, MemoryServer>();
  readonly #pool = packetBuffers();

  /**
   * The transport of one client or server. `routeTo` is asked for each connection that it makes.
   */
  transport(runtime: Runtime, routeTo?: (address: string) => MemoryRoute): DataStreamTransport {
    const direct: MemoryRoute = {
      carry: (_direction, arrive) => runtime.timers.defer(arrive),
      isCut: () => false,
    };
    return {
      connect: (options, listener) =>
        this.#connect(options, listener, routeTo?.(options.address) ?? direct, runtime),
      listen: async (options, accept) => this.#listen(options, accept, runtime),
    };
  }

  /** The server at an address vanishes, as in a crash. */
  drop(address: string): void {
    const ends = this.#servers.get(address)?.ends ?? [];
    this.#servers.delete(address);
    for (const end of [...ends]) end.destroy(new RaftIOException('connection reset'));
  }

  #connect(
    { address, packetBytesMax }: ConnectOptions,
    listener: PacketListener,
    route: MemoryRoute,
    runtime: Runtime,
  ): PacketConnection {
    const memory = new ReceiveMemory(this.#pool);
    const near = new MemoryEnd({ receives: 'reply', packetBytesMax, memory, route, runtime });
    near.listener = listener;
    const server = this.#servers.get(address);
    if (
      server === undefined ||
      route.isCut() ||
      server.ends.size >= server.options.connectionsMax
    ) {
      near.destroy(new RaftIOException('connection refused'));
      return near;
    }
    const { options, ends } = server;
    const far = new MemoryEnd({
      receives: 'request',
      packetBytesMax: options.packetBytesMax,
      memory: server.memory,
      route,
      runtime: server.runtime,
    });
    near.peer = far;
    far.peer = near;
    ends.add(far);
    const accepted = server.accept(far, { remoteAddress: 'memory:0', ...NO_CERTIFICATE });
    far.listener = {
      onPacket: (packet) => accepted.onPacket(packet),
      onClose: (error) => {
        ends.delete(far);
        accepted.onClose(error);
      },
    };
    return near;
  }

  #listen(options: ListenOptions, accept: AcceptHandler, runtime: Runtime): PacketServer {
    const { host = 'localhost', port } = options;
    const address = formatAddress(host, port);
    if (this.#servers.has(address)) throw new ListenError(host, port, { code: 'EADDRINUSE' });
    const memory = new ReceiveMemory(this.#pool, options.memoryBytesMax);
    const server: MemoryServer = { options, accept, memory, runtime, ends: new Set() };
    this.#servers.set(address, server);
    return {
      address: { host, port },
      close: async () => {
        if (this.#servers.get(address) === server) this.drop(address);
      },
    };
  }
}
