import type { Socket } from 'node:net';
import { InvalidArgumentError, messageOf } from '../../common/errors.js';
import type { Logger } from '../../common/logger.js';
import type { Runtime, Timer } from '../../common/runtime.js';
import type { ConnectionError } from '../grpc/errors.js';
import { ListenError } from '../listen-error.js';
import { MethodTable } from '../method-table.js';
import { loadRenewedServerTls } from '../tls/contexts.js';
import { loadTls } from '../tls/material.js';
import type { RpcServer, ServerOptions, ServiceDefinition, TlsOptions } from '../transport.js';
import { type Accepting, assertPortIsFree } from './accepting.js';
import { Acceptor } from './acceptor.js';
import { leastConnected } from './connection-tally.js';
import type { ThreadGroup } from './thread-group.js';
import type { ThreadLink } from './thread-link.js';
import { ThreadListener } from './thread-listener.js';

/** The delay before another thread replaces a dead listener; doubles after each failure. */
const FIRST_PAUSE_MS = 100;
const LONGEST_PAUSE_MS = 10_000;

/**
 * A server whose connections live in event-loop threads; `Accepting` determines how they get there.
 */
export class ThreadServer implements RpcServer {
  readonly #group: ThreadGroup;
  readonly #accepting: Accepting;
  readonly #runtime: Runtime;
  readonly #logger: Logger;
  readonly #methods = new MethodTable();
  readonly #services: ServiceDefinition[] = [];
  readonly #listeners = new Set<ThreadListener>();
  /** The timers of pending listener replacements. */
  readonly #replacements = new Set<Timer>();
  /** Serializes replacements: the first binds the port, and later ones may share its socket. */
  #replacing: Promise<void> = Promise.resolve();
  #acceptor: Acceptor | undefined;
  #options: ServerOptions;
  #address: { readonly host: string; readonly port: number } | undefined;
  #opening: Promise<void> | undefined;
  #closing: Promise<void> | undefined;

  /** Throws TlsConfigurationError for an unusable TLS slot. */
  constructor(
    options: ServerOptions,
    group: ThreadGroup,
    accepting: Accepting,
    runtime: Runtime,
    logger: Logger,
  ) {
    this.#options = { ...options, tls: options.tls && loadTls(options.tls, 'server').options };
    this.#group = group;
    this.#accepting = accepting;
    this.#runtime = runtime;
    this.#logger = logger;
  }

