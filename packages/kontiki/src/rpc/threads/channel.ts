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
import type { ThreadGroup } from './thread-group.js';
import type { ThreadEnd, ThreadLink } from './thread-link.js';

/** Where the connections of a channel are. */
interface Place {
  readonly link: ThreadLink;
  readonly id: number;
}

/** A channel whose connections are in an event-loop thread, which it gets when it is first used. */
export class ThreadChannel implements RpcChannel, ThreadEnd {
  readonly target: string;
  readonly isBulk: boolean;
  readonly #group: ThreadGroup;
  readonly #runtime: Runtime;
  #options: ChannelOptions;
  #place: Place | undefined;
  #state: ChannelState = 'idle';
  #connects = 0;
  #isClosed = false;
  readonly #onGone: (() => void)[] = [];

  /**
   * Throws InvalidArgumentError for a bad target, TlsConfigurationError for an unusable TLS slot.
   */
  constructor(target: string, options: ChannelOptions, group: ThreadGroup, runtime: Runtime) {
    parseTarget(target);
    const tls = options.tls && loadTls(options.tls, 'client').options;
    this.target = target;
    this.isBulk = options.isBulk ?? false;
    this.#options = { ...options, tls };
    this.#group = group;
    this.#runtime = runtime;
  }

  /** As the thread last told; it does so with its next message. */
  get state(): ChannelState {
    return this.#isClosed ? 'closed' : this.#state;
  }

  get connects(): number {
    return this.#connects;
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
    this.#place?.link.outbox.add([ToThread.RESET_BACKOFF, this.#place.id]);
  }

  /**
   * New connections use other certificates; those that are open keep theirs. Throws
   * TlsConfigurationError.
   */
  updateTls(renewed: TlsOptions): void {
    const tls = loadTls(renewed, 'client').options;
    this.#options = { ...this.#options, tls };
    this.#place?.link.outbox.add([ToThread.CHANNEL_TLS, this.#place.id, tls]);
  }

  close(graceMs: number, done?: () => void): void {
    this.#isClosed = true;
    if (done !== undefined) this.#onGone.push(done);
    if (this.#place === undefined) this.#tellGone();
    else this.#place.link.outbox.add([ToThread.CLOSE_CHANNEL, this.#place.id, graceMs]);
  }

  receive(record: FromThreadRecord): void {
    if (record[0] === FromThread.CHANNEL_STATE) {
      if (record[2] === 'ready' && this.#state !== 'ready') this.#connects++;
      this.#state = record[2];
    }
    if (record[0] !== FromThread.CHANNEL_CLOSED || this.#place === undefined) return;
    this.#place.link.removeOwner(this.#place.id);
    this.#leave();
  }

  /** The next use finds another thread. */
  onThreadLost(_error: ConnectionError): void {
    this.#leave();
  }

  #leave(): void {
    this.#place = undefined;
    this.#state = 'idle';
    if (this.#isClosed) this.#tellGone();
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
    return new ThreadClientStream(origin, path, listener, { deadlineMs, metadata, isCall });
  }

  #attach(): Place {
    if (this.#place !== undefined) return this.#place;
    const link = this.#group.leastLoaded(this.isBulk);
    const id = link.addOwner(this);
    link.outbox.add([ToThread.CHANNEL, id, this.target, this.#options]);
    this.#place = { link, id };
    return this.#place;
  }

  #tellGone(): void {
    for (const done of this.#onGone.splice(0)) this.#runtime.timers.enqueue(done);
  }
}
