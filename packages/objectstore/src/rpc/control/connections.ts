import type { ClientStream, RpcChannel, RpcTransport, TlsOptions } from 'kontiki';
import { addAbortListener, removeAbortListener } from '../../common/signals.js';
import { fromErrorRecord, StoreError } from '../../model/errors.js';
import { CONTROL_LIMITS, type StoreRuntime, transportOf } from '../transport.js';
import {
  CONTROL_PATH,
  type ControlCaller,
  type ControlHandler,
  type ControlReply,
  type ControlRequest,
  decodeJson,
  encodeJson,
} from './control-protocol.js';

export interface ConnectionsOptions {
  readonly tls: TlsOptions | undefined;
  readonly runtime: StoreRuntime;
  /** The user of a client, for the audit log. */
  readonly user?: string | undefined;
  /** The node of this process, which is called without the network. */
  readonly local?: { readonly address: string; readonly dispatch: ControlHandler };
}

type Settle = (error: unknown, result?: unknown) => void;

/** The calls to one node's control port. */
class Connection {
  readonly channel: RpcChannel;
  readonly #from: ControlCaller;
  readonly #pending = new Map<number, Settle>();
  #stream: ClientStream | undefined;
  #lastId = 0;

  constructor(channel: RpcChannel, from: ControlCaller) {
    this.channel = channel;
    this.#from = from;
  }

  /** Returns a function that abandons the call. */
  send(request: ControlRequest, settle: Settle): () => void {
    const id = ++this.#lastId;
    const message = encodeJson([id, this.#stream ? request : { ...request, from: this.#from }]);
    if (message.length > CONTROL_LIMITS.maxOutboundMessageBytes) {
      throw new StoreError('LimitExceeded', 'the request is larger than 32 MiB: send less at once');
    }
    this.#stream ??= this.#open();
    if (this.#stream.bufferedBytes > CONTROL_LIMITS.maxOutboundMessageBytes) {
      throw unreachable(this.channel.target, 'it does not read its requests');
    }
    this.#pending.set(id, settle);
    this.#stream.send(message);
    return () => this.#pending.delete(id);
  }

  #open(): ClientStream {
    const stream = this.channel.openStream(CONTROL_PATH, {
      onMessage: (message) => {
        try {
          const [id, reply] = decodeJson(message) as [number, ControlReply];
          if ('error' in reply) this.#pending.get(id)?.(fromErrorRecord(reply.error));
          else this.#pending.get(id)?.(undefined, reply.result);
        } catch {
          this.#failAll('it does not speak the control protocol');
          stream.cancel();
        }
      },
      onEnd: (status) => {
        this.#stream = undefined;
        this.#failAll(status.message, status.cause);
      },
    });
    return stream;
  }

  #failAll(why: string, cause?: Error): void {
    for (const settle of [...this.#pending.values()]) {
      settle(unreachable(this.channel.target, why, cause));
    }
  }
}

/** One connection to each node, made on first use. It makes single attempts; see LeaderClient. */
export class Connections {
  readonly #options: ConnectionsOptions;
  readonly #transport: RpcTransport;
  readonly #connections = new Map<string, Connection>();
  #tls: TlsOptions | undefined;
  #isClosed = false;

  constructor(options: ConnectionsOptions) {
    this.#options = options;
    this.#tls = options.tls;
    this.#transport = transportOf(options.runtime);
  }

  get localAddress(): string | undefined {
    return this.#options.local?.address;
  }

  /** Rejects with the node's error, or as `Unavailable` with the detail `isUnreachable`. */
  send(
    address: string,
    request: ControlRequest,
    timeoutMs: number,
    signal?: AbortSignal,
  ): Promise<unknown> {
    const { local, runtime } = this.#options;
    const reply = new Promise((resolve, reject) => {
      signal?.throwIfAborted();
      if (this.#isClosed) throw new StoreError('Closed', 'the client is closed');
      let abandon: (() => void) | undefined;
      const settle: Settle = (error, result) => {
        timer.cancel();
        removeAbortListener(signal, abort);
        abandon?.();
        if (error === undefined) resolve(result);
        else reject(error);
      };
      const abort = (): void => settle(signal?.reason);
      if (address === local?.address) {
        local.dispatch(request).then((result) => settle(undefined, result), settle);
      } else {
        abandon = this.#connectionTo(address).send(request, settle);
      }
      const timer = runtime.timers.schedule(timeoutMs, () =>
        settle(unreachable(address, `no reply within ${Math.round(timeoutMs)} ms`)),
      );
      addAbortListener(signal, abort);
    });
    runtime.observeCall?.(request, reply);
    return reply;
  }

  updateTls(tls: TlsOptions): void {
    this.#tls = tls;
    for (const { channel } of this.#connections.values()) channel.updateTls?.(tls);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    const channels = [...this.#connections.values()].map(({ channel }) => channel);
    this.#connections.clear();
    await Promise.all(channels.map((one) => new Promise<void>((done) => one.close(0, done))));
  }

  #connectionTo(address: string): Connection {
    let connection = this.#connections.get(address);
    if (connection === undefined) {
      const options = { tls: this.#tls, limits: CONTROL_LIMITS };
      const { local, user } = this.#options;
      const from = local ? { isNode: true } : { user };
      connection = new Connection(this.#transport.createChannel(address, options), from);
      this.#connections.set(address, connection);
    }
    return connection;
  }
}

function unreachable(address: string, why: string, cause?: Error): StoreError {
  const details = { isUnreachable: true, why };
  return new StoreError('Unavailable', `cannot reach ${address}: ${why}`, { cause, details });
}
