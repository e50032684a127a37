import { type Logger, NULL_LOGGER } from '../../../common/logger.js';
import type { SeededRandom } from '../../../common/seeded-random.js';
import { CLIENT_PING_TIME_MS, keepaliveTimes } from '../../../rpc/grpc/keepalive.js';
import { formatAddress, ListenError } from '../../../rpc/listen-error.js';
import type {
  ChannelLoad,
  RpcChannel,
  RpcTransport,
  TransportLimits,
} from '../../../rpc/transport.js';
import type { EventLoop } from '../time/event-loop.js';
import type { SimProcess } from '../time/sim-process.js';
import { type Delays, Link } from './link.js';
import { SimChannel } from './sim-channel.js';
import { SimDataStreams } from './sim-data-streams.js';
import { SimServer } from './sim-server.js';
import type { Delivery, Departure, SimStream } from './sim-stream.js';

const FIRST_FREE_PORT = 49_152;

/**
 * Resolves a host name to a machine for connections from `from`; undefined to defer to other
 * routes.
 */
export type Route = (from: string, name: string) => string | undefined;

/** How a new stream connects to its server. */
interface Connecting {
  readonly timeoutMs: number | undefined;
  readonly limits: TransportLimits;
  refuse(reason: string): void;
}

/**
 * The machines of a simulation and the links between them. Implements the contract of
 * `rpc/transport.ts` with all the faults that it permits: delays, partitions and lost connections.
 */
export class SimNetwork {
  readonly loop: EventLoop;
  /** Called for each delivered message. Set it before the first message is sent. */
  observe: ((delivery: Delivery) => void) | undefined;
  /** Like `observe`, for each message that is sent. */
  observeSent: ((departure: Departure) => void) | undefined;
  /**
   * The load that a channel reports. Without this, no channel has an I/O thread.
   *
   * @internal
   */
  loadOf: ((channel: RpcChannel, process: SimProcess) => ChannelLoad | undefined) | undefined;
  readonly dataStreams: SimDataStreams;
  readonly #random: SeededRandom;
  readonly #delays: Delays;
  readonly #links = new Map<string, Link>();
  readonly #servers = new Map<string, SimServer>();
  readonly #streams = new Set<SimStream>();
  #routes: Route[] = [];
  #nextPort = FIRST_FREE_PORT;

  constructor(loop: EventLoop, random: SeededRandom, delays: Delays) {
    this.loop = loop;
    this.dataStreams = new SimDataStreams(loop, (from, to) => this.link(from, to));
    this.#random = random;
    this.#delays = delays;
  }

  /** Creates the transport of a process. */
  transport(process: SimProcess, logger: Logger = NULL_LOGGER): RpcTransport {
    return {
      createChannel: (target, options) => new SimChannel(target, process, options, this),
      createServer: (options) => new SimServer(process, options, this, logger),
      dataStreams: this.dataStreams.transport(process),
    };
  }

