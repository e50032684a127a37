import { AssertionFailedError, InvalidArgumentError } from '../../common/errors.js';
import type { Logger } from '../../common/logger.js';
import type { Runtime, Timer } from '../../common/runtime.js';
import type { ConnectionError } from '../grpc/errors.js';
import { ListenError } from '../listen-error.js';
import { MethodTable } from '../method-table.js';
import { loadRenewedServerTls } from '../tls/contexts.js';
import { loadTls } from '../tls/material.js';
import type { RpcServer, ServerOptions, ServiceDefinition, TlsOptions } from '../transport.js';
import { unaryListener } from '../unary.js';
import { type Accepting, assertPortIsFree } from './accepting.js';
import { Acceptor } from './acceptor.js';
import type { FromThread, FromThreadRecord } from './protocol.js';
import { ThreadServerStream } from './server-stream.js';
import type { ThreadGroup } from './thread-group.js';
import type { ThreadLink } from './thread-link.js';
import { ThreadListener } from './thread-listener.js';

/** The delay before another thread replaces a dead listener; doubles after each failure. */
const FIRST_PAUSE_MS = 100;
const LONGEST_PAUSE_MS = 10_000;

type Accepted = Extract<FromThreadRecord, readonly [typeof FromThread.ACCEPTED, ...unknown[]]>;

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
    for (const listener of this.#listeners) addMethods(listener, service);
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
    for (let index = 1; !isAlone && index < this.#group.size; index++) {
      await this.#listenBeside(this.#group.at(index), this.#address.port);
    }
  }

  /**
   * Copying a socket needs a child process, which may be forbidden; the first thread then serves
   * alone.
   */
  async #listenBeside(link: ThreadLink, port: number): Promise<void> {
    try {
      await this.#listenIn(link, port);
    } catch (error) {
      if (this.#accepting !== 'sharedSocket') throw error;
      this.#logger.log('warn', `one fewer thread serves port ${port}`, { error });
    }
  }

  async #openAcceptor(): Promise<void> {
    const acceptor = new Acceptor(
      this.#options,
      this.#listeners,
      this.#runtime.clock,
      this.#logger,
    );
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
      onAccepted: (record) => this.#onAccepted(link, listener, record),
      onClosed: () => this.#listeners.delete(listener),
      onLost: (error) => this.#onLost(listener, error),
    });
    this.#listeners.add(listener);
    for (const service of this.#services) addMethods(listener, service);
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

  #onAccepted(link: ThreadLink, listener: ThreadListener, [, id, , accepted]: Accepted): void {
    const { timers } = this.#runtime;
    const { limits } = this.#options;
    const stream = new ThreadServerStream(
      { link, limits, timers, logger: this.#logger },
      id,
      accepted,
    );
    const { path, timeoutMs } = accepted;
    const unary = this.#methods.unary(path);
    const handler = this.#methods.stream(path);
    listener.connections.use(accepted.peer.remoteAddress, handler === undefined);
    if (handler !== undefined) stream.start(handler);
    else if (unary !== undefined) stream.start((own) => unaryListener(own, timeoutMs, unary));
    else throw new AssertionFailedError(`a thread accepted ${path}, which is not served`);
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

function addMethods(listener: ThreadListener, { streams = {}, unary = {} }: ServiceDefinition) {
  listener.addMethods(Object.keys(streams), false);
  listener.addMethods(Object.keys(unary), true);
}
