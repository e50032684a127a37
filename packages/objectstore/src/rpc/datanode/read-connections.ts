import type { RpcCallOptions, StreamListener, TlsOptions, TransportLimits } from 'kontiki';
import { isMisrouted, MessagePool, type ReplaceableChannel } from 'kontiki/internal';
import { addAbortListener, removeAbortListener } from '../../common/signals.js';
import { StallWatch } from '../../common/stall-watch.js';
import { addressOf } from '../../model/address.js';
import type { NodeRef } from '../../model/blocks.js';
import { messageOf, StoreError } from '../../model/errors.js';
import { encodeRequest } from '../../proto/datanode-request.js';
import { decodeResponse } from '../../proto/datanode-response.js';
import {
  Command,
  type DatanodeRequest,
  type DatanodeResponse,
  MAX_CHUNK_BYTES,
  READ_SERVICE_PATH,
  Result,
} from '../../proto/datanode-types.js';
import { NodeChannels, type NodeChannelsOptions } from '../node-channels.js';
import { CONTROL_LIMITS } from '../transport.js';
import { CallStream, type CallStreamListener } from './call-stream.js';
import { refusalOf, unreachable } from './read-errors.js';

/** The limits of the read port. */
export const READ_LIMITS: TransportLimits = {
  ...CONTROL_LIMITS,
  maxInboundMessageBytes: 2 * MAX_CHUNK_BYTES,
  maxOutboundMessageBytes: 2 * MAX_CHUNK_BYTES,
  sendBufferBytes: 1024 * 1024,
};

export interface ReadConnectionsOptions extends NodeChannelsOptions {
  /** How long a node may be silent while a reply is due. */
  readonly timeoutMs: number;
  /** Whether `call` lends the data of a ReadChunk, whose `loanOf` the caller then releases. */
  readonly lendsChunks?: boolean;
}

/** A stream is not read while this many of its responses wait for their consumer. */
const MAX_QUEUED_RESPONSES = 2;
/** Above this many connections, the idle ones are closed. */
const MAX_CONNECTIONS = 256;

/** A datanode's read service. Failures are StoreErrors, or the reason of the signal. */
export interface ReadSource {
  /** The bytes were checked against their checksums in this process. */
  readonly isVerified?: boolean;
  call(request: DatanodeRequest, signal: AbortSignal | undefined): Promise<DatanodeResponse>;
  stream(
    request: DatanodeRequest,
    signal: AbortSignal | undefined,
  ): AsyncIterable<DatanodeResponse>;
}

/** The connection to one read port. */
class ReadConnection {
  readonly channel: ReplaceableChannel;
  readonly #nodeId: string;
  readonly #options: ReadConnectionsOptions;
  readonly #pool: MessagePool;
  readonly #onSilence: () => void;
  /** The latest streams for single replies, and the earlier ones that still wait for a reply. */
  readonly #callStreams = new Set<CallStream>();
  /** A stream lends either all of its large replies or none. */
  readonly #latest: { lending?: CallStream; plain?: CallStream } = {};
  #ownStreams = 0;
  #lastId = 0;

  constructor(
    channel: ReplaceableChannel,
    nodeId: string,
    pool: MessagePool,
    options: ReadConnectionsOptions,
    onSilence: () => void,
  ) {
    this.#onSilence = onSilence;
    this.#nodeId = nodeId;
    this.#pool = pool;
    this.channel = channel;
    this.#options = options;
  }

  get isIdle(): boolean {
    return this.#ownStreams === 0 && [...this.#callStreams].every(({ isIdle }) => isIdle);
  }