  get address(): { readonly host: string; readonly port: number } {
    if (this.#address === undefined) throw new InvalidArgumentError('the server is not listening');
    return this.#address;
  }

  addService(service: ServiceDefinition): void {
    this.#methods.add(service);
    this.#services.push(service);
    for (const listener of this.#listeners) listener.addService(service);
  }

  listen(): Promise<void> {
    this.#opening = this.#open();
    return this.#opening;
  }

  async #open(): Promise<void> {
    const { host, port } = this.#options;
    if (this.#accepting === 'handOver') return this.#openAcceptor();
    if (this.#accepting === 'sharedPort' && port > 0) await assertPortIsFree(host, port);
    const isAlone = this.#accepting === 'oneThread';
    const first = isAlone ? this.#group.leastLoaded() : this.#group.at(0);
    this.#address = await this.#listenIn(first, port);
    if (!isAlone) await this.#listenBeside(this.#address.port);
  }

  /**
   * Copying a socket needs a child process, which may be forbidden or exceed a limit on tasks. The
   * threads that listen already then serve alone, and no further thread uses up a task.
   */
  async #listenBeside(port: number): Promise<void> {
    const { size } = this.#group;
    for (let index = 1; index < size; index++) {
      try {
        await this.#listenIn(this.#group.at(index), port);
      } catch (error) {
        if (this.#accepting !== 'sharedSocket') throw error;
        const reason = messageOf(error instanceof ListenError ? error.cause : error);
        this.#logger.log('warn', `only ${index} of ${size} threads serve port ${port}: ${reason}`);
        return;
      }
    }
  }

  async #openAcceptor(): Promise<void> {
    const place = (socket: Socket, address: string) => this.#handOver(socket, address);
    const acceptor = new Acceptor(this.#options, place, this.#runtime.clock, this.#logger);
    this.#acceptor = acceptor;
    const address = await acceptor.listen();
    this.#address = address;
    // Start all threads together: connections accepted from now on wait for their thread to start.
    const links = Array.from({ length: this.#group.size }, (_, index) => this.#group.at(index));
    try {
      await Promise.all(links.map((link) => this.#listenIn(link, address.port)));
    } catch (error) {
      acceptor.close();
      throw error;
    }
  }

  /** Returns the reason if the socket was not handed over. */
  #handOver(socket: Socket, address: string): string | undefined {
    const listeners = [...this.#listeners].filter(({ isAlive }) => isAlive);
    if (listeners.length === 0) return 'no event-loop thread runs';
    const { connectionsMax = Number.POSITIVE_INFINITY } = this.#options;
    const withCapacity = listeners.filter(({ connections }) => connections.count < connectionsMax);
    const listener = leastConnected(withCapacity);
    if (listener === undefined) return `each thread has ${connectionsMax} connections already`;
    try {
      listener.adopt(socket, address);
      return undefined;
    } catch (error) {
      return `no event-loop thread could accept it: ${messageOf(error)}`;
    }
  }

  /**
   * Sets the certificates for new connections. Throws InvalidArgumentError without TLS, and
   * TlsConfigurationError for unusable certificates.
   */
  updateTls(renewed: TlsOptions): void {
    const tls = loadRenewedServerTls(renewed, this.#options.tls).options;
    this.#options = { ...this.#options, tls };
    for (const listener of this.#listeners) listener.updateTls(tls);
  }

  /** A second call may shorten the grace period of the first. */
  async close(graceMs: number): Promise<void> {
    for (const timer of this.#replacements) timer.cancel();
    const closeAll = async () => {
      this.#acceptor?.close();
      await Promise.all([...this.#listeners].map((listener) => listener.close(graceMs)));
    };
    const closing =
      this.#opening === undefined ? closeAll() : this.#opening.then(closeAll, closeAll);
    this.#closing ??= closing;
    await this.#closing;
  }

  async #listenIn(link: ThreadLink, port: number) {
    const listener: ThreadListener = new ThreadListener(link, this.#options, {
      methods: this.#methods,
      timers: this.#runtime.timers,
      logger: this.#logger,
      onClosed: () => this.#listeners.delete(listener),
      onLost: (error) => this.#onLost(listener, error),
    });
    this.#listeners.add(listener);
    for (const service of this.#services) listener.addService(service);
    try {
      const descriptor = [...this.#listeners]
        .map((other) => other.descriptor)
        .find((known) => known !== undefined);
      return await listener.listen({ port, accepting: this.#accepting, descriptor });
    } catch (error) {
      await listener.close(0);
      this.#listeners.delete(listener);
      throw new ListenError(this.#options.host, port, error);
    }
  }

  /** The thread died with its connections: peers connect again as soon as another one listens. */
  #onLost(listener: ThreadListener, error: ConnectionError): void {
    this.#listeners.delete(listener);
    if (this.#closing !== undefined || this.#address === undefined || this.#group.isClosed) return;
    const { port } = this.#address;
    this.#logger.log('warn', `listening on port ${port} again`, { error });
    this.#replace(port, FIRST_PAUSE_MS);
  }

  #replace(port: number, pauseMs: number): void {
    const timer = this.#runtime.timers.schedule(pauseMs, () => {
      this.#replacements.delete(timer);
      this.#replacing = this.#replacing.then(() => this.#listenAgain(port, pauseMs));
    });
    this.#replacements.add(timer);
  }

  async #listenAgain(port: number, pauseMs: number): Promise<void> {
    const isOver = () => this.#closing !== undefined || this.#group.isClosed;
    if (isOver()) return;
    const link = this.#group.leastLoaded();
    // A thread that died young is replaced only after a pause, and its death is logged already.
    if (link.isGone) return this.#replace(port, pauseMs);
    try {
      await this.#listenIn(link, port);
    } catch (error) {
      if (isOver()) return;
      this.#logger.log('error', `cannot listen on port ${port} again`, { error });
      this.#replace(port, Math.min(2 * pauseMs, LONGEST_PAUSE_MS));
    }
  }
}
