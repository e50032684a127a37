import { InvalidArgumentError } from '../../common/errors.js';
import type { RaftProperties } from '../../config/raft-properties.js';
import { clientRequestToWire } from '../../proto/convert/index.js';
import { encodeRoutingTable } from '../../proto/convert/routing-table.js';
import { encodeClientRequest } from '../../proto/wire/index.js';
import {
  LeaderNotReadyException,
  NotLeaderException,
  RaftIOException,
  ReadException,
  ReadIndexException,
} from '../../protocol/exceptions.js';
import type { RaftPeerId } from '../../protocol/ids.js';
import type { RaftPeer } from '../../protocol/peer.js';
import { DUMMY_CONTENT, type RequestType } from '../../protocol/requests.js';
import { openTransport } from '../../rpc/datastream/open-transport.js';
import { readStream } from '../../rpc/datastream/read-stream.js';
import { senderSettingsOf } from '../../rpc/datastream/settings.js';
import type { ChannelEnvironment } from '../../rpc/datastream/stream-channel.js';
import { StreamChannels } from '../../rpc/datastream/stream-channels.js';
import type { DataStreamTransport, OwnedStreamTransport } from '../../rpc/datastream/types.js';
import type { TlsOptions } from '../../rpc/transport.js';
import type { AsyncApi } from '../async-api.js';
import type { ClientCore, Outstanding } from '../client-core.js';
import { READ } from '../request-types.js';
import type { DataStreamOptions } from './data-stream-output.js';
import { PacketWindow } from './packet-window.js';
import { Upload } from './upload.js';

/** @internal */
export interface StreamClientOptions {
  readonly core: ClientCore;
  readonly requests: Pick<AsyncApi, 'sendForward' | 'sendReadOnlyUnordered'>;
  /** As the client was given them. */
  readonly peers: readonly RaftPeer[];
  readonly properties: RaftProperties;
  readonly transport: DataStreamTransport | undefined;
  readonly tls: TlsOptions | undefined;
}

/** A read that has not begun is repeated at most so often, as leaders change under it. */
const READ_RETRIES_MAX = 5;

/** A server decrypts each connection on one thread. A light load keeps to one connection. */
const SPREADING = { countMax: 4, afterBytes: 64 * 1_024 * 1_024 };

/** The data stream connections of a client: a few to each primary, and one for each read. */
export class StreamClient {
  readonly #options: StreamClientOptions;
  readonly #transport: OwnedStreamTransport;
  readonly #environment: ChannelEnvironment;
  readonly #channels: StreamChannels;
  readonly #windowPackets: number;
  /** Each primary has its own, so that a slow one holds up no stream to another. */
  readonly #windows = new Map<RaftPeerId, PacketWindow>();

  /** Throws ConfigurationError. */
  constructor(options: StreamClientOptions) {
    this.#options = options;
    const { properties } = options;
    const { runtime, logger } = options.core;
    const settings = senderSettingsOf(properties, runtime.random);
    this.#transport = openTransport({ ...options, runtime, logger, listens: false });
    this.#environment = { transport: this.#transport, settings, runtime };
    this.#channels = new StreamChannels(this.#environment, SPREADING);
    this.#windowPackets = properties.get('raft.client.data-stream.outstanding-requests.max');
  }

  /**
   * Sends the header. Throws InvalidArgumentError when the primary has no address, and
   * AlreadyClosedException after the client's close.
   */
  upload(
    streamId: number,
    message: Uint8Array,
    options: DataStreamOptions,
    onFailure: (error: Error) => void,
  ): Upload {
    const { core, properties, requests } = this.#options;
    if (core.isClosed) throw core.closedError();
    const { routingTable } = options;
    const primary = routingTable?.primary ?? options.primary ?? core.leader.leaderId;
    const table = routingTable && encodeRoutingTable(routingTable);
    const header = this.#encode(primary, streamId, { kind: 'dataStream' }, message, table);
    const commits = options.commit ?? !properties.get('raft.datastream.skip.send-forward');
    const outstanding: Outstanding = { onClientClosed: (error) => upload.fail(error) };
    const upload = new Upload({
      channel: this.#channels.channelTo(primary, this.#addressOf(primary)),
      window: this.#windowOf(primary),
      ids: { clientId: core.clientId.bytes, streamId },
      header,
      syncOnClose: options.sync ?? true,
      sendsAhead: options.sendsAhead,
      flushCount: properties.get('raft.client.data-stream.flush.request.count.min'),
      flushBytes: properties.get('raft.client.data-stream.flush.request.bytes.min'),
      commit: commits ? (signal) => requests.sendForward(header, { signal }) : undefined,
      onFailure,
      onEnd: () => core.removeOutstanding(outstanding),
    });
    core.addOutstanding(outstanding);
    return upload;
  }

