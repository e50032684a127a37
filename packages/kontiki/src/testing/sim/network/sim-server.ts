import { InvalidArgumentError } from '../../../common/errors.js';
import type { Logger } from '../../../common/logger.js';
import { local } from '../../../rpc/memory/stream.js';
import { StreamSet } from '../../../rpc/memory/stream-set.js';
import {
  type RpcServer,
  type ServerOptions,
  type ServiceDefinition,
  StatusCode,
  type StreamHandler,
} from '../../../rpc/transport.js';
import { unaryListener } from '../../../rpc/unary.js';
import type { SimProcess } from '../time/sim-process.js';
import type { SimNetwork } from './sim-network.js';
import type { SimStream } from './sim-stream.js';

type Method = (timeoutMs: number | undefined) => StreamHandler;

/** A server at an address of a simulated network. */
export class SimServer implements RpcServer {
  readonly process: SimProcess;
  readonly #options: ServerOptions;
  readonly #network: SimNetwork;
  readonly #logger: Logger;
  readonly #methods = new Map<string, Method>();
  readonly #streams: StreamSet;
  #address: { readonly host: string; readonly port: number } | undefined;
  #closing: Promise<void> | undefined;

  constructor(process: SimProcess, options: ServerOptions, network: SimNetwork, logger: Logger) {
    this.process = process;
    this.#options = options;
    this.#network = network;
    this.#logger = logger;
    this.#streams = new StreamSet(process.timers);
  }

  get address(): { readonly host: string; readonly port: number } {
    if (this.#address === undefined) throw new InvalidArgumentError('the server does not listen');
    return this.#address;
  }

  addService(service: ServiceDefinition): void {
    for (const [path, handler] of Object.entries(service.streams ?? {})) {
      this.#methods.set(path, () => handler);
    }
    for (const [path, handler] of Object.entries(service.unary ?? {})) {
      this.#methods.set(path, (timeoutMs) => (stream) => unaryListener(stream, timeoutMs, handler));
    }
  }

  async listen(): Promise<void> {
    const { host, port } = this.#options;
    this.#address = this.#network.bind(host ?? this.process.host, port, this);
  }

  close(graceMs: number): Promise<void> {
    this.#network.unbind(this);
    this.#closing ??= new Promise((resolve) => {
      this.#streams.close(graceMs, 'server closed', resolve);
    });
    return this.#closing;
  }

  /** Accepts an incoming stream. */
  take(stream: SimStream, path: string, timeoutMs: number | undefined): void {
    this.#streams.add(stream.ends.server);
    const method = this.#methods.get(path);
    stream.accept(
      this.process,
      this.#options.limits,
      (serverStream) => {
        if (method !== undefined) return method(timeoutMs)(serverStream);
        serverStream.end(local(StatusCode.UNIMPLEMENTED, `method not found: ${path}`));
        return { onMessage: () => undefined, onEnd: () => undefined };
      },
      (error) => this.#logger.log('error', `handler of ${path} failed`, { error }),
    );
  }
}