  call(request: DatanodeRequest, signal: AbortSignal | undefined): Promise<DatanodeResponse> {
    if (signal?.aborted) return Promise.reject(signal.reason);
    const isLent = this.#options.lendsChunks === true && request.command === Command.ReadChunk;
    const kind = isLent ? 'lending' : 'plain';
    const latest = this.#latest[kind];
    const calls = latest?.takesCalls ? latest : this.#openCalls(isLent ? { pool: this.#pool } : {});
    this.#latest[kind] = calls;
    request.traceId = (++this.#lastId).toString(36);
    return calls.call(request, this.#nodeId, signal);
  }

  /** The responses to one request on a stream of its own, with back-pressure. Data is lent. */
  async *stream(
    request: DatanodeRequest,
    signal: AbortSignal | undefined,
    timeoutMs = this.#options.timeoutMs,
  ): AsyncGenerator<DatanodeResponse, void> {
    const queue: Uint8Array[] = [];
    let ending: { readonly failure: string | undefined } | undefined;
    let onInput = (): void => undefined;
    const wake = (): void => onInput();
    const end = (failure: string | undefined): void => {
      ending ??= { failure };
      wake();
    };
    const { generation } = this.channel;
    const silent = (): void => {
      this.#reportSilence(generation);
      end(`no reply within ${timeoutMs} ms`);
    };
    const stallWatch = new StallWatch(this.#options.runtime, timeoutMs, silent);
    const listener: StreamListener = {
      onMessage(message) {
        if (queue.push(message) >= MAX_QUEUED_RESPONSES) stream.pause();
        wake();
      },
      onEnd: (status) => {
        if (isMisrouted(status.message)) this.#retire(generation);
        end(status.code === 0 ? undefined : status.message);
      },
    };
    const options = request.command === Command.ReadBlock ? { pool: this.#pool } : {};
    const stream = this.channel.openStream(READ_SERVICE_PATH, listener, options);
    let isWaiting = false;
    this.#ownStreams++;
    addAbortListener(signal, wake);
    try {
      stream.send(encodeRequest(request, this.#nodeId));
      stream.halfClose();
      for (;;) {
        signal?.throwIfAborted();
        const message = queue.shift();
        if (message !== undefined) {
          if (queue.length === 0) stream.resume();
          yield this.#decodeSuccess(message);
        } else if (ending === undefined) {
          stallWatch.begin();
          await new Promise<void>((resolve) => {
            onInput = resolve;
          });
          isWaiting = queue.length === 0 && ending === undefined;
          if (!isWaiting) stallWatch.end();
        } else if (ending.failure === undefined) return;
        else throw unreachable(this.channel.target, ending.failure);
      }
    } finally {
      this.#ownStreams--;
      removeAbortListener(signal, wake);
      onInput = (): void => {
        onInput = (): void => undefined;
        stallWatch.cancel();
        stream.cancel();
      };
      // The stream of an aborted read stays open until its next reply or its timeout. Otherwise a
      // silent connection would never be replaced if all readers abort before that timeout.
      if (!isWaiting) onInput();
    }
  }

  /** Leaves the channel open, since the channel's owner closes it. */
  stop(): void {
    for (const calls of this.#callStreams) calls.fail('the client is closed');
  }

  /** Makes the next read connect again. The reads in flight finish on the former connection. */
  renew(): void {
    for (const calls of [...this.#callStreams]) calls.drain();
    this.channel.retire();
  }

  #reportSilence(generation: number): void {
    if (generation === this.channel.generation) this.#onSilence();
  }

  #retire(generation: number): void {
    if (generation === this.channel.generation) this.renew();
  }

  #openCalls(options: RpcCallOptions): CallStream {
    const { generation } = this.channel;
    const listener: CallStreamListener = {
      onSilence: () => this.#reportSilence(generation),
      onMisrouted: () => this.#retire(generation),
      onEnd: () => this.#callStreams.delete(calls),
    };
    const calls = new CallStream(this.channel, this.#options, listener, options);
    this.#callStreams.add(calls);
    return calls;
  }

  #decodeSuccess(message: Uint8Array): DatanodeResponse {
    let response: DatanodeResponse;
    try {
      response = decodeResponse(message);
    } catch (error) {
      throw unreachable(this.channel.target, messageOf(error));
    }
    if (response.result === Result.SUCCESS) return response;
    throw refusalOf(this.channel.target, response);
  }
}

/** One connection to each datanode's read port, made on first use. */
export class ReadConnections {
  readonly #options: ReadConnectionsOptions;
  readonly #channels: NodeChannels;
  readonly #pool: MessagePool;
  readonly #connections = new Map<string, ReadConnection>();
  #isClosed = false;

  constructor(options: ReadConnectionsOptions) {
    this.#options = options;
    this.#pool = new MessagePool(options.runtime.timers);
    this.#channels = new NodeChannels(options, READ_LIMITS);
  }

  /** Use the result at once: an idle connection may be closed. */
  to({ id, address }: NodeRef): Pick<ReadConnection, 'call' | 'stream'> {
    if (this.#isClosed) throw new StoreError('Closed', 'the client is closed');
    const name = `${id} ${address}`;
    let connection = this.#connections.get(name);
    if (connection === undefined) {
      if (this.#connections.size >= MAX_CONNECTIONS) this.#closeIdle();
      const channel = this.#channels.open(addressOf(address, 'datanodeRead'));
      connection = new ReadConnection(channel, id, this.#pool, this.#options, this.#renewAll);
      this.#connections.set(name, connection);
    }
    return connection;
  }

  updateTls(tls: TlsOptions): void {
    this.#channels.updateTls(tls);
  }

  close(): Promise<void> {
    this.#isClosed = true;
    for (const connection of this.#connections.values()) connection.stop();
    this.#connections.clear();
    return this.#channels.close();
  }

  /**
   * A firewall that has forgotten one connection has probably forgotten the others too. A read
   * would otherwise wait for the timeout once for each replica that it tries.
   */
  readonly #renewAll = (): void => {
    for (const connection of this.#connections.values()) connection.renew();
  };

  #closeIdle(): void {
    for (const [name, connection] of this.#connections) {
      if (!connection.isIdle) continue;
      this.#connections.delete(name);
      connection.stop();
      void this.#channels.release(connection.channel);
    }
  }
}
