import type { Logger } from '../../common/logger.js';
import type { Runtime } from '../../common/runtime.js';
import type { RaftProperties } from '../../config/raft-properties.js';
import type { MetricRegistries } from '../../metrics/metric-registries.js';
import { DATA_STREAM_METRICS } from '../../metrics/sets/data-stream-metrics.js';
import type { RaftPeerId } from '../../protocol/ids.js';
import { openTransport } from '../../rpc/datastream/open-transport.js';
import type { SenderSettings } from '../../rpc/datastream/settings.js';
import { StreamChannels } from '../../rpc/datastream/stream-channels.js';
import type {
  DataStreamTransport,
  OwnedStreamTransport,
  PacketServer,
} from '../../rpc/datastream/types.js';
import type { ThreadCount } from '../../rpc/thread-count.js';
import type { TlsOptions } from '../../rpc/transport.js';
import { openFilesMax } from '../../runtime/index.js';
import { Semaphore } from '../../runtime/semaphore.js';
import { StreamFetcher } from './stream-fetcher.js';
import { StreamService, type StreamServiceDependencies } from './stream-service.js';
import type { Limiter, StreamEnvironment } from './types.js';

/** Missed streams that a server copies at a time. */
const FETCHES_MAX = 4;
const CONNECTIONS_MAX = 4096;

export interface StreamServerOptions
  extends Pick<StreamServiceDependencies, 'groupOf' | 'checkAccess' | 'accessRules' | 'resolver'> {
  readonly selfId: RaftPeerId;
  readonly properties: RaftProperties;
  readonly settings: SenderSettings;
  /** Undefined for sockets. */
  readonly transport: DataStreamTransport | undefined;
  readonly tls: TlsOptions | undefined;
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly metrics: MetricRegistries;
}

/** 0 is no limit. */
function limiterOf(permits: number): Limiter {
  const semaphore = new Semaphore(permits === 0 ? Number.POSITIVE_INFINITY : permits);
  return (job) => semaphore.run(job);
}

/** The data stream port of a server, and its connections to successors. */
export class StreamServer {
  readonly fetcher: StreamFetcher;
  readonly #options: StreamServerOptions;
  readonly #transport: OwnedStreamTransport;
  readonly #channels: StreamChannels;
  readonly #service: StreamService;
  #server: PacketServer | undefined;

  constructor(options: StreamServerOptions) {
    this.#options = options;
    const { selfId, properties, runtime, logger, settings } = options;
    this.#transport = openTransport({ ...options, listens: true });
    const prefix = `${selfId}-NettyServerStreamRpc`;
    const registry = options.metrics.acquireSet(DATA_STREAM_METRICS, prefix, { server: selfId });
    const environment: StreamEnvironment = {
      ...{ selfId, runtime, logger },
      metrics: registry.instruments(DATA_STREAM_METRICS),
      limitRequests: limiterOf(
        properties.get('raft.server.data-stream.async.request.thread.pool.size'),
      ),
      limitWrites: limiterOf(
        properties.get('raft.server.data-stream.async.write.thread.pool.size'),
      ),
    };
    const channels = { transport: this.#transport, settings, runtime };
    const countMax = properties.get('raft.server.data-stream.client.pool.size');
    this.#channels = new StreamChannels(channels, { countMax, afterBytes: 0 });
    this.fetcher = new StreamFetcher(environment, channels, limiterOf(FETCHES_MAX));
    this.#service = new StreamService({
      ...options,
      environment,
      channels: this.#channels,
      streamsMax: properties.get('kontiki.datastream.server.streams.max'),
      gracePeriodMs: properties.get('raft.netty.dataStream.server.channel.inactive.grace-period'),
    });
    registry.gauge('open_streams', () => this.#service.openCount);
  }

  get address(): PacketServer['address'] | undefined {
    return this.#server?.address;
  }

  get threadCount(): ThreadCount | undefined {
    return this.#transport.threadCount?.();
  }

  /** Rejects with ListenError. */
  async listen(): Promise<void> {
    const { properties, settings } = this.#options;
    const { packetBytesMax } = settings;
    const byteLimit = properties.get('kontiki.datastream.server.byte-limit');
    // The RPC listeners may take half of the files, and the log needs some.
    const filesShare = Math.floor((openFilesMax() ?? Number.POSITIVE_INFINITY) / 8);
    this.#server = await this.#transport.listen(
      {
        host:
          properties.get('raft.netty.dataStream.host') ?? properties.get('raft.grpc.server.host'),
        port: properties.get('raft.netty.dataStream.port'),
        packetBytesMax,
        memoryBytesMax: Math.max(byteLimit, 2 * packetBytesMax),
        connectionsMax: Math.min(CONNECTIONS_MAX, filesShare),
      },
      (connection, peer) => this.#service.accept(connection, peer),
    );
  }

  updateTls(tls: TlsOptions): void {
    this.#transport.updateTls(tls);
  }

  async close(): Promise<void> {
    this.#service.close();
    await Promise.all([this.#channels.close(), this.#server?.close()]);
    await this.#transport.close();
  }
}
