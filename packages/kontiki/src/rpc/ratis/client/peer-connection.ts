import {
  AlreadyClosedException,
  type RaftException,
  TimeoutIOException,
} from '../../../protocol/exceptions.js';
import { adminAddressOf, clientAddressOf, type RaftPeer } from '../../../protocol/peer.js';
import { withFacts } from '../../connection-facts.js';
import {
  type ChannelOptions,
  type PendingCall,
  type RpcChannel,
  type RpcStatus,
  type RpcTransport,
  StatusCode,
} from '../../transport.js';
import { ORDERED_PATH, UNORDERED_PATH } from './method-paths.js';
import { RequestStream, type RequestStreamListener, type StreamOwner } from './request-stream.js';
import { failureOf } from './status-error.js';

export interface ConnectionOptions {
  readonly transport: RpcTransport;
  /** Ignores the client and admin addresses of peers (spec: wire-netty A6). */
  readonly usesMainAddress?: boolean;
  readonly client: ChannelOptions;
  readonly admin: ChannelOptions;
}

/** Receives the result of each exchange with the peer, for its back-off. */
export interface HealthListener {
  onAlive(): void;
  onLost(status: RpcStatus): void;
}

/** Receives the result of one call: exactly one of the arguments is defined. */
export type CallCallback = (
  error: RaftException | undefined,
  reply: Uint8Array | undefined,
) => void;

/**
 * The client's connection to one server: a channel for requests and one for admin calls, which are
 * the same channel (and TLS slot) when the addresses are equal (spec: wire-grpc 2.6, 9.2). Channels
 * are made on first use.
 */
export class PeerConnection implements StreamOwner {
  readonly peer: RaftPeer;
  readonly #options: ConnectionOptions;
  readonly #health: HealthListener;
  readonly #streams = new Set<RequestStream>();
  readonly #calls = new Set<PendingCall>();
  #client: RpcChannel | undefined;
  #admin: RpcChannel | undefined;
  #closed = false;
  #hasReplied = false;

  constructor(peer: RaftPeer, options: ConnectionOptions, health: HealthListener) {
    this.peer = peer;
    this.#options = options;
    this.#health = health;
  }

  /** Nothing was opened yet: there is nothing to reset. */
  get isUnused(): boolean {
    return this.#client === undefined && this.#admin === undefined;
  }

  /** True once anything was received from the peer. */
  get hasReplied(): boolean {
    return this.#hasReplied;
  }

  /**
   * Opens an `ordered` or `unordered` stream. Throws the transport's error for a bad address or TLS
   * slot.
   */
  openStream(kind: 'ordered' | 'unordered', listener: RequestStreamListener): RequestStream {
    const path = kind === 'ordered' ? ORDERED_PATH : UNORDERED_PATH;
    const stream = new RequestStream(this.#clientChannel(), path, this, listener);
    this.#streams.add(stream);
    return stream;
  }

  /**
   * One request on an `unordered` stream of its own: the path of blocking calls (spec: client 4.1).
   */
  callOnce(request: Uint8Array, timeoutMs: number, onResult: CallCallback): PendingCall {
    const channel = this.#clientChannel();
    let over = false;
    const finish = (status: RpcStatus | undefined, reply: Uint8Array | undefined) => {
      if (over) return;
      over = true;
      this.#calls.delete(stream);
      this.#settle(channel, status, reply, onResult);
    };
    const stream = channel.openStream(
      UNORDERED_PATH,
      {
        onMessage: (message) => finish(undefined, message),
        onEnd: (status) => finish(status, undefined),
      },
      { timeoutMs },
    );
    this.#calls.add(stream);
    stream.send(request);
    stream.halfClose();
    return stream;
  }

  /** One unary admin call (spec: wire-grpc 8). */
  callAdmin(
    path: string,
    request: Uint8Array,
    timeoutMs: number,
    onResult: CallCallback,
  ): PendingCall {
    const channel = this.#adminChannel();
    const call: PendingCall = channel.call(path, request, { timeoutMs }, (status, reply) => {
      this.#calls.delete(call);
      this.#settle(channel, reply === undefined ? status : undefined, reply, onResult);
    });
    this.#calls.add(call);
    return call;
  }

  /** The failure of a request on one of the streams that has had no reply in time. */
  timeoutError(): TimeoutIOException {
    const error = new TimeoutIOException(`no reply from ${this.peer.id} in time`);
    return this.#client?.connects === 0 ? withFacts(error, { wasNeverOpen: true }) : error;
  }

  onAlive(): void {
    this.#hasReplied = true;
    this.#health.onAlive();
  }

  onStreamOver(stream: RequestStream, status: RpcStatus | undefined): void {
    this.#streams.delete(stream);
    if (status !== undefined && status.code !== StatusCode.OK) this.#health.onLost(status);
  }

  /**
   * Fails all streams and calls with AlreadyClosedException, then closes the sockets and calls
   * `done`.
   */
  close(graceMs: number, done: () => void): void {
    this.#closed = true;
    for (const stream of [...this.#streams]) {
      stream.fail(new AlreadyClosedException(`connection to ${this.peer.id} is closed`), true);
    }
    for (const call of [...this.#calls]) call.cancel();
    const channels = [...new Set([this.#client, this.#admin])].filter((c) => c !== undefined);
    let open = channels.length;
    if (open === 0) done();
    for (const channel of channels) {
      channel.close(graceMs, () => {
        open--;
        if (open === 0) done();
      });
    }
  }

  #settle(
    channel: RpcChannel,
    status: RpcStatus | undefined,
    reply: Uint8Array | undefined,
    onResult: CallCallback,
  ): void {
    if (reply !== undefined) {
      this.onAlive();
      onResult(undefined, reply);
      return;
    }
    if (status !== undefined && status.code !== StatusCode.OK && !this.#closed) {
      this.#health.onLost(status);
      onResult(failureOf(status, channel.target), undefined);
      return;
    }
    const text = `${channel.target} ended the call without a reply`;
    onResult(new AlreadyClosedException(text), undefined);
  }

  #clientChannel(): RpcChannel {
    this.#requireOpen();
    const address = clientAddressOf(this.peer);
    this.#client ??= this.#options.transport.createChannel(address, this.#options.client);
    return this.#client;
  }

  #adminChannel(): RpcChannel {
    this.#requireOpen();
    const address = adminAddressOf(this.peer);
    if (address === clientAddressOf(this.peer)) return this.#clientChannel();
    this.#admin ??= this.#options.transport.createChannel(address, this.#options.admin);
    return this.#admin;
  }

  #requireOpen(): void {
    if (this.#closed) throw new AlreadyClosedException(`connection to ${this.peer.id} is closed`);
  }
}
