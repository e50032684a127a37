import {
  type Logger,
  type RpcServer,
  type ServerStream,
  StatusCode,
  type StreamListener,
  type TlsOptions,
} from 'kontiki';
import { isStoreError, messageOf, StoreError, toErrorRecord } from '../../model/errors.js';
import { CONTROL_LIMITS, type StoreRuntime, transportOf } from '../transport.js';
import {
  CONTROL_PATH,
  type ControlCaller,
  type ControlHandler,
  type ControlReply,
  type ControlRequest,
  decodeJson,
  encodeJson,
  parseRequest,
  redirect,
  type ServiceName,
} from './control-protocol.js';

/** A call of a client that is no node, once it has ended. */
export interface ServedCall {
  readonly request: ControlRequest;
  /** Who the client says it is. A client of 0.4.0 does not say. */
  readonly user: string | undefined;
  readonly peer: Pick<ServerStream['peer'], 'remoteAddress' | 'certificateNames'>;
  readonly result?: unknown;
  readonly failure?: unknown;
  readonly durationMs: number;
}

export interface ControlServerOptions {
  readonly host: string;
  readonly port: number;
  readonly tls: TlsOptions | undefined;
  readonly runtime: StoreRuntime;
  readonly logger: Logger;
  /** For the audit log. It must not throw. */
  readonly onServed?: ((call: ServedCall) => void) | undefined;
  /** Undefined until the node belongs to a cluster. */
  clusterId(): string | undefined;
  /** Where to send the callers of a service that does not run here. */
  membersOf(service: ServiceName): readonly string[];
}

/** A stream is not read while this many of its calls are in flight. */
const MAX_CALLS_PER_STREAM = 1024;
const MAX_CONNECTIONS = 4096;
const INBOUND_MEMORY_BYTES = 256 * 1024 * 1024;

/** Serves a node's control port. */
export class ControlServer {
  readonly #options: ControlServerOptions;
  readonly #server: RpcServer;
  readonly #handlers = new Map<ServiceName, ControlHandler>();

  constructor(options: ControlServerOptions) {
    const { host, port, tls, runtime, logger } = options;
    this.#options = options;
    this.#server = transportOf(runtime, logger).createServer({
      host,
      port,
      tls,
      limits: CONTROL_LIMITS,
      connectionsMax: MAX_CONNECTIONS,
      inboundMemoryBytes: INBOUND_MEMORY_BYTES,
    });
    this.#server.addService({ streams: { [CONTROL_PATH]: (stream) => this.#serve(stream) } });
  }

  listen(): Promise<void> {
    return this.#server.listen();
  }

  register(service: ServiceName, handler: ControlHandler): void {
    this.#handlers.set(service, handler);
  }

  unregister(service: ServiceName): void {
    this.#handlers.delete(service);
  }

  /** Executes a request, from the network or from this process. */
  async dispatch(request: ControlRequest): Promise<unknown> {
    const { clusterId, service } = request;
    const own = this.#options.clusterId();
    if (clusterId !== undefined && own !== undefined && clusterId !== own) {
      throw new StoreError(
        'WrongCluster',
        `this node belongs to the cluster ${own}, and the caller to another. Check the addresses`,
      );
    }
    const handler = this.#handlers.get(service);
    if (handler !== undefined) return await handler(request);
    throw redirect(`no ${service} runs on this node`, this.#options.membersOf(service));
  }

  updateTls(tls: TlsOptions): void {
    this.#server.updateTls?.(tls);
  }

  close(): Promise<void> {
    return this.#server.close(0);
  }

  #serve(stream: ServerStream): StreamListener {
    let inFlight = 0;
    let isFull = false;
    let isPaused = false;
    let from: ControlCaller | undefined;
    const regulate = (): void => {
      const shouldPause = isFull || inFlight >= MAX_CALLS_PER_STREAM;
      if (shouldPause === isPaused) return;
      isPaused = shouldPause;
      if (shouldPause) stream.pause();
      else stream.resume();
    };
    const answer = async (id: number, request: ControlRequest): Promise<void> => {
      inFlight++;
      regulate();
      from ??= request.from ?? {};
      const isRecorded = this.#options.onServed !== undefined && !from.isNode;
      const result = isRecorded ? this.#observe(request, from, stream) : this.dispatch(request);
      if (!stream.send(await this.#reply(id, request, result))) isFull = true;
      inFlight--;
      regulate();
    };
    return {
      onMessage(message) {
        let parsed: [number, ControlRequest];
        try {
          parsed = parseRequest(decodeJson(message));
        } catch {
          const text = 'this is not a request of the control protocol';
          stream.end({ code: StatusCode.INVALID_ARGUMENT, message: text, metadata: {} });
          return;
        }
        void answer(...parsed);
      },
      onDrain() {
        isFull = false;
        regulate();
      },
      onHalfClose: () => stream.end({ code: StatusCode.OK, message: '', metadata: {} }),
      onEnd: () => undefined,
    };
  }

  async #observe(request: ControlRequest, { user }: ControlCaller, { peer }: ServerStream) {
    const { runtime, onServed } = this.#options;
    const startMs = runtime.clock.nowMs();
    const end = (outcome: Pick<ServedCall, 'result' | 'failure'>): void =>
      onServed?.({ request, user, peer, ...outcome, durationMs: runtime.clock.nowMs() - startMs });
    const result = await this.dispatch(request).catch((failure) => {
      end({ failure });
      throw failure;
    });
    end({ result });
    return result;
  }

  async #reply(id: number, request: ControlRequest, result: Promise<unknown>): Promise<Uint8Array> {
    try {
      const reply: ControlReply = { result: await result };
      const bytes = encodeJson([id, reply]);
      if (bytes.length <= CONTROL_LIMITS.maxOutboundMessageBytes) return bytes;
      throw new StoreError('LimitExceeded', 'the reply is larger than 32 MiB: ask for less');
    } catch (error) {
      if (!isStoreError(error)) {
        const text = `${request.service}.${request.method} failed: ${messageOf(error)}`;
        this.#options.logger.log('error', text, { error });
      }
      return encodeJson([id, { error: toErrorRecord(error) }]);
    }
  }
}
