/** The threads that the setting `portThreads` gives a datanode. */
import type { RpcTransport } from 'kontiki';
import { MessagePool, ThreadedTransport } from 'kontiki/internal';
import type { RoleContext } from '../../rpc/role.js';
import { transportOf } from '../../rpc/transport.js';
import type { DatanodeSettings } from '../settings.js';
import type { ChecksumPlatform } from './checksum-jobs.js';
import { ChecksumLink } from './checksum-link.js';
import { Checksums } from './checksums.js';
import { MACHINE_CHECKSUMS } from './machine-checksums.js';

export interface PortThreadsContext extends Pick<RoleContext, 'runtime' | 'logger'> {
  /** Default: Node's worker threads. */
  readonly checksumPlatform?: ChecksumPlatform | undefined;
}

/**
 * The Raft settings that follow from `portThreads`. If that setting is not given, there are none,
 * and the threads of the Raft port follow the load.
 */
export function workerGroupsOf(portThreads: number | undefined): Record<string, string> {
  if (portThreads === undefined) return {};
  const size = `${portThreads}`;
  const ofRaftPort = {
    'raft.grpc.server.worker-group.size': size,
    'raft.grpc.client.worker-group.size': size,
  };
  if (portThreads === 0) return ofRaftPort;
  return {
    ...ofRaftPort,
    'raft.netty.dataStream.server.worker-group.size': size,
    'raft.netty.dataStream.client.worker-group.size': size,
    // The alias, which yields to both of the names that an operator may set.
    'raft.grpc.server.log-appender.connections': size,
  };
}

export class PortThreads {
  /** For large reads, and for the copies of `checksums`. */
  readonly buffers: MessagePool;
  readonly checksums: Checksums;
  /** For the read port. */
  readonly transport: RpcTransport;
  readonly #link: ChecksumLink | undefined;
  readonly #threaded: ThreadedTransport | undefined;

  constructor(context: PortThreadsContext, { portThreads, threadTimeoutMs }: DatanodeSettings) {
    const { runtime, logger, checksumPlatform: platform = MACHINE_CHECKSUMS } = context;
    if (portThreads === 0) {
      this.buffers = new MessagePool(runtime.timers);
    } else {
      this.buffers = MessagePool.sharedPages(runtime.timers);
      this.#link = new ChecksumLink({ platform, runtime, logger, timeoutMs: threadTimeoutMs });
    }
    if (portThreads > 0 && runtime.transport === undefined) {
      const sizes = { clientThreads: 0, serverThreads: portThreads };
      this.#threaded = new ThreadedTransport({ ...sizes, runtime, logger });
    }
    this.checksums = new Checksums(this.buffers, this.#link);
    this.transport = this.#threaded ?? transportOf(runtime, logger);
  }

  /** After the read port is closed. The main thread does what checksums are still asked for. */
  async close(): Promise<void> {
    this.#link?.close();
    await this.#threaded?.close();
  }
}