  /** The chunks of a read-only stream, each valid until the next one is requested. */
  async *read(
    query: Uint8Array,
    serverId: RaftPeerId | undefined,
    outerSignal: AbortSignal,
  ): AsyncGenerator<Uint8Array, void> {
    const { core, requests } = this.#options;
    outerSignal.throwIfAborted();
    if (core.isClosed) throw core.closedError();
    const controller = new AbortController();
    const { signal } = controller;
    outerSignal.addEventListener('abort', () => controller.abort(outerSignal.reason));
    const outstanding: Outstanding = { onClientClosed: (error) => controller.abort(error) };
    core.addOutstanding(outstanding);
    let target = serverId ?? core.leader.leaderId;
    let hasRead = false;
    try {
      for (let retries = 0; ; retries++) {
        try {
          for await (const chunk of this.#readFrom(target, query, signal)) {
            hasRead = true;
            yield chunk;
          }
          return;
        } catch (error) {
          const mayRetry = isLeaderless(error) || (serverId === undefined && isMisdirected(error));
          if (!mayRetry || hasRead || retries === READ_RETRIES_MAX) throw error;
        }
        // An empty read finds a server that can serve, with the client's own retry policy.
        const options = serverId === undefined ? { signal } : { signal, serverId };
        target = (await requests.sendReadOnlyUnordered(DUMMY_CONTENT, options)).serverId;
      }
    } finally {
      core.removeOutstanding(outstanding);
    }
  }

  updateTls(tls: TlsOptions): void {
    this.#transport.updateTls(tls);
  }

  async close(): Promise<void> {
    await this.#channels.close();
    await this.#transport.close();
  }

  #readFrom(serverId: RaftPeerId, query: Uint8Array, signal: AbortSignal) {
    const { core } = this.#options;
    const ids = { clientId: core.clientId.bytes, streamId: core.callIds.next() };
    const request = this.#encode(serverId, ids.streamId, READ, query, undefined);
    const address = this.#addressOf(serverId);
    return readStream({ serverId, address, ids, request, signal }, this.#environment);
  }

  #encode(
    serverId: RaftPeerId,
    callId: number,
    type: RequestType,
    message: Uint8Array,
    routingTable: Uint8Array | undefined,
  ): Uint8Array {
    const { clientId, groupId } = this.#options.core;
    return encodeClientRequest(
      clientRequestToWire({
        ...{ clientId, serverId, groupId, callId, type, message, routingTable },
        toLeader: false,
        repliedCallIds: [],
        timeoutMs: 0,
        slidingWindowEntry: undefined,
        spanContext: undefined,
      }),
    );
  }

  #addressOf(serverId: RaftPeerId): string {
    const { core, peers } = this.#options;
    const known = [...core.connections.peers, ...peers].filter(({ id }) => id === serverId);
    const address = known.find((peer) => peer.dataStreamAddress !== '')?.dataStreamAddress;
    if (address !== undefined) return address;
    throw new InvalidArgumentError(
      known.length === 0
        ? `${serverId} is not a member of ${core.groupId}`
        : `${serverId} has no data stream address: set dataStreamAddress in the client's group`,
    );
  }

  #windowOf(serverId: RaftPeerId): PacketWindow {
    const window = this.#windows.get(serverId) ?? new PacketWindow(this.#windowPackets);
    this.#windows.set(serverId, window);
    return window;
  }
}

/** The server does not lead, or cannot be reached. */
function isMisdirected(error: unknown): boolean {
  if (error instanceof NotLeaderException) return true;
  // Only failures that arose here have a cause.
  return error instanceof Error && error.cause instanceof RaftIOException;
}

function isLeaderless(error: unknown): boolean {
  const types = [LeaderNotReadyException, ReadIndexException, ReadException];
  return types.some((type) => error instanceof type);
}
