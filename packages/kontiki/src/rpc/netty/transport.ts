import { type Logger, NULL_LOGGER } from '../../common/logger.js';
import type { Runtime } from '../../common/runtime.js';
import type { ChannelOptions, RpcTransport, ServerOptions } from '../transport.js';
import { NettyChannel } from './channel.js';
import { refuseTls } from './no-tls.js';
import { NettyServer } from './server.js';

export interface NettyTransportOptions {
  readonly runtime: Runtime;
  readonly logger?: Logger;
}

/**
 * Ratis' Netty RPC (spec: wire-netty A). Its wire format has no methods and no streams, only a
 * field for each kind of request, so this transport carries the Ratis services and no others.
 */
export class NettyTransport implements RpcTransport {
  readonly #runtime: Runtime;
  readonly #logger: Logger;

  constructor(options: NettyTransportOptions) {
    this.#runtime = options.runtime;
    this.#logger = options.logger ?? NULL_LOGGER;
  }

  /** Throws InvalidArgumentError for a bad target, and ConfigurationError for TLS. */
  createChannel(target: string, options: ChannelOptions): NettyChannel {
    refuseTls(options.tls);
    return new NettyChannel(target, options.limits, this.#runtime);
  }

  /** Throws ConfigurationError for TLS. */
  createServer(options: ServerOptions): NettyServer {
    refuseTls(options.tls);
    return new NettyServer(options, this.#runtime, this.#logger);
  }
}