  /** The link from one machine to another. */
  link(from: string, to: string): Link {
    const key = `${from}>${to}`;
    let link = this.#links.get(key);
    if (link === undefined) {
      link = new Link(this.#random, this.#delays);
      this.#links.set(key, link);
    }
    return link;
  }

  /** The paths of the streams that at least one end still considers open. */
  get openStreams(): readonly string[] {
    return [...this.#streams].map(({ path }) => path);
  }

  /** Adds a route for new connections, with precedence over older ones. Returns its remover. */
  route(route: Route): () => void {
    this.#routes.unshift(route);
    return () => {
      this.#routes = this.#routes.filter((one) => one !== route);
    };
  }

  /** The address at which a connection from a machine to `target` arrives. */
  resolve(from: string, target: string): string {
    const colon = target.lastIndexOf(':');
    for (const route of this.#routes) {
      const host = route(from, target.slice(0, colon));
      if (host !== undefined) return host + target.slice(colon);
    }
    return target;
  }

  /** The links in both directions. */
  linksOf(host: string, target: string): readonly [Link, Link] {
    const other = target.slice(0, target.lastIndexOf(':'));
    return [this.link(host, other), this.link(other, host)];
  }

  find(target: string): SimServer | undefined {
    return this.#servers.get(target);
  }

  /** Throws ListenError when the address is taken. */
  bind(host: string, port: number, server: SimServer) {
    const address = { host, port: port === 0 ? this.#nextPort++ : port };
    const key = formatAddress(address.host, address.port);
    if (this.#servers.has(key)) {
      const taken = Object.assign(new Error('address already in use'), { code: 'EADDRINUSE' });
      throw new ListenError(host, port, taken);
    }
    this.#servers.set(key, server);
    return address;
  }

  unbind(server: SimServer): void {
    for (const [key, known] of this.#servers) {
      if (known === server) this.#servers.delete(key);
    }
  }

  /** Connects a new stream to the server listening at `target`, if there is one. */
  connect(stream: SimStream, target: string, path: string, how: Connecting): void {
    this.#track(stream);
    const [there] = this.linksOf(stream.clientProcess.host, target);
    let isOver = false;
    const { keepaliveTimeMs, keepaliveTimeoutMs } = keepaliveTimes(how.limits, CLIENT_PING_TIME_MS);
    // Only a ping reveals that an established connection is dead, which takes much longer.
    const [step, waitMs] = stream.connection.isEstablished
      ? ['connection lost', keepaliveTimeMs + keepaliveTimeoutMs]
      : ['connect failed', how.limits.connectTimeoutMs];
    const timer = stream.clientProcess.timers.schedule(waitMs, () => {
      isOver = true;
      how.refuse(`${step}: no reply in ${waitMs} ms`);
    });
    stream.ends.client.whenOver(() => timer.cancel());
    const arrive = (): void => {
      if (isOver || stream.isClientOver) return;
      if (there.holds({ connection: stream.connection, isRequest: true, bytes: 0 })) {
        there.wait({
          onLinkRestored: () => this.loop.after(there.drawDelayUs(), 'turn', undefined, arrive),
        });
        return;
      }
      const server = this.find(target);
      if (server?.process.isFrozen === true) {
        server.process.hold(this.loop.pending('turn', server.process, arrive));
        return;
      }
      timer.cancel();
      if (server === undefined) how.refuse('connect failed: nobody listens');
      else {
        // If the server dies before it accepts the stream, the client must be notified.
        stream.serverProcess = server.process;
        stream.connection.isEstablished = true;
        const take = (): void => server.take(stream, path, how.timeoutMs);
        this.loop.after(0, 'turn', server.process, take);
      }
    };
    this.loop.after(there.drawDelayUs(), 'turn', undefined, arrive);
  }

  /** Resets the connections that `isLost` selects. Both ends notice within the given time. */
  reset(isLost: (client: SimProcess, server: SimProcess) => boolean, withinUs: number): number {
    this.dataStreams.reset(isLost);
    let count = 0;
    for (const stream of [...this.#streams]) {
      const { clientProcess, serverProcess } = stream;
      if (serverProcess === undefined || !isLost(clientProcess, serverProcess)) continue;
      count++;
      stream.lose(this.#random.below(withinUs), this.#random.below(withinUs), 'connection reset');
    }
    return count;
  }

  /** Asks one end of each stream from or to `host` to move. Returns the number of streams. */
  requestMoves(host: string, end: 'client' | 'server'): number {
    const streams = [...this.#streams].filter(
      ({ clientProcess, serverProcess }) =>
        serverProcess?.host === host || (end === 'client' && clientProcess.host === host),
    );
    for (const stream of streams) stream.requestMove(end);
    return streams.length;
  }

  /**
   * Called when a process dies. Its operating system notifies the peers, unless the whole machine
   * is down; then they notice only by the lack of replies.
   */
  processEnded(process: SimProcess, noticedWithinUs: number): void {
    this.dataStreams.processEnded(process);
    for (const [key, server] of this.#servers) {
      if (server.process === process) this.#servers.delete(key);
    }
    for (const stream of [...this.#streams]) {
      const isClient = stream.clientProcess === process;
      if (!isClient && stream.serverProcess !== process) continue;
      this.#streams.delete(stream);
      const delayUs = this.#random.below(noticedWithinUs);
      stream.lose(isClient ? undefined : delayUs, isClient ? delayUs : undefined, 'peer is gone');
    }
  }

  #track(stream: SimStream): void {
    this.#streams.add(stream);
    stream.ends.client.whenOver(() => this.#streams.delete(stream));
  }
}
