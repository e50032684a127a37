/** The threads for a datanode's ports and checksums: fixed by `portThreads`, or on demand. */
import type { RaftServer, RpcTransport } from 'kontiki';
import { MessagePool, sharedPool, ThreadedTransport } from 'kontiki/internal';
import type { RoleContext } from '../../rpc/role.js';
import { transportOf } from '../../rpc/transport.js';
import type { DatanodeSettings } from '../settings.js';
import type { ChecksumPlatform } from './checksum-jobs.js';
import { ChecksumLink } from './checksum-link.js';
import { Checksums } from './checksums.js';
import { MACHINE_CHECKSUMS } from './machine-checksums.js';

export interface PortThreadsContext extends Pick<RoleContext, 'runtime' | 'logger'> {
  readonly settings?: Partial<DatanodeSettings> | undefined;
  /** Default: Node's worker threads. */
  readonly checksumPlatform?: ChecksumPlatform | undefined;
}

/**
 * The Raft settings that follow from `portThreads`. If that setting is not given, there are none,
 * and the threads follow the load.
 */
export function workerGroupsOf(portThreads: number | undefined): Record<string, string> {
  if (portThreads === undefined) return {};
  const size = `${portThreads}`;
  return {
    'raft.grpc.server.worker-group.size': size,
    'raft.grpc.client.worker-group.size': size,
    'raft.netty.dataStream.server.worker-group.size': size,
    ...(portThreads > 0 && {
      'raft.netty.dataStream.client.worker-group.size': size,
      // The alias, which yields to both of the names that an operator may set.
      'raft.grpc.server.log-appender.connections': size,
    }),
  };
}

/** The longest pause of the process that is sure to cause no election. */
export function pauseMsMaxOf({ properties }: RaftServer): number {
  return properties.get('raft.server.rpc.timeout.min') / 2;
}

export class PortThreads {
  /** For large reads, and for the copies of `checksums`. */
  readonly buffers: Pick<MessagePool, 'lend'>;
  readonly checksums: Checksums;
  /** For the read port, and for the connections to the read ports of other nodes. */
  readonly transport: RpcTransport;
  readonly #link: ChecksumLink | undefined;
  readonly #threaded: ThreadedTransport | undefined;

  constructor(context: PortThreadsContext, settings: DatanodeSettings, pauseMsMax: number) {
    const { runtime, logger, checksumPlatform: platform = MACHINE_CHECKSUMS } = context;
    const { portThreads, threadTimeoutMs: timeoutMs } = settings;
    const hasSockets = runtime.transport === undefined;
    const followsLoad = hasSockets && context.settings?.portThreads === undefined;
    const pool = followsLoad ? sharedPool() : undefined;
    const hasThreads = (): boolean => portThreads > 0 || (pool?.serving.length ?? 0) > 0;
    const own = new MessagePool(runtime.timers);
    const shared = MessagePool.sharedPages(runtime.timers);
    this.buffers = { lend: (length) => (hasThreads() ? shared : own).lend(length) };
    if (portThreads > 0 || pool !== undefined) {
      this.#link = new ChecksumLink({ platform, runtime, logger, timeoutMs });
      const elastic = pool && { pool, clients: true, servers: true, pauseMsMax };
      const sizes = { clientThreads: 0, serverThreads: portThreads };
      if (hasSockets)
        this.#threaded = new ThreadedTransport({ ...sizes, elastic, runtime, logger });
    }
    const link = this.#link;
    this.checksums = new Checksums(
      this.buffers,
      link && { takes: (data) => hasThreads() && link.takes(data), run: (job) => link.run(job) },
    );
    this.transport = this.#threaded ?? transportOf(runtime, logger);
  }

  /** After the transport's last use. The main thread computes any checksums from then on. */
  async close(): Promise<void> {
    this.#link?.close();
    await this.#threaded?.close();
  }
}
