import type { ClientStream, StreamListener, TlsOptions, TransportLimits } from 'kontiki';
import { InFlightMap, isMisrouted, MessagePool, type ReplaceableChannel } from 'kontiki/internal';
import { addAbortListener, removeAbortListener } from '../../common/signals.js';
import { StallWatch } from '../../common/stall-watch.js';
import { addressOf } from '../../model/address.js';
import type { NodeRef } from '../../model/blocks.js';
import { messageOf, type Reason, StoreError } from '../../model/errors.js';
import { encodeRequest } from '../../proto/datanode-request.js';
import { decodeResponse } from '../../proto/datanode-response.js';
import {
  type DatanodeRequest,
  type DatanodeResponse,
  MAX_CHUNK_BYTES,
  READ_SERVICE_PATH,
  Result,
} from '../../proto/datanode-types.js';
import { NodeChannels, type NodeChannelsOptions } from '../node-channels.js';
import { CONTROL_LIMITS } from '../transport.js';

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
}

const REASONS = new Map<number, Reason>([
  [Result.UNSUPPORTED_REQUEST, 'NotSupported'],
  [Result.MALFORMED_REQUEST, 'InvalidArgument'],
  [Result.CONTAINER_NOT_FOUND, 'NoSuchBlock'],
  [Result.NO_SUCH_BLOCK, 'NoSuchBlock'],
  [Result.UNABLE_TO_FIND_CHUNK, 'NoSuchBlock'],
  [Result.UNKNOWN_BCSID, 'NoSuchBlock'],
  [Result.CHECKSUM_MISMATCH, 'Corrupt'],
  [Result.CONTAINER_NOT_OPEN, 'ContainerClosed'],
  [Result.OTHER_BLOCK_LENGTH, 'InvalidRange'],
]);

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

export function refusalOf(address: string, response: DatanodeResponse): StoreError {
  const { result, message = `result ${result}`, wholeLength, isDamaged } = response;
  const text = `the datanode at ${address}: ${message}`;
  const details = {
    ...(wholeLength !== undefined && { wholeLength }),
    ...(isDamaged === true && { isDamaged }),
  };
  return new StoreError(REASONS.get(result) ?? 'Unavailable', text, { details });
}

type Settle = (reply: DatanodeResponse | StoreError) => void;

/**
 * The connection to one read port. Single replies share one stream, and are matched by their trace
 * id.
 */
class ReadConnection {
  readonly channel: ReplaceableChannel;
  readonly #nodeId: string;
  readonly #options: ReadConnectionsOptions;
  readonly #pool: MessagePool;
  readonly #onSilence: () => void;
  readonly #pending = new InFlightMap<string, Settle>();
  readonly #stallWatch: StallWatch;
  #shared: ClientStream | undefined;
  /** Earlier shared streams, which end after their last reply. */
  readonly #moved = new Set<ClientStream>();
  /** The channel's generation in which the shared stream was opened. */
  #sharedGeneration = 0;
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
    this.#stallWatch = new StallWatch(options.runtime, options.timeoutMs, () => {
      this.#retireSilent(this.#sharedGeneration);
      this.#reset(`no reply within ${options.timeoutMs} ms`);
    });
  }

  get isIdle(): boolean {
    return this.#pending.size === 0 && this.#ownStreams === 0;
  }

  call(request: DatanodeRequest, signal: AbortSignal | undefined): Promise<DatanodeResponse> {
    return new Promise((resolve, reject) => {
      signal?.throwIfAborted();
      const traceId = (++this.#lastId).toString(36);
      const abort = (): void => reject(signal?.reason);
      this.#pending.set(traceId, (reply) => {
        this.#pending.delete(traceId);
        this.#stallWatch.end();
        removeAbortListener(signal, abort);
        if (reply instanceof StoreError) reject(reply);
        else if (reply.result === Result.SUCCESS) resolve(reply);
        else reject(refusalOf(this.channel.target, reply));
      });
      addAbortListener(signal, abort);
      this.#stallWatch.begin();
      request.traceId = traceId;
      this.#shared ??= this.#openShared();
      const head = encodeRequest(request, this.#nodeId);
      this.#shared.send(request.data === undefined ? head : [head, request.data]);
    });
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
      this.#retireSilent(generation);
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
    const stream = this.channel.openStream(READ_SERVICE_PATH, listener, { pool: this.#pool });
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
        else throw this.#unreachable(ending.failure);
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
    this.#stallWatch.cancel();
    this.#reset('the client is closed');
  }

  /** Makes the next read of an idle connection connect again. */
  renew(): void {
    this.#reset('the connection is replaced');
    this.channel.retire();
  }

  #retireSilent(generation: number): void {
    if (generation === this.channel.generation) this.#onSilence();
    this.#retire(generation);
  }

  #retire(generation: number): void {
    if (generation === this.channel.generation) this.channel.retire();
  }

  #openShared(): ClientStream {
    this.#sharedGeneration = this.channel.generation;
    const stream = this.channel.openStream(READ_SERVICE_PATH, {
      onMessage: (message) => {
        this.#stallWatch.progress();
        let response: DatanodeResponse;
        try {
          response = decodeResponse(message);
        } catch (error) {
          this.#reset(messageOf(error));
          return;
        }
        this.#pending.get(response.traceId ?? '')?.(response);
      },
      onMoveRequested: () => {
        if (this.#shared !== stream) return;
        this.#shared = undefined;
        this.#moved.add(stream);
        stream.halfClose();
      },
      onEnd: ({ code, message }) => {
        const hasFailed = this.#moved.delete(stream) ? code !== 0 : this.#shared === stream;
        if (!hasFailed) return;
        if (isMisrouted(message)) this.#retire(this.#sharedGeneration);
        this.#reset(message);
      },
    });
    return stream;
  }

  #reset(why: string): void {
    const streams = [this.#shared, ...this.#moved];
    this.#shared = undefined;
    this.#moved.clear();
    for (const stream of streams) stream?.cancel();
    for (const settle of [...this.#pending.values()]) settle(this.#unreachable(why));
  }

  #decodeSuccess(message: Uint8Array): DatanodeResponse {
    let response: DatanodeResponse;
    try {
      response = decodeResponse(message);
    } catch (error) {
      throw this.#unreachable(messageOf(error));
    }
    if (response.result === Result.SUCCESS) return response;
    throw refusalOf(this.channel.target, response);
  }

  #unreachable(why: string): StoreError {
    const text = `cannot read from the datanode at ${this.channel.target}: ${why}`;
    return new StoreError('Unavailable', text, { details: { isUnreachable: true } });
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
      connection = new ReadConnection(channel, id, this.#pool, this.#options, this.#renewIdle);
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
  readonly #renewIdle = (): void => {
    for (const connection of this.#connections.values()) if (connection.isIdle) connection.renew();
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
