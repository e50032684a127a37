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
import { parseTarget } from './target.js';

/** The order in which the states of the two connections show in the channel's. */
const STATE_ORDER: readonly ChannelState[] = ['closed', 'ready', 'connecting', 'backoff', 'idle'];

/**
 * A channel to one address. Streams share one connection, unary calls another (each opened when
 * first used), because Node 20 servers end a connection after about 1,000 streams that the peer
 * reset, and cancelled calls are common.
 */
export class GrpcChannel implements RpcChannel {
  readonly target: string;
  readonly #context: ClientStreamContext;
  readonly #streams: ConnectionSlot;
  readonly #calls: ConnectionSlot;
  readonly #runtime: Runtime;
  #tls: ClientTlsContext | undefined;
  #cutTimer: Timer | undefined;
  #closed = false;
  #gone = false;
  readonly #onGone: (() => void)[] = [];

  /**
   * Throws InvalidArgumentError for a bad target, TlsConfigurationError for an unusable TLS slot.
   */
  constructor(target: string, options: ChannelOptions, runtime: Runtime) {
    const parsed = parseTarget(target);
    this.target = target;
    this.#runtime = runtime;
    this.#tls = options.tls && clientTlsContext(options.tls);
    const scheme = options.tls === undefined ? 'http' : 'https';
    this.#context = { target, scheme, limits: options.limits, runtime };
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

  /** A stream over the connection of unary calls, for a call whose ends are elsewhere. */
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
   * New connections use other certificates; those that are open keep theirs, and end if that of the
   * server is revoked by now. Throws TlsConfigurationError.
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
    this.#cut(graceMs);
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
    this.#cutTimer?.cancel();
    for (const done of this.#onGone.splice(0)) this.#runtime.timers.enqueue(done);
  }

  #cut(graceMs: number): void {
    this.#cutTimer?.cancel();
    this.#cutTimer = this.#runtime.timers.schedule(Math.max(0, graceMs), () => {
      this.#streams.destroy();
      this.#calls.destroy();
    });
  }
}
