const MIB = 1024 * 1024;

/** The settings of a datanode, the role that stores blocks on its disks. */
export interface DatanodeSettings {
  /** Whether a block is fsynced before it is acknowledged. If not, within about a second. */
  readonly syncWrites: boolean;
  /** Whether large writes bypass the page cache: less CPU, but the first read is from the disk. */
  readonly uncachedWrites: boolean;
  /** The most that blocks may use of each disk. */
  readonly diskCapacityBytes: number;
  /** The space of each file system that is left for Raft logs, the index and compaction. */
  readonly diskReserveBytes: number;
  /** How often the identity and the free space of each disk are checked. */
  readonly diskCheckMs: number;
  /** A disk that has not finished an operation after this long is hung, and is taken out of use. */
  readonly diskTimeoutMs: number;
  /**
   * A fixed number of threads for the sockets of each of a datanode's three ports, up to 16. With
   * any, one more computes checksums. 0 keeps all of that on the main thread. When this is not set,
   * the threads [follow the load](threads.md#threads-for-the-ports).
   */
  readonly portThreads: number;
  /** A checksum thread that has not answered for this long is replaced. */
  readonly threadTimeoutMs: number;
  /** A pack file of this size takes no more blocks. */
  readonly packBytes: number;
  /** The time from a deletion to the compaction of its pack, which lets deletions gather. */
  readonly compactionDelayMs: number;
  /** The most block and pack files that are kept open. */
  readonly maxOpenFiles: number;
  /** The bytes of unanswered writes in all pipelines that this node leads. More are refused. */
  readonly maxPendingBytes: number;
  /** The chunk bytes that a pipeline's leader keeps in memory for followers that lag. */
  readonly followerCacheBytes: number;
  /** How long a member tries to fetch bytes that it missed, before its pipeline fails. */
  readonly fetchTimeoutMs: number;
  /** The state of an unfinished block is dropped from memory after this long without a write. */
  readonly idleBlockMs: number;
  /** How often each container is read and verified. */
  readonly scrubIntervalMs: number;
  /** A limit on the scrubs of all drives together. One on demand has that of the copies. */
  readonly scrubBytesPerSecond: number;
  /** A limit on all container copies to this node together, and on emptying a disk. */
  readonly syncBytesPerSecond: number;
  /** Data moves between disks whose shares of used space differ by more. 100 turns that off. */
  readonly balanceThresholdPercent: number;
  /** The rate of those moves. */
  readonly balanceBytesPerSecond: number;
  /** The containers that are copied to this node at a time. */
  readonly maxSyncs: number;
  /** A heartbeat is sent early once this many bytes were written since the last. */
  readonly reportAfterBytes: number;
  /** A report of all replicas is sent in pages of this many. */
  readonly reportPageReplicas: number;
}

export const DEFAULT_DATANODE_SETTINGS: DatanodeSettings = {
  syncWrites: true,
  uncachedWrites: true,
  diskCapacityBytes: Number.POSITIVE_INFINITY,
  diskReserveBytes: 512 * MIB,
  diskCheckMs: 2000,
  diskTimeoutMs: 15_000,
  portThreads: 0,
  threadTimeoutMs: 5000,
  packBytes: 16 * MIB,
  compactionDelayMs: 2000,
  maxOpenFiles: 256,
  maxPendingBytes: 192 * MIB,
  followerCacheBytes: 8 * MIB,
  fetchTimeoutMs: 10_000,
  idleBlockMs: 600_000,
  scrubIntervalMs: 7 * 24 * 3_600_000,
  scrubBytesPerSecond: Number.POSITIVE_INFINITY,
  syncBytesPerSecond: Number.POSITIVE_INFINITY,
  balanceThresholdPercent: 10,
  balanceBytesPerSecond: 32 * MIB,
  maxSyncs: 2,
  reportAfterBytes: 32 * MIB,
  reportPageReplicas: 2000,
};

/** The Raft settings of a datanode that differ from those of the other roles. */
export const RAFT_DEFAULTS: Readonly<Record<string, string>> = {
  'raft.datastream.type': 'NETTY',
  'raft.grpc.flow.control.window': '5MB',
  'raft.grpc.message.size.max': '16MB',
  'raft.server.rpc.first-election.timeout.min': '10ms',
  'raft.server.rpc.first-election.timeout.max': '50ms',
  'raft.server.rpc.request.timeout': '10s',
  'raft.server.rpc.slowness.timeout': '30s',
  'raft.server.notification.no-leader.timeout': '30s',
  'raft.server.watch.timeout': '30s',
  'raft.server.write.byte-limit': '128MB',
  // A repeated write does no harm, so the cache need not outlast a client's retries.
  'raft.server.retrycache.expirytime': '1s',
  'raft.server.log.appender.buffer.byte-limit': '9MB',
  'raft.server.log.appender.retry.policy': '1ms,10, 200ms,20, 1s,1000',
  'raft.server.log.write.buffer.size': '10MB',
  'raft.server.log.segment.size.max': '1MB',
  'raft.server.log.preallocated.size': '128KB',
  'raft.server.log.statemachine.data.sync.timeout.retry': '5',
  'raft.server.snapshot.auto.trigger.threshold': '4096',
  'raft.server.snapshot.trigger-when-remove.enabled': 'false',
  'raft.server.data-stream.client.pool.size': '4',
  'raft.netty.dataStream.server.channel.inactive.grace-period': '30s',
  'kontiki.server.snapshot.auto.trigger.byte-threshold': '2MB',
  'kontiki.grpc.server.inbound.byte-limit': '256MB',
  'kontiki.datastream.packet.size.max': '16MB',
  'kontiki.datastream.server.byte-limit': '256MB',
  'kontiki.datastream.server.link.timeout': '60s',
};
