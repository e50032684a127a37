/** Settings that are accepted and validated but have no effect, for one shared reason. */
interface UnusedKeys {
  readonly reason: string;
  readonly keys: readonly string[];
}

const GROUPS: readonly UnusedKeys[] = [
  {
    reason:
      'A server is single-threaded: work that Ratis gives to a thread pool runs in the event loop.',
    keys: [
      'raft.server.threadpool.proxy.cached',
      'raft.server.threadpool.proxy.size',
      'raft.server.threadpool.server.cached',
      'raft.server.threadpool.server.size',
      'raft.server.threadpool.client.cached',
      'raft.server.threadpool.client.size',
      'raft.grpc.server.async.request.thread.pool.cached',
      'raft.grpc.server.async.request.thread.pool.size',
      'raft.server.log.read.lock.enabled',
    ],
  },
  {
    reason: 'There are no threads to cache; it only allows the size of that pool to be 0.',
    keys: ['raft.server.data-stream.async.request.thread.pool.cached'],
  },
  {
    reason: 'Node.js has no such choice: it always uses epoll on Linux, and cannot elsewhere.',
    keys: [
      'raft.grpc.use-epoll',
      'raft.netty.server.use-epoll',
      'raft.netty.client.use-epoll',
      'raft.netty.dataStream.client.use-epoll',
      'raft.netty.dataStream.server.use-epoll',
    ],
  },
  {
    reason:
      'Node.js has no separate accepting threads: the thread that serves a connection accepts it.',
    keys: ['raft.grpc.server.boss-group.size', 'raft.netty.dataStream.server.boss-group.size'],
  },
  {
    reason:
      'Unary calls to a peer, including read index requests, share a dedicated connection with ' +
      'no limit on in-flight calls.',
    keys: ['raft.grpc.server.stub.pool.size'],
  },
  {
    reason:
      'A closing client cancels its calls at once, and gives its connections a second to end.',
    keys: [
      'raft.grpc.client.channel.shutdown.graceful.timeout',
      'raft.grpc.client.channel.shutdown.forceful.timeout',
    ],
  },
  {
    reason: 'The log writer batches everything in its queue into one write and one fsync.',
    keys: ['raft.server.log.force.sync.num'],
  },
  {
    reason: 'Appenders always stream; raft.server.log.appender.retry.policy sets their back-off.',
    keys: ['raft.server.rpc.sleep.time'],
  },
  {
    reason: 'Retry cache statistics are updated continuously and are never stale.',
    keys: ['raft.server.retrycache.statistics.expirytime'],
  },
  {
    reason: 'Repeated log messages are written each time.',
    keys: ['raft.grpc.server.log-message.batch.duration'],
  },
  {
    reason: 'Ratis does not read it either.',
    keys: ['raft.netty.dataStream.client.reply.queue.grace-period'],
  },
  {
    reason:
      "A setting of Ratis' example programs; `kontiki server` has command-line options instead.",
    keys: [
      'raft.server.address.list',
      'raft.server.priority.list',
      'raft.server.simulated-slowness.list',
      'raft.server.root.storage.path',
      'example.filestore.statemachine.dir',
    ],
  },
  {
    reason: 'The example file store needs no threads of its own.',
    keys: [
      'example.filestore.statemachine.write.thread.num',
      'example.filestore.statemachine.read.thread.num',
      'example.filestore.statemachine.commit.thread.num',
      'example.filestore.statemachine.delete.thread.num',
    ],
  },
  {
    reason: "A setting of Ratis' test harness; Kontiki's test kit takes options instead.",
    keys: [
      'MiniRaftCluster.statemachine.class',
      'raft.test.simple.state.machine.take.snapshot',
      'org.apache.ratis.server.simulation.SimulatedRequestReply.simulateLatencyMs',
    ],
  },
];

/**
 * Why each unused setting has no effect. A test checks that every setting is either listed here or
 * read in the sources.
 */
export const UNUSED_KEYS: ReadonlyMap<string, string> = new Map(
  GROUPS.flatMap(({ keys, reason }) => keys.map((key) => [key, reason] as const)),
);
