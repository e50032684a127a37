import type { RaftOptions } from 'kontiki';
import type { Means } from '../../node/gateway/machine-threads.js';

interface Flags {
  readonly peers?: readonly string[] | undefined;
  readonly join?: readonly string[] | undefined;
  readonly ozone?: boolean | undefined;
}

/** On a smaller machine the threads would cost more CPU time and memory than they free. */
const CORES = 8;
const MEMORY_BYTES = 7.5 * 1024 ** 3;
/** Nodes that reach each other there share the machine, as those of a test do. */
const LOOPBACK = /^(127\.|localhost\b|\[::1\])/;

const WORKER_GROUPS: RaftOptions = {
  'raft.grpc.server.worker-group.size': 2,
  'raft.grpc.client.worker-group.size': 2,
  'raft.netty.dataStream.server.worker-group.size': 2,
  // The alias, which yields to both of the names that an operator may set.
  'raft.grpc.server.log-appender.connections': 2,
};

/**
 * The Raft settings that move a datanode's sockets, TLS and HTTP/2 off the main thread. A node
 * without peers and without Ozone's clients has no bytes on those ports.
 */
export function workerGroupsFor(
  { peers = [], join = [], ozone }: Flags,
  { cores, memoryBytes }: Means,
): RaftOptions | undefined {
  const isReached = ozone === true || [...peers, ...join].some((one) => !LOOPBACK.test(one));
  return isReached && cores >= CORES && memoryBytes >= MEMORY_BYTES ? WORKER_GROUPS : undefined;
}
