import { type Logger, NULL_LOGGER } from '../../common/logger.js';
import type { Runtime } from '../../common/runtime.js';
import { nodeRuntime } from '../../runtime/node-runtime.js';
import { MessagePool } from '../message-pool.js';
import type { ChannelOptions, RpcTransport, ServerOptions } from '../transport.js';
import { GrpcChannel } from './channel.js';
import { GrpcServer } from './server.js';

export interface GrpcTransportOptions {
  readonly runtime?: Runtime;
  readonly logger?: Logger;
  /** @internal */
  readonly pool?: MessagePool;
}

/** gRPC over HTTP/2 in the calling thread. */
export class GrpcTransport implements RpcTransport {
  readonly usesNodeTls = true;
  readonly #runtime: Runtime;
  readonly #logger: Logger;
  readonly #pool: MessagePool;

  constructor(options: GrpcTransportOptions = {}) {
    this.#runtime = options.runtime ?? nodeRuntime();
    this.#logger = options.logger ?? NULL_LOGGER;
    this.#pool = options.pool ?? new MessagePool(this.#runtime.timers);
  }

  /**
   * Throws InvalidArgumentError for a bad target, TlsConfigurationError for an unusable TLS slot.
   */
  createChannel(target: string, options: ChannelOptions): GrpcChannel {
    return new GrpcChannel(target, options, this.#runtime);
  }

  /** Throws TlsConfigurationError for an unusable TLS slot. */
  createServer(options: ServerOptions): GrpcServer {
    return new GrpcServer(options, this.#runtime, this.#logger, this.#pool);
  }
}
