import type { Runtime } from '../../common/runtime.js';
import type { ConnectionError } from '../grpc/errors.js';
import { addMetadata } from '../grpc/metadata.js';
import { parseTarget } from '../grpc/target.js';
import { loadTls } from '../tls/material.js';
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
import { closedStream, ThreadClientStream } from './client-stream.js';
import { FromThread, type FromThreadRecord, ToThread } from './protocol.js';
import type { ThreadEnd, ThreadLink } from './thread-link.js';

/** The thread that holds a channel's connections, and the channel's id there. */
interface Placement {
  readonly link: ThreadLink;
  readonly id: number;
}

/** Where a channel finds its thread. */
export interface ThreadSource {
  readonly isClosed: boolean;
  leastLoaded(isBulk: boolean): ThreadLink;
}

/** A channel whose connections live in an event-loop thread, which is assigned on first use. */
export class ThreadChannel implements RpcChannel, ThreadEnd {
  readonly target: string;
  readonly isBulk: boolean;
  readonly #group: ThreadSource;
  readonly #runtime: Runtime;
  #options: ChannelOptions;
  #placement: Placement | undefined;
  #state: ChannelState = 'idle';
  #connects = 0;
  #bulkBytesPerSecond = 0;
  #isClosed = false;
  readonly #onGone: (() => void)[] = [];

  /**
   * Throws InvalidArgumentError for a bad target, TlsConfigurationError for an unusable TLS slot.
   */
  constructor(target: string, options: ChannelOptions, group: ThreadSource, runtime: Runtime) {
    parseTarget(target);
    const tls = options.tls && loadTls(options.tls, 'client').options;
    this.target = target;
    this.isBulk = options.isBulk ?? false;
    this.#options = { ...options, tls };
    this.#group = group;
    this.#runtime = runtime;
  }

  /** The state that the thread last reported; it reports changes with its next message. */
  get state(): ChannelState {
    return this.#isClosed ? 'closed' : this.#state;
  }

  get connects(): number {
    return this.#connects;
  }

  get isConnected(): boolean {
    return this.state === 'ready';
  }

  /** The rate of large messages, as the thread last reported it (`ThreadLink.requestLoad`). */
  get bulkBytesPerSecond(): number {
    return this.#bulkBytesPerSecond;
  }

  /** Opens the connection for streams before the first stream needs it. */
  connect(): void {
    const { link, id } = this.#attach();
    link.outbox.add([ToThread.CONNECT, id]);
  }

  /** Asks the open streams to continue on another channel. */
  giveUpStreams(): void {
    this.#placement?.link.outbox.add([ToThread.GIVE_UP_STREAMS, this.#placement.id]);
  }

  openStream(path: string, listener: StreamListener, options: CallOptions = {}): ClientStream {
    return this.#open(path, listener, options, false);
  }

  call(
    path: string,
    request: OutgoingMessage,
    options: CallOptions,
    callback: (status: RpcStatus, reply: Uint8Array | undefined) => void,
  ): PendingCall {
    const call = new UnaryCallListener(callback);
    call.start(this.#open(path, call, options, true), request);
    return call;
  }

  resetBackoff(): void {
    this.#placement?.link.outbox.add([ToThread.RESET_BACKOFF, this.#placement.id]);
  }

  /**
   * Sets the certificates for new connections; open ones keep theirs. Throws TlsConfigurationError.
   */
  updateTls(renewed: TlsOptions): void {
    const tls = loadTls(renewed, 'client').options;
    this.#options = { ...this.#options, tls };
    this.#placement?.link.outbox.add([ToThread.CHANNEL_TLS, this.#placement.id, tls]);
  }

  close(graceMs: number, done?: () => void): void {
    this.#isClosed = true;
    if (done !== undefined) this.#onGone.push(done);
    if (this.#placement === undefined) this.#notifyGone();
    else this.#placement.link.outbox.add([ToThread.CLOSE_CHANNEL, this.#placement.id, graceMs]);
  }

  receive(record: FromThreadRecord): void {
    if (record[0] === FromThread.CHANNEL_STATE) {
      if (record[2] === 'ready' && this.#state !== 'ready') this.#connects++;
      this.#state = record[2];
    }
    if (record[0] === FromThread.CHANNEL_TRAFFIC) this.#bulkBytesPerSecond = record[2];
    if (record[0] !== FromThread.CHANNEL_CLOSED || this.#placement === undefined) return;
    this.#placement.link.removeOwner(this.#placement.id);
    this.#leave();
  }

  /** The next use finds another thread. */
  onThreadLost(_error: ConnectionError): void {
    this.#leave();
  }

  #leave(): void {
    this.#placement = undefined;
    this.#state = 'idle';
    if (this.#isClosed) this.#notifyGone();
  }

  #open(
    path: string,
    listener: StreamListener,
    options: CallOptions,
    isCall: boolean,
  ): ClientStream {
    const { timeoutMs, metadata } = options;
    if (metadata !== undefined) addMetadata({}, metadata);
    const { clock, timers } = this.#runtime;
    if (this.#isClosed || this.#group.isClosed) return closedStream(this.target, listener, timers);
    const deadlineMs = timeoutMs === undefined ? undefined : clock.nowMs() + timeoutMs;
    const { link, id: channelId } = this.#attach();
    const origin = { link, channelId, limits: this.#options.limits, timers };
    const ofStream = { deadlineMs, metadata, isCall, isLending: options.pool !== undefined };
    return new ThreadClientStream(origin, path, listener, ofStream);
  }

  #attach(): Placement {
    if (this.#placement !== undefined) return this.#placement;
    const link = this.#group.leastLoaded(this.isBulk);
    const id = link.addOwner(this);
    link.outbox.add([ToThread.CHANNEL, id, this.target, this.#options]);
    this.#placement = { link, id };
    return this.#placement;
  }

  #notifyGone(): void {
    for (const done of this.#onGone.splice(0)) this.#runtime.timers.enqueue(done);
  }
}
