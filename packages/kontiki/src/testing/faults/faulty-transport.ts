import type {
  CallOptions,
  ChannelOptions,
  ChannelState,
  ClientStream,
  OutgoingMessage,
  PendingCall,
  RpcChannel,
  RpcServer,
  RpcStatus,
  RpcTransport,
  ServerOptions,
  StreamListener,
} from '../../rpc/transport.js';
import { UnaryCallListener } from '../../rpc/unary.js';
import { DisturbedClientStream } from './faulty-stream.js';
import type { Links } from './links.js';
import { kindOfPath } from './messages.js';

/** Wraps the transport of one server or client and applies the faults of its links. */
export class DisturbedTransport implements RpcTransport {
  readonly #name: string;
  readonly #inner: RpcTransport;
  readonly #links: Links;

  /** `name` identifies the server or client that owns the transport. */
  constructor(name: string, inner: RpcTransport, links: Links) {
    this.#name = name;
    this.#inner = inner;
    this.#links = links;
  }

  get usesNodeTls(): boolean {
    return this.#inner.usesNodeTls === true;
  }

  createChannel(target: string, options: ChannelOptions): RpcChannel {
    const inner = this.#inner.createChannel(target, options);
    const markBytes = options.limits.sendBufferBytes;
    return new DisturbedChannel(inner, this.#links, this.#name, markBytes);
  }

  createServer(options: ServerOptions): RpcServer {
    return this.#inner.createServer(options);
  }
}

class DisturbedChannel implements RpcChannel {
  readonly #inner: RpcChannel;
  readonly #links: Links;
  readonly #from: string;
  readonly #markBytes: number;

  constructor(inner: RpcChannel, links: Links, from: string, markBytes: number) {
    this.#inner = inner;
    this.#links = links;
    this.#from = from;
    this.#markBytes = markBytes;
  }

  get target(): string {
    return this.#inner.target;
  }

  get state(): ChannelState {
    return this.#inner.state;
  }

  get load(): RpcChannel['load'] {
    return this.#inner.load;
  }

  openStream(path: string, listener: StreamListener, options?: CallOptions): ClientStream {
    const route = {
      kind: kindOfPath(path),
      from: this.#from,
      to: this.#links.nameOf(this.target),
    };
    return new DisturbedClientStream({
      links: this.#links,
      route,
      listener,
      markBytes: this.#markBytes,
      open: (inner) => this.#inner.openStream(path, inner, options),
    });
  }

  call(
    path: string,
    request: OutgoingMessage,
    options: CallOptions,
    callback: (status: RpcStatus, reply: Uint8Array | undefined) => void,
  ): PendingCall {
    const call = new UnaryCallListener(callback);
    call.start(this.openStream(path, call, options), request);
    return call;
  }

  resetBackoff(): void {
    this.#inner.resetBackoff();
  }

  close(graceMs: number, done?: () => void): void {
    this.#inner.close(graceMs, done);
  }
}
