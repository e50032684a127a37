import { ConfigurationError } from '../config/errors.js';
import { LENDING_PATHS } from '../rpc/ratis/server/lent-messages.js';
import { checkNettyTls } from '../rpc/rpc-type.js';
import type { RpcServer, RpcTransport, ServiceDefinition, TlsOptions } from '../rpc/transport.js';
import { machineMeans, openFilesMax } from '../runtime/index.js';
import type { ServerConfig } from './shared/server-config.js';

/** TLS options per service. An unset slot falls back to `default`, and then to plaintext. */
export interface TlsSlots {
  readonly default?: TlsOptions;
  readonly server?: TlsOptions;
  readonly client?: TlsOptions;
  readonly admin?: TlsOptions;
  /** The data stream port and connections to it. Falls back to `server`, `default`, `client`. */
  readonly dataStream?: TlsOptions;
}

/** The three services of a server. */
export interface Services {
  readonly server: ServiceDefinition;
  readonly client: ServiceDefinition;
  readonly admin: ServiceDefinition;
}

export interface BoundAddress {
  readonly host: string;
  readonly port: number;
}

/** True if the service has its own port rather than sharing the server-to-server port. */
function hasOwnPort({ listeners }: ServerConfig, name: 'client' | 'admin'): boolean {
  const { port } = listeners[name];
  return port > 0 && port !== listeners.server.port;
}

/**
 * Throws ConfigurationError for a protection that Netty RPC cannot give: TLS, or a port that keeps
 * clients or administrators apart from the other callers.
 */
export function checkNettyListener(config: ServerConfig, tls: TlsSlots | undefined): void {
  checkNettyTls(tls);
  for (const name of ['client', 'admin'] as const) {
    const key = `raft.grpc.${name}.port`;
    if (!hasOwnPort(config, name)) continue;
    throw new ConfigurationError(
      key,
      `raft.rpc.type = NETTY serves every caller on one port, but this server has a separate ` +
        `${name} port; use GRPC, or set ${key} = -1`,
    );
  }
}

/** Returns the TLS options in effect for a service; undefined means plaintext. */
export function tlsOfService(
  config: ServerConfig,
  tls: TlsSlots,
  name: keyof Services,
): TlsOptions | undefined {
  const isShared = name !== 'server' && !hasOwnPort(config, name);
  return tls[isShared ? 'server' : name] ?? tls.default;
}

/** The slot of the data stream port: it is plain text only when the client port is, too. */
export function dataStreamSlotOf(tls: TlsSlots): keyof TlsSlots {
  const names = ['dataStream', 'server', 'default', 'client'] as const;
  return names.find((name) => tls[name] !== undefined) ?? 'default';
}

/**
 * The connection limit per listener and thread. Together, listeners use at most half of the open
 * file limit. Otherwise anyone who can reach the port could keep the log from opening its next
 * file, which is fatal.
 */
export function connectionsMaxOf(config: ServerConfig, openFiles = openFilesMax()): number {
  const { connectionsMax } = config;
  if (openFiles === undefined) return connectionsMax;
  const share = Math.floor(openFiles / 2 / acceptorsOf(config));
  return Math.min(connectionsMax, Math.max(1, share));
}

/** The memory limit for unprocessed inbound messages, per listener and thread. */
export function inboundMemoryOf(
  config: ServerConfig,
  processBytes = machineMeans().memoryBytes,
): number {
  const { inboundBytesMax, transport } = config;
  const share = Math.min(inboundBytesMax, processBytes / 4) / acceptorsOf(config);
  return Math.max(share, 4 * transport.maxInboundMessageBytes);
}

/** The number of listeners times the number of I/O threads. */
function acceptorsOf(config: ServerConfig): number {
  const listeners = 1 + Number(hasOwnPort(config, 'client')) + Number(hasOwnPort(config, 'admin'));
  return listeners * Math.max(1, config.ioThreads);
}

/**
 * A server's listeners: the main one, plus separate client and admin listeners if those have their
 * own ports (spec: wire-grpc 3.2).
 */
export class Listeners {
  readonly #main: RpcServer;
  readonly #client: RpcServer;
  readonly #admin: RpcServer;

  constructor(transport: RpcTransport, config: ServerConfig, tls: TlsSlots, services: Services) {
    const { listeners } = config;
    const limits = config.transport;
    const connectionsMax = connectionsMaxOf(config);
    const inboundMemoryBytes = inboundMemoryOf(config);
    const create = (name: keyof Services) =>
      transport.createServer({
        ...listeners[name],
        tls: tlsOfService(config, tls, name),
        limits,
        connectionsMax,
        inboundMemoryBytes,
        lendingPaths: LENDING_PATHS,
      });
    this.#main = create('server');
    this.#client = hasOwnPort(config, 'client') ? create('client') : this.#main;
    this.#admin = hasOwnPort(config, 'admin') ? create('admin') : this.#main;
    this.#main.addService(services.server);
    this.#client.addService(services.client);
    this.#admin.addService(services.admin);
  }

  get serverAddress(): BoundAddress {
    return this.#main.address;
  }

  get clientAddress(): BoundAddress {
    return this.#client.address;
  }

  get adminAddress(): BoundAddress {
    return this.#admin.address;
  }

  /** Binds all listeners. If one fails, closes them all and rejects. */
  async listen(): Promise<void> {
    try {
      for (const server of this.#all()) await server.listen();
    } catch (error) {
      await this.close(0);
      throw error;
    }
  }

  async close(graceMs: number): Promise<void> {
    await Promise.all(this.#all().map((server) => server.close(graceMs)));
  }

  #all(): RpcServer[] {
    return [...new Set([this.#main, this.#client, this.#admin])];
  }
}
