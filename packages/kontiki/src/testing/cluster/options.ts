import type { Logger } from '../../common/logger.js';
import type { RaftOptions } from '../../config/registry.js';
import type { RaftGroupId, RaftPeerId } from '../../protocol/ids.js';
import type { RpcTransport } from '../../rpc/transport.js';
import type { VirtualFileSystem } from '../../runtime/index.js';
import type { StateMachine } from '../../statemachine/types.js';

/** What a state machine of a cluster may be made with. */
export interface MachineContext {
  /** The disk of its server, which a test can disturb: `super({ fs: fileSystem })`. */
  readonly fileSystem: VirtualFileSystem;
}

/** Makes the state machine of a server in a group; asked at each start. */
export type MachineFactory = (
  serverId: RaftPeerId,
  groupId: RaftGroupId,
  context: MachineContext,
) => StateMachine;

/** Options of `MiniCluster.start` and `create`. */
export interface MiniClusterOptions {
  /** Number of servers: n0, n1 ... Default 3. */
  readonly servers?: number;
  /** Number of listeners, whose names go on behind those of the servers. Default 0. */
  readonly listeners?: number;
  /** Number of groups that all servers serve. Default 1. */
  readonly groups?: number;
  readonly stateMachine: MachineFactory;
  /** Configuration of all servers, by key. */
  readonly options?: RaftOptions;
  readonly logger?: Logger;
  /**
   * How messages travel: from memory to memory (the default), or over gRPC and real sockets of this
   * machine.
   */
  readonly rpc?: 'memory' | 'grpc';
  /** Over gRPC: carries the messages of all servers and clients. Default: a transport for each. */
  readonly transport?: RpcTransport;
  /** Over gRPC: mutual TLS with certificates made for the cluster. Default: plain text. */
  readonly tls?: boolean;
  /**
   * The servers accept data streams, which travel as `rpc` says. Of `links`, only cuts reach them,
   * and only in memory. Default: false.
   */
  readonly dataStreams?: boolean;
  /** Priority of a server in elections. Default: 0 for all. */
  readonly priority?: (serverId: RaftPeerId) => number;
  /**
   * What the disk of a server lies upon, asked at its first start. Default: Node's file system,
   * where nothing is synced: the files outlive the servers anyway.
   */
  readonly fileSystem?: (serverId: RaftPeerId) => VirtualFileSystem | undefined;
}

/** Short time-outs that still bear a busy machine. */
export const DEFAULT_OPTIONS: RaftOptions = {
  'raft.server.rpc.timeout.min': 150,
  'raft.server.rpc.timeout.max': 300,
  // A pause of this process that is longer costs leaders their office.
  'raft.server.leaderelection.leader.step-down.wait-time': 3000,
  'raft.server.rpc.request.timeout': 2000,
  'raft.server.staging.timeout': 3000,
  // All servers stand still at once when this process does: nobody missed a heartbeat then.
  'raft.server.sleep.deviation.threshold': 50,
};
