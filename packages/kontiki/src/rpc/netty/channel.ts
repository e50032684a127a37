import type { Runtime } from '../../common/runtime.js';
import type { Target } from '../grpc/target.js';
import { StreamSet } from '../memory/stream-set.js';
import type {
  CallOptions,
  ChannelState,
  ClientStream,
  OutgoingMessage,
  PendingCall,
  RpcChannel,
  RpcStatus,
  StreamListener,
  TransportLimits,
} from '../transport.js';
import { UnaryCallListener } from '../unary.js';
import { parseAddress } from './address.js';
import { ClientConnection, unavailable } from './client-connection.js';
import { NettyStream, type StreamOwner } from './client-stream.js';

/**
 * The connections to one address, opened on first use. A Ratis server executes the requests of a
 * connection one at a time (spec: wire-netty A5), so those that may take long have their own.
 */
export class NettyChannel implements RpcChannel {
  readonly target: string;
  readonly #address: Target;
  readonly #limits: TransportLimits;
  readonly #runtime: Runtime;
  readonly #owner: StreamOwner;
  readonly #streams: StreamSet;
  readonly #connections = new Set<ClientConnection>();
  /** By whether they are for slow requests. */
  readonly #shared = new Map<boolean, ClientConnection>();
  readonly #onDone: (() => void)[] = [];
  #connects = 0;
  #phase: 'open' | 'closing' | 'withoutStreams' = 'open';

  /** Throws InvalidArgumentError for a bad target. */
  constructor(target: string, limits: TransportLimits, runtime: Runtime) {
    this.target = target;
    this.#address = parseAddress(target);
    this.#limits = limits;
    this.#runtime = runtime;
    this.#streams = new StreamSet(runtime.timers);
    this.#owner = {
      limits,
      timers: runtime.timers,
      sharedConnection: (isSlow) => this.#sharedConnection(isSlow),
      ownConnection: (onClosed) => this.#connect(onClosed),
    };
  }

  get state(): ChannelState {
    if (this.#phase !== 'open') return 'closed';
    const usable = [...this.#connections].filter(({ isUsable }) => isUsable);
    if (usable.length === 0) return 'idle';
    return usable.some(({ isConnected }) => isConnected) ? 'ready' : 'connecting';
  }

  get connects(): number {
    return this.#connects;
  }

  openStream(path: string, listener: StreamListener, options: CallOptions = {}): ClientStream {
    const stream = new NettyStream(path, listener, this.#owner, options.timeoutMs);
    if (this.#phase === 'open') this.#streams.add(stream);
    else stream.terminate(unavailable(this.target, 'channel closed'));
    return stream;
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
    // There is no back-off: the callers pace their attempts.
  }

  close(graceMs: number, done?: () => void): void {
    if (done !== undefined) this.#onDone.push(done);
    if (this.#phase === 'open') this.#phase = 'closing';
    this.#streams.close(graceMs, `${this.target}: channel closed`, () => {
      this.#phase = 'withoutStreams';
      for (const connection of this.#connections) connection.retire();
      this.#reportDone();
    });
  }

  #reportDone(): void {
    if (this.#phase !== 'withoutStreams' || this.#connections.size > 0) return;
    for (const done of this.#onDone.splice(0)) done();
  }

  #sharedConnection(isSlow: boolean): ClientConnection {
    const known = this.#shared.get(isSlow);
    if (known?.isUsable === true) return known;
    const connection = this.#connect();
    this.#shared.set(isSlow, connection);
    return connection;
  }

  #connect(onClosed?: (status: RpcStatus) => void): ClientConnection {
    const connection: ClientConnection = new ClientConnection({
      target: this.target,
      address: this.#address,
      limits: this.#limits,
      runtime: this.#runtime,
      onConnected: () => this.#connects++,
      onClosed: (status) => {
        this.#connections.delete(connection);
        onClosed?.(status);
        this.#reportDone();
      },
    });
    this.#connections.add(connection);
    return connection;
  }
}
