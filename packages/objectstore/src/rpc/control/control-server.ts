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
  PING,
  parseRequest,
  redirect,
  type ServiceName,
  unreachable,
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
  /**
   * Whether a call is known to be meant for another node, by the address that was dialled or by the
   * id that it names. An unknown address may be an alias of this node.
   */
  isOtherNode?(address: string, nodeId: string | undefined): boolean;
  /** Calls a leader for a caller that cannot reach it, as `Connections.send` does. */
  forward?(address: string, request: ControlRequest, timeoutMs: number): Promise<unknown>;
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
    const answer = async (id: number, request: ControlRequest, dialled?: string): Promise<void> => {
      inFlight++;
      regulate();
      from ??= request.from ?? {};
      const isRecorded = this.#options.onServed !== undefined && !from.isNode;
      const caller = from;
      const result = () =>
        isRecorded ? this.#observe(request, caller, stream) : this.#execute(request);
      if (!stream.send(await this.#reply(id, request, dialled, result))) isFull = true;
      inFlight--;
      regulate();
    };
    return {
      onMessage(message) {
        let parsed: ReturnType<typeof parseRequest>;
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
    const result = await this.#execute(request).catch((failure) => {
      end({ failure });
      throw failure;
    });
    end({ result });
    return result;
  }

  #execute(request: ControlRequest): Promise<unknown> {
    const reply = this.dispatch(request);
    return request.forward ? reply.catch((error) => this.#forward(request, error)) : reply;
  }

  /** The forwarded request has no `forward`, so it makes one hop at most. */
  async #forward(
    { forward, from: _, ...request }: ControlRequest,
    refusal: unknown,
  ): Promise<unknown> {
    const { details } = isStoreError(refusal, 'Unavailable') ? refusal : { details: undefined };
    const send = this.#options.forward;
    if (!send || forward === undefined || details?.['leader'] !== forward.to) throw refusal;
    try {
      return await send(forward.to, request, forward.timeoutMs);
    } catch (error) {
      if (!isStoreError(error) || error.details['isUnreachable'] !== true) throw error;
      // The caller has reached this node, and must not take the failure for its own.
      const isLate = error.details['isLate'] === true;
      throw new StoreError('Unavailable', error.message, { details: { ...details, isLate } });
    }
  }

  async #reply(
    id: number,
    request: ControlRequest,
    dialled: string | undefined,
    execute: () => Promise<unknown>,
  ): Promise<Uint8Array> {
    const { service, method, nodeId } = request;
    try {
      const isForOther = dialled !== undefined && this.#options.isOtherNode?.(dialled, nodeId);
      // `describe` is how a caller asks who is at an address.
      if (isForOther && method !== 'describe') {
        throw unreachable(dialled, 'its address leads to another node', { isMisrouted: true });
      }
      const isPing = service === PING.service && method === PING.method;
      const reply: ControlReply = { result: isPing ? {} : await execute() };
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
