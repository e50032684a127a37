import type { Logger } from '../../common/logger.js';
import type { RaftOptions } from '../../config/registry.js';
import type { RaftGroupId, RaftPeerId } from '../../protocol/ids.js';
import type { RpcTransport } from '../../rpc/transport.js';
import type { VirtualFileSystem } from '../../runtime/index.js';
import type { StateMachine } from '../../statemachine/types.js';

/** What a cluster passes to its state machine factory. */
export interface MachineContext {
  /** The server's disk, with fault injection. Use it as `super({ fs: fileSystem })`. */
  readonly fileSystem: VirtualFileSystem;
}

/** Creates a server's state machine for a group. Called on every start. */
export type MachineFactory = (
  serverId: RaftPeerId,
  groupId: RaftGroupId,
  context: MachineContext,
) => StateMachine;

/** Options of `MiniCluster.start` and `create`. */
export interface MiniClusterOptions {
  /** Number of servers: n0, n1 ... Default 3. */
  readonly servers?: number;
  /** Number of listeners; their ids continue after those of the servers. Default 0. */
  readonly listeners?: number;
  /** Number of groups, each hosted by all servers. Default 1. */
  readonly groups?: number;
  readonly stateMachine: MachineFactory;
  /** Settings for all servers. */
  readonly options?: RaftOptions;
  readonly logger?: Logger;
  /**
   * The transport: in memory, or gRPC or Netty RPC over loopback sockets. Default: the environment
   * variable `KONTIKI_TEST_RPC`, else in memory.
   */
  readonly rpc?: 'memory' | 'grpc' | 'netty';
  /** With gRPC: one transport shared by all servers and clients. Default: one transport each. */
  readonly transport?: RpcTransport;
  /** With gRPC: use mutual TLS with certificates generated for the cluster. Default: plaintext. */
  readonly tls?: boolean;
  /**
   * The servers accept data streams, which travel as `rpc` says. Of `links`, only cuts reach them,
   * and only in memory. Default: false.
   */
  readonly dataStreams?: boolean;
  /** Priority of a server in elections. Default: 0 for all. */
  readonly priority?: (serverId: RaftPeerId) => number;
  /**
   * The file system underneath a server's disk; called on the server's first start. Default: Node's
   * file system without fsync, since the files outlive the servers anyway.
   */
  readonly fileSystem?: (serverId: RaftPeerId) => VirtualFileSystem | undefined;
}

/** Short timeouts that still tolerate a busy machine. */
export const DEFAULT_OPTIONS: RaftOptions = {
  'raft.server.rpc.timeout.min': 150,
  'raft.server.rpc.timeout.max': 300,
  // A longer pause of this process makes leaders step down.
  'raft.server.leaderelection.leader.step-down.wait-time': 3000,
  'raft.server.rpc.request.timeout': 2000,
  'raft.server.staging.timeout': 3000,
  // A pause of this process stalls all servers at once, so it must not count as missed heartbeats.
  'raft.server.sleep.deviation.threshold': 50,
};
