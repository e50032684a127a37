import { messageOf } from '../../../common/errors.js';
import type { ThreadCount } from '../../thread-count.js';
import { canShareSockets } from '../../threads/accepting.js';
import type { TlsOptions } from '../../transport.js';
import { SocketTransport, type SocketTransportOptions } from '../socket-transport.js';
import type {
  AcceptHandler,
  ConnectOptions,
  ListenOptions,
  OwnedStreamTransport,
  PacketConnection,
  PacketListener,
  PacketServer,
} from '../types.js';
import type { StreamEnds, ThreadListener } from './stream-ends.js';
import { StreamThread } from './stream-thread.js';
import { ThreadPort } from './thread-port.js';

export interface ThreadTransportOptions extends SocketTransportOptions {
  /** For outgoing connections; 0 serves them in the calling thread. */
  readonly clientThreads: number;
  /** For accepted connections; 0 serves them in the calling thread. */
  readonly serverThreads: number;
  /** Share the client threads with other transports that ask for as many. */
  readonly isShared: boolean;
}

/** Up to `size` threads, started as connections need them. */
class ClientThreads {
  users = 0;
  readonly size: number;
  #threads: StreamThread[] = [];

  constructor(size: number) {
    this.size = size;
  }

  get runningCount(): number {
    return this.#threads.filter(({ ends }) => ends.isAlive).length;
  }

  leastBusy({ logger, runtime }: SocketTransportOptions): StreamThread {
    this.#threads = this.#threads.filter(({ ends }) => ends.isAlive);
    const countOf = ({ ends }: StreamThread): number => ends.connectionCount;
    const [best] = this.#threads.toSorted((a, b) => countOf(a) - countOf(b));
    const isFull = this.#threads.length >= this.size;
    if (best !== undefined && (isFull || countOf(best) === 0)) return best;
    const name = `kontiki-stream-client-${this.#threads.length}`;
    const thread = new StreamThread(name, logger, runtime.timers);
    this.#threads.push(thread);
    return thread;
  }

  async stop(): Promise<void> {
    await Promise.all(this.#threads.splice(0).map((thread) => thread.stop()));
  }
}

const sharedGroups = new Map<number, ClientThreads>();
let lastOwner = 0;

/**
 * Data streams whose sockets and TLS run in worker threads. It pays when encryption keeps the main
 * thread busy and there are cores to spare.
 */
export class ThreadTransport implements OwnedStreamTransport {
  readonly #options: ThreadTransportOptions;
  readonly #owner = ++lastOwner;
  readonly #inline: SocketTransport;
  readonly #clients: ClientThreads;
  readonly #serverThreads = new Set<StreamThread>();
  /** The threads that know this transport's certificates. */
  readonly #joined = new Set<StreamEnds>();
  #tls: TlsOptions | undefined;
  #startedCount = 0;

  constructor(options: ThreadTransportOptions) {
    this.#options = options;
    this.#tls = options.tls;
    this.#inline = new SocketTransport(options);
    const { clientThreads: size, isShared } = options;
    this.#clients = (isShared ? sharedGroups.get(size) : undefined) ?? new ClientThreads(size);
    if (isShared) sharedGroups.set(size, this.#clients);
    this.#clients.users++;
  }

  connect(options: ConnectOptions, listener: PacketListener): PacketConnection {
    if (this.#clients.size === 0) return this.#inline.connect(options, listener);
    let thread: StreamThread;
    try {
      thread = this.#clients.leastBusy(this.#options);
    } catch (error) {
      const text = `cannot start a data stream thread, using the main one: ${messageOf(error)}`;
      this.#options.logger.log('warn', text);
      return this.#inline.connect(options, listener);
    }
    return this.#join(thread).connect(this.#owner, options, listener);
  }

  async listen(options: ListenOptions, accept: AcceptHandler): Promise<PacketServer> {
    const { serverThreads, logger } = this.#options;
    if (serverThreads === 0) return this.#inline.listen(options, accept);
    const count = canShareSockets() ? serverThreads : 1;
    if (count < serverThreads) {
      logger.log('warn', 'threads cannot share a port on this system: one serves data streams');
    }
    const share: ListenOptions = {
      ...options,
      memoryBytesMax: Math.max(options.memoryBytesMax / count, 2 * options.packetBytesMax),
      connectionsMax: Math.ceil(options.connectionsMax / count),
    };
    return await ThreadPort.open(options.port, count, {
      timers: this.#options.runtime.timers,
      logger,
      listen: (port, copyOf) => this.#listenInThread({ ...share, port }, accept, copyOf),
    });
  }

  threadCount(): ThreadCount {
    return { fixed: this.#serverThreads.size + this.#clients.runningCount, pooled: 0 };
  }

  updateTls(tls: TlsOptions): void {
    this.#inline.updateTls(tls);
    this.#tls = tls;
    for (const ends of this.#joined) ends.post({ kind: 'tls', owner: this.#owner, tls });
  }

  async close(): Promise<void> {
    for (const ends of this.#joined) ends.post({ kind: 'leave', owner: this.#owner });
    this.#joined.clear();
    const stops = [...this.#serverThreads].map((thread) => thread.stop());
    this.#serverThreads.clear();
    if (--this.#clients.users === 0) stops.push(this.#clients.stop());
    await Promise.all([...stops, this.#inline.close()]);
  }

  async #listenInThread(
    options: ListenOptions,
    accept: AcceptHandler,
    copyOf: number | undefined,
  ): Promise<ThreadListener> {
    const name = `kontiki-stream-server-${this.#startedCount++}`;
    const thread = new StreamThread(name, this.#options.logger, this.#options.runtime.timers);
    const forget = (): void => {
      this.#serverThreads.delete(thread);
      this.#joined.delete(thread.ends);
    };
    this.#serverThreads.add(thread);
    try {
      const listener = await this.#join(thread).listen(this.#owner, options, accept, copyOf);
      void listener.ended.then(() => thread.ends.isAlive || forget());
      return listener;
    } catch (error) {
      await thread.stop();
      forget();
      throw error;
    }
  }

  #join({ ends }: StreamThread): StreamEnds {
    if (!this.#joined.has(ends)) ends.post({ kind: 'tls', owner: this.#owner, tls: this.#tls });
    this.#joined.add(ends);
    return ends;
  }
}
