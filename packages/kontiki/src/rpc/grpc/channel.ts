import type { Runtime, Timer } from '../../common/runtime.js';
import { type ClientTlsContext, clientTlsContext } from '../tls/contexts.js';
import type {
  CallOptions,
  ChannelOptions,
  ChannelState,
  ClientStream,
  OutgoingMessage,
  PendingCall,
  RpcChannel,
  RpcStatus,
  StreamListener,
  TlsOptions,
} from '../transport.js';
import { UnaryCallListener } from '../unary.js';
import { type ClientStreamContext, GrpcClientStream } from './client-stream.js';
import { ConnectionSlot } from './connection-slot.js';
import { BulkMeter } from './http2/bulk-meter.js';
import { parseTarget } from './target.js';

/** The precedence of the two connections' states in the channel's state. */
const STATE_ORDER: readonly ChannelState[] = ['closed', 'ready', 'connecting', 'backoff', 'idle'];

/**
 * A channel to one address. Streams share one connection, unary calls another (each opened when
 * first used), so that votes never wait behind entries, and because servers built on Node 20's
 * HTTP/2 end a connection after about 1,000 cancelled calls.
 */
export class GrpcChannel implements RpcChannel {
  readonly target: string;
  readonly #context: ClientStreamContext;
  readonly #streams: ConnectionSlot;
  readonly #calls: ConnectionSlot;
  readonly #runtime: Runtime;
  #tls: ClientTlsContext | undefined;
  #destroyTimer: Timer | undefined;
  #closed = false;
  #gone = false;
  readonly #onGone: (() => void)[] = [];

  /**
   * Throws InvalidArgumentError for a bad target, TlsConfigurationError for an unusable TLS slot.
   *
   * @internal
   */
  constructor(target: string, options: ChannelOptions, runtime: Runtime) {
    const parsed = parseTarget(target);
    this.target = target;
    this.#runtime = runtime;
    this.#tls = options.tls && clientTlsContext(options.tls);
    const scheme = options.tls === undefined ? 'http' : 'https';
    const bulk = new BulkMeter(runtime.clock.nowMs());
    this.#context = { target, scheme, limits: options.limits, runtime, bulk };
    const slotOptions = { name: target, target: parsed, limits: options.limits, runtime };
    this.#streams = new ConnectionSlot(slotOptions, () => this.#tls);
    this.#calls = new ConnectionSlot(slotOptions, () => this.#tls);
  }

  get state(): ChannelState {
    const states = [this.#streams.state, this.#calls.state];
    return STATE_ORDER.find((state) => states.includes(state)) ?? 'idle';
  }

  get connects(): number {
    return this.#streams.connects;
  }

  /** True if a new stream needs no handshake. @internal */
  get isConnected(): boolean {
    return this.#streams.state === 'ready';
  }

  /** The recent rate of large messages. @internal */
  get bulkBytesPerSecond(): number {
    return this.#context.bulk.bytesPerSecond(this.#runtime.clock.nowMs());
  }

  /** Opens the connection for streams before the first stream needs it. @internal */
  connect(): void {
    this.#streams.connect();
  }

  /** Asks the open streams to continue on another channel. @internal */
  giveUpStreams(): void {
    this.#streams.giveUp();
  }

  openStream(path: string, listener: StreamListener, options: CallOptions = {}): ClientStream {
    const stream = new GrpcClientStream(this.#context, path, listener, options);
    this.#streams.start(stream);
    return stream;
  }

  call(
    path: string,
    request: OutgoingMessage,
    options: CallOptions,
    callback: (status: RpcStatus, reply: Uint8Array | undefined) => void,
  ): PendingCall {
    const call = new UnaryCallListener(callback);
    const stream = new GrpcClientStream(this.#context, path, call, options);
    call.start(stream, request);
    this.#calls.start(stream);
    return call;
  }

  /**
   * Opens a stream on the unary calls' connection, for a call that is driven from another thread.
   */
  openCallStream(path: string, listener: StreamListener, options: CallOptions): ClientStream {
    const stream = new GrpcClientStream(this.#context, path, listener, options);
    this.#calls.start(stream);
    return stream;
  }

  resetBackoff(): void {
    this.#streams.resetBackoff();
    this.#calls.resetBackoff();
  }

  /**
   * Sets the certificates for new connections. Open connections keep theirs, and are closed if the
   * server's certificate is now revoked. Throws TlsConfigurationError.
   */
  updateTls(tls: TlsOptions): void {
    this.#tls = clientTlsContext(tls);
    this.#streams.endRevoked();
    this.#calls.endRevoked();
  }

  close(graceMs: number, done?: () => void): void {
    if (done !== undefined) {
      if (this.#gone) this.#runtime.timers.enqueue(done);
      else this.#onGone.push(done);
    }
    if (this.#gone) return;
    this.#destroyAfter(graceMs);
    if (this.#closed) return;
    this.#closed = true;
    let open = 2;
    const onEmpty = () => {
      open--;
      if (open === 0) this.#onAllGone();
    };
    this.#streams.close(onEmpty);
    this.#calls.close(onEmpty);
  }

  #onAllGone(): void {
    this.#gone = true;
    this.#destroyTimer?.cancel();
    for (const done of this.#onGone.splice(0)) this.#runtime.timers.enqueue(done);
  }

  #destroyAfter(graceMs: number): void {
    this.#destroyTimer?.cancel();
    this.#destroyTimer = this.#runtime.timers.schedule(Math.max(0, graceMs), () => {
      this.#streams.destroy();
      this.#calls.destroy();
    });
  }
}
